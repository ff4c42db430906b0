# shellcheck shell=bash
# Runs the image and the Compose file with Docker in the virtual machine, as docs/operations/Containers.md describes.

export COMPOSE_FILE=Sources/Deployment/compose.yaml

print_logs() {
    journalctl --unit docker --lines 10
    for container in $(docker ps --all --quiet); do
        docker inspect --format '{{.Name}} {{json .State}}' "$container"
        docker logs --tail 30 "$container"
    done
}
state() { docker inspect --format "{{.State.$1}}" "$2"; }
client() { ./conclave shell --connect-timeout 60s --session-timeout 40s "$@"; }

# Prints the response of a container's admin port to a request from outside the container.
ask_admin_port() {
    local address
    address=$(docker inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "$1")
    timeout 60 bash -c "exec 3<>/dev/tcp/$address/8080 && printf 'GET /readyz HTTP/1.0\r\n\r\n' >&3 && cat <&3"
}

# Replaces the container `conclave` by one with the given options of `docker run`.
replace_container() {
    docker rm --force --volumes conclave >/dev/null
    docker run --detach --name conclave "$@" "$image" >/dev/null
}

scenario "The manual's command starts a healthy server as user 1000"
install -D docker-compose /usr/libexec/docker/cli-plugins/docker-compose
# Docker would otherwise give its containers public name servers.
install -D -m 644 <(echo '{"dns": ["127.0.0.1"]}') /etc/docker/daemon.json
systemctl start docker
docker --version
image=$(docker load --quiet --input image.tar | sed 's/^Loaded image: //')
from_manual "docker run"
eventually prints healthy state Health.Status conclave
prints 1000 stat --format %u "/proc/$(state Pid conclave)"
docker cp conclave:/usr/local/bin/conclave .
client create /kept value
exits_with 0 "HTTP/1.1 200" ask_admin_port conclave

scenario "The image has the time zones that schedules need"
prints 2027-07-01T03:00:00+02:00 docker exec conclave \
    conclave schedule next '0 3 * * *' --zone Europe/Berlin --after 2027-07-01T00:00:00Z --count 1

scenario "The health check fails while the server hangs"
kill -STOP "$(state Pid conclave)"
exits_with 1 '"role"' docker exec conclave health-check
kill -CONT "$(state Pid conclave)"

scenario "A stopped server exits cleanly, and a new container finds the data in the volumes"
docker stop --time 60 conclave
prints 0 state ExitCode conclave
docker rm conclave
from_manual "docker run"
prints value client get /kept

scenario "A server that demands TLS and authentication is healthy"
./conclave certificates keys >/dev/null
chown -R 1000 keys
secure=(--volume /check/keys:/keys:ro --publish 127.0.0.1:2281:2281 --env ZOO_SERVERS=server.1=localhost:2888:3888
    --env=CONCLAVE_CFG_{SECURE_CLIENT_PORT=2281,ENFORCE_AUTH_ENABLED=true,ENFORCE_AUTH_SCHEMES=x509}
    --env=CONCLAVE_CFG_SSL_{,QUORUM_}{KEY_STORE_LOCATION=/keys/server-localhost.pem,TRUST_STORE_LOCATION=/keys/ca.pem})
replace_container "${secure[@]}"
eventually prints healthy state Health.Status conclave
exits_with 0 CN=admin client --server localhost:2281 --tls-ca keys/ca.pem --tls-cert keys/client-admin.pem whoami

scenario "If the admin port demands TLS too, the health check uses the Prometheus port or a client certificate"
replace_container "${secure[@]}" --env CONCLAVE_CFG_ADMIN_FORCE_HTTPS=true \
    --env CONCLAVE_CFG_METRICS_PROVIDER_CLASS_NAME=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider
eventually prints healthy state Health.Status conclave
exits_with 1 '"role"' docker exec conclave health-check 8080
eventually docker exec --env=CONCLAVE_{SERVER=localhost:2281,TLS_CA=/keys/ca.pem,TLS_CERT=/keys/client-admin.pem} \
    conclave health-check 8080

scenario "A server with a mounted zoo.cfg and no HTTP port is healthy"
printf '%s\n' dataDir=/data clientPort=2181 admin.enableServer=false > zoo.cfg
replace_container --volume /check/zoo.cfg:/conf/zoo.cfg:ro
eventually prints healthy state Health.Status conclave
exits_with 0 standalone docker exec conclave health-check
docker rm --force conclave

scenario "The Compose file is valid, and starts three healthy servers that share their data"
prints "" sh -c './docker-compose config --quiet 2>&1'
from_manual "docker compose"
client create /shared value
for port in 2182 2183; do eventually prints value client --server 127.0.0.1:$port get /shared; done
exits_with 1 "Connection refused" ask_admin_port conclave-conclave-0-1

scenario "Docker restarts a killed member"
kill -KILL "$(state Pid conclave-conclave-2-1)"
eventually prints 1 docker inspect --format '{{.RestartCount}}' conclave-conclave-2-1
eventually prints value client --server 127.0.0.1:2183 get /shared

scenario "A member without a quorum becomes unhealthy"
docker compose --progress quiet stop conclave-1 conclave-2
eventually prints unhealthy state Health.Status conclave-conclave-0-1
exits_with 1 '"serving" : false' docker exec conclave-conclave-0-1 health-check
# The Prometheus port is closed here, so this call asks the client port.
eventually exits_with 1 looking docker exec conclave-conclave-0-1 health-check 7000

scenario "The ensemble keeps its data when all containers are replaced"
docker compose --progress quiet down
from_manual "docker compose"
prints value client get /shared

scenario "Two members that lose their volumes while the third is down start no empty ensemble"
docker compose --progress quiet down
docker volume rm conclave_{data,datalog}-{0,1}
docker compose --progress quiet up --detach conclave-0 conclave-1
for member in 0 1; do eventually exits_with 1 "no leader" docker exec conclave-conclave-$member-1 health-check; done
# This is enough time for an election.
sleep 20
exits_with 1 "no leader" docker exec conclave-conclave-0-1 health-check

scenario "After recover on the third member, the empty members fetch its data"
docker compose --progress quiet up --detach conclave-2
for member in 0 1; do
    eventually exits_with 1 "waiting for its data" docker exec conclave-conclave-$member-1 health-check
done
from_manual "docker exec"
from_manual "docker restart"
for port in 2181 2182 2183; do eventually prints value client --server 127.0.0.1:$port get /shared; done
