# shellcheck shell=bash
# Installs the Debian package in the virtual machine, and operates the service as docs/operations/RunningAServer.md describes.

CONFIGURATION=/etc/conclave/zoo.cfg
export DEBIAN_FRONTEND=noninteractive
echo 'APT::Get::Assume-Yes "true"; quiet "2"; Dpkg::Use-Pty "false";' > /etc/apt/apt.conf.d/unattended

print_logs() { journalctl --unit conclave --lines 60; }
property() { systemctl show --value --property "$1" conclave; }
has_restarted() { (($(property NRestarts) >= $1)); }
has_role_other_than() { [[ $(property StatusText) != "$1" ]]; }
client() { conclave shell --connect-timeout 60s --session-timeout 40s "$@"; }
four_letter_word() (exec 3<>/dev/tcp/127.0.0.1/2181 && printf %s "$1" >&3 && timeout 30 cat <&3)

# Restores the package's configuration file, and appends the given lines.
configure() { { cat packaged.cfg; printf '%s\n' "$@"; } > $CONFIGURATION; }

# Restarts the service with the given settings in the file that `systemctl edit` would write.
restart_with() {
    mkdir -p /etc/systemd/system/conclave.service.d
    printf '%s\n' '[Service]' "$@" > /etc/systemd/system/conclave.service.d/override.conf
    systemctl daemon-reload
    systemctl restart conclave
}

configure_tls() {
    configure secureClientPort=2281 "ssl.keyStore.location=$1" ssl.trustStore.location=/etc/conclave/ca.pem \
        client.certReload=false
}

# Creates a new CA with its certificates, and installs the server's key with the given options of `install`.
issue_certificates() {
    rm -rf keys
    conclave certificates keys >/dev/null
    install -m 644 keys/ca.pem /etc/conclave
    install "$@" keys/server-localhost.pem /etc/conclave/server.pem
}

tls_client() { client --server localhost:2281 --tls-ca keys/ca.pem --tls-cert keys/client-admin.pem "$@"; }

scenario "The package brings the time zones that schedules need, and does not start the service"
systemctl --version | sed -n 1p
test ! -e /usr/share/zoneinfo/Europe/Berlin
from_manual "apt install"
cp $CONFIGURATION packaged.cfg
prints 2027-07-01T03:00:00+02:00 \
    conclave schedule next '0 3 * * *' --zone Europe/Berlin --after 2027-07-01T00:00:00Z --count 1
prints inactive property ActiveState

scenario "systemd accepts every setting of the unit, and rates its exposure at 2.0 or less"
prints "" sh -c 'systemd-analyze verify --man=false conclave.service 2>&1'
systemd-analyze security --threshold=20 conclave.service | tail -n 1

scenario "The port is open when the start returns, and the server runs as a user of its own"
from_manual "systemctl enable"
exits_with 0 "" four_letter_word srvr
prints enabled property UnitFileState
client create /kept value
process=$(property MainPID)
test "$(stat --format %u "/proc/$process")" -ne 0

scenario "A reload applies a changed key in the same process"
exits_with 0 whitelist four_letter_word ruok
configure 4lw.commands.whitelist=ruok,srvr
systemctl reload conclave
eventually prints imok four_letter_word ruok
eventually prints active property ActiveState
prints "$process" property MainPID

scenario "Installing the package again keeps the process and the configuration"
dpkg --install conclave_*.deb
prints "$process" property MainPID
grep -q ruok $CONFIGURATION

scenario "A killed server restarts with its data"
systemctl kill --signal KILL conclave
eventually has_restarted 1
prints value client get /kept

scenario "The service keeps restarting after quick failures, and recovers when their cause is gone"
# Under emulation, five starts can take longer than the default interval of 10 s and would never reach the limit.
echo DefaultStartLimitIntervalSec=1h >> /etc/systemd/system.conf
systemctl daemon-reload
configure tickTime=soon
systemctl kill --signal KILL conclave
eventually has_restarted 9
exits_with 0 tickTime=soon journalctl --unit conclave
configure
eventually prints active property ActiveState
prints value client get /kept

scenario "A stopped server exits cleanly"
systemctl stop conclave
prints inactive property ActiveState
prints success property Result

scenario "TLS works with a key that only root can read, through LoadCredential"
issue_certificates -m 600
configure_tls /run/credentials/conclave.service/server.pem
restart_with LoadCredential=server.pem:/etc/conclave/server.pem
prints value tls_client get /kept

scenario "A reload rotates a key that a supplementary group can read"
groupadd keys
issue_certificates -m 640 -g keys
configure_tls /etc/conclave/server.pem
restart_with SupplementaryGroups=keys
issue_certificates -m 640 -g keys
systemctl reload conclave
eventually prints value tls_client get /kept

scenario "The service can use another user's data directory"
useradd --system zookeeper
install -d -o zookeeper -m 700 /srv/zookeeper
configure dataDir=/srv/zookeeper
restart_with User=zookeeper ReadWritePaths=/srv/zookeeper
client create /elsewhere
prints zookeeper stat --format %U /srv/zookeeper/version-2

scenario "A member starts without a quorum, and reports its role to systemd"
configure dataDir=/var/lib/conclave/member initLimit=10 syncLimit=5 reconfigEnabled=true \
    server.1=localhost:2881:3881 server.2=localhost:2882:3882 server.3=localhost:2883:3883
restart_with Environment=CONCLAVE_MY_ID=1
eventually has_role_other_than ""
role=$(property StatusText)

scenario "With a quorum, the member reports a new role and stores the server list in its data directory"
# A new ensemble waits for all its voters.
others=()
for id in 2 3; do
    CONCLAVE_MY_ID=$id CONCLAVE_CFG_DATA_DIR=member-$id CONCLAVE_CFG_CLIENT_PORT=218$id \
        conclave server $CONFIGURATION &> member-$id.log &
    others+=($!)
done
eventually test -s /var/lib/conclave/member/conclave.servers
eventually has_role_other_than "$role"
kill "${others[@]}"

scenario "Purging the package stops and disables the service, and keeps the data"
dpkg --purge conclave
prints inactive property ActiveState
test ! -L /etc/systemd/system/multi-user.target.wants/conclave.service
test -d /var/lib/conclave/version-2
