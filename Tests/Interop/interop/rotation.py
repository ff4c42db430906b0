"""Certificates, their CA and a password change under load; then the ensemble, which has only TLS, grows and is restarted."""

import contextlib
import itertools
import os
import ssl
import subprocess

from .authority import Authority, blocks, read, replace
from .ensemble import PATIENCE
from .harness import (
    conclave_tool,
    expect,
    expect_equal,
    free_port,
    spawn,
    temporary_folder,
    wait_until,
    word,
)
from .jute import EXISTS, GET_CHILDREN, SYNC, path_watch_, string_
from .kazoo_client import quiet
from .keys import run
from .secure_ensemble import (
    SecureEnsemble,
    SecureLoad,
    client_context,
    dial,
    listening_ports,
    log_in,
)

STORES = ('"certificateReloaded".*client', '"certificateReloaded".*quorum')


class Site(SecureEnsemble):
    """Five servers, and the files that an operator changes.

    Server 2 has key and certificate in two files. Servers 1 and 3 dial with another certificate, which 3 has in two files.
    """

    def __init__(self):
        self.folder = temporary_folder()
        self.trust, self.users = self.path("trust.pem"), replace(self.path("users"), "shop:old-password\n")
        super().__init__(5, {
            "reconfigEnabled": "true", "standaloneEnabled": "false", "conclave.users": self.users,
            "ssl.crl": "true", "ssl.quorum.crl": "true",
            "ssl.trustStore.location": self.trust, "ssl.quorum.trustStore.location": self.trust})
        self.lines = {id_: self[id_].settings[f"server.{id_}"] + ":participant" for id_ in self.ids}
        self.password, self.restarts = "old-password", 0
        for id_, server in self.servers.items():
            server.settings["observerMasterPort"] = None
            server.settings.update({f"server.{other}": line if other in (1, 2, 3, id_) else None
                                    for other, line in self.lines.items()})

    def path(self, name):
        return os.path.join(self.folder, name)

    def install(self, id_, keys):
        """Gives a server new certificates of the CA in the folder `keys`. One that runs must then show them."""
        server, host = self[id_], self.host(id_)

        def store(name, identity, locations, certificate_files=()):
            text, path = read(identity), os.path.join(server.folder, name)
            if certificate_files:
                server.settings.update(dict.fromkeys(certificate_files, replace(path + ".crt", blocks(text, "CERTIFICATE")[0])))
                text = blocks(text, "PRIVATE KEY")[0]
            server.settings.update(dict.fromkeys(locations, replace(path + ".pem", text)))

        if id_ in (1, 3):
            # Each is good for one direction, so nothing works if they are mixed up.
            authority = Authority(f"{keys}/ca-key.pem")
            own = authority.issue(f"server{id_}", [host, "127.0.0.1"], uses="serverAuth")
            store("dial", authority.issue(f"server{id_}", [host], uses="clientAuth"),
                  ["conclave.ssl.quorum.clientKeyStore.location"], ["conclave.ssl.quorum.clientCertificateFile"] * (id_ == 3))
        else:
            run(conclave_tool(), "certificates", keys, "--host", f"{host},127.0.0.1")
            own = f"{keys}/server-{host}.pem"
        store("own", own, ["ssl.keyStore.location", "ssl.quorum.keyStore.location"],
              ["conclave.ssl.certificateFile", "conclave.ssl.quorum.certificateFile"] * (id_ == 2))
        wanted = ssl.PEM_cert_to_DER_cert(blocks(read(own), "CERTIFICATE")[0])
        for address in self.addresses(id_) if server.alive() else ():
            def is_shown(address=address):
                with dial(address, self.context) as connection:
                    return connection.getpeercert(binary_form=True) == wanted
            wait_until(is_shown, f"server {id_} shows its new certificate at {address}", PATIENCE, 0.03)

    def equip_clients(self, trusted, keys):
        """Clients trust the CAs in the folders `trusted`, and get new certificates of the one in `keys`."""
        run(conclave_tool(), "certificates", keys, "--client", "admin", "--client", "shop")
        authorities = "".join(read(f"{folder}/ca.pem") for folder in trusted)
        replace(self.path("ca.pem"), authorities)
        self.context, self.shop_context = (
            client_context(authorities, replace(self.path(f"{name}.pem"), read(f"{keys}/client-{name}.pem")))
            for name in ("admin", "shop"))

    def trust_only(self, *folders):
        self.change(self.trust, "".join(read(f"{folder}/ca-crl.pem") for folder in folders), *STORES)

    def addresses(self, id_):
        host = self.host(id_)
        return [("127.0.0.1", self[id_].port), (host, self.quorum_port[id_]), (host, self.election_port[id_])]

    def hosts(self, *ids):
        return ",".join(self[id_].hosts for id_ in ids or self.ids)

    def options(self, name, *ids):
        return ["--server", self.hosts(*ids), "--connect-timeout", "60s", "--tls-ca", self.path("ca.pem"),
                "--tls-cert", self.path(f"{name}.pem")]

    def begin(self, *ids):
        for id_ in ids:
            # From now on the server writes the file.
            path = self[id_].write_configuration()
            self[id_].write_configuration = lambda path=path: path
        self.start(*ids)

    def restart(self, id_):
        expect_equal(self[id_].stop(), 0, f"the status of server {id_}")
        self.start(id_)
        self.wait_serving(*self.running)
        self.restarts += 1

    def add(self, endings):
        lines = ",".join(f"server.{id_}={self.lines[id_]}{ending}" for id_, ending in endings.items())
        run(conclave_tool(), "shell", *self.options("admin", self.wait_leader()), "reconfig", "-add", lines)
        self.wait_serving()

    def expect_refused(self, identity, alert):
        context = client_context(read(self.path("ca.pem")), identity)
        for address in (address for id_ in self.running for address in self.addresses(id_)):
            try:
                with dial(address, context) as connection:
                    found = repr(connection.recv(100))
            except OSError as error:
                found = str(error)
            expect(alert in found, f"an old certificate at {address}: found {found}, expected the alert {alert!r}")

    def expect_only_tls(self):
        for id_ in self.ids:
            expect_equal(listening_ports(self[id_].pid), {port for _, port in self.addresses(id_)}, f"ports of server {id_}")
            expect(not word(self[id_].port, "ruok"), f"server {id_} answers without TLS")

    def owners(self, id_):
        """The sessions that own the clients' ephemeral nodes and the lock, by path."""
        session = self.session(id_)
        session.call(SYNC, string_("/"))
        places = [f"/lock/{name}" for name in session.ask(GET_CHILDREN, path_watch_("/lock"))[1][0]]
        answers = {path: session.ask(EXISTS, path_watch_(path)) for path in ("/w0", "/w1", "/kazoo", *places)}
        session.close_session()
        return {path: value[0].owner for path, (error, value) in answers.items() if not error}


@contextlib.contextmanager
def holders(site):
    """`conclave lock` and kazoo, each with an ephemeral node. Nobody tells them that their files change."""
    from kazoo.client import KazooClient
    quiet()
    output = site.path("lock.out")
    with open(output, "w") as file:
        lock = spawn([conclave_tool(), "lock", "/lock", *site.options("shop"), "--session-timeout", "30s", "--",
                      "sh", "-c", "echo the command runs; cat"], stdin=subprocess.PIPE, stdout=file, stderr=file)
    client = KazooClient(site.hosts(), timeout=30, use_ssl=True, ca=site.path("ca.pem"), certfile=site.path("shop.pem"),
                         keyfile=site.path("shop.pem"), connection_retry={"max_tries": -1, "max_delay": 0.2})
    client.start(PATIENCE)
    try:
        client.create("/kazoo", ephemeral=True)
        session = client.client_id[0]
        wait_until(lambda: "the command runs" in read(output), "conclave lock holds the lock", PATIENCE)
        yield
        wait_until(lambda: client.connected, "kazoo is connected", PATIENCE)
        expect_equal(client.client_id[0], session, "kazoo's session")
        expect(lock.poll() is None, f"conclave lock has ended: {read(output)}")
        lock.stdin.close()
        expect_equal(lock.wait(PATIENCE), 0, f"the status of conclave lock, which said {read(output)!r}")
        # Only a client that has found its way back can release it.
        expect_equal(client.retry(client.sync, "/lock") and client.get_children("/lock"), [], "the lock after its release")
    finally:
        client.stop()
        client.close()


def rotate_certificates(site, load, keys):
    """The holders are still connected with the certificate that is revoked: they must come back with the new one."""
    retired = replace(site.path("retired.pem"), read(site.path("shop.pem")))
    for id_ in site.running:
        site.install(id_, keys)
    site.equip_clients([keys], keys)
    load.wait_round()
    run(conclave_tool(), "certificates", keys, "--revoke", retired)
    site.trust_only(keys)
    site.expect_refused(retired, "certificate revoked")
    load.wait_round()


def rotate_authority(site, load, old, new):
    site.trust_only(old, new)
    site.equip_clients([old, new], old)
    load.wait_round()
    site.install(1, new)
    # Servers of both CAs have to find each other.
    site.restart(2)
    load.wait_round()
    for id_ in (2, 3):
        site.install(id_, new)
    site.equip_clients([new], new)
    load.wait_round()
    site.trust_only(new)
    # Open connections prove nothing: now the others dial with certificates that they have only reloaded.
    site.restart(site.wait_leader())
    load.wait_round()


def rotate_password(site, load):
    site.change(site.users, "shop:old-password\n+shop:new-password\n", "the changed users")
    load.wait_round()
    site.password = "new-password"
    load.wait_round()
    site.change(site.users, "shop:new-password\n", "the changed users")
    load.wait_round()


def expect_old_refused(site, old):
    site.expect_refused(f"{old}/client-admin.pem", "unknown ca")
    site.expect_refused(f"{old}/server-{site.host(2)}.pem", "unknown ca")
    for id_ in site.running:
        for password in ("old-password", "new-password"):
            with contextlib.closing(site.session(id_)) as session:
                expect_equal(log_in(session, password), password == site.password, f"server {id_} takes {password}")


def grow(site, load, keys):
    for id_ in (4, 5):
        site.install(id_, keys)
        site.begin(id_)
    site.add({4: "", 5: f";{site[5].port}"})
    site.add({3: f";{free_port()}"})
    members = run(conclave_tool(), "shell", *site.options("admin", site.wait_leader()), "config")
    expect_equal(members.count(":participant"), 5, f"voters in {members}")
    load.wait_round()


def check_rotation():
    old, new = temporary_folder(), temporary_folder()
    with Site() as site:
        for keys in (new, old):
            site.equip_clients([keys], keys)
        expect(os.path.exists(f"{old}/ca-crl.pem"), "conclave certificates makes no CRL")
        site.trust_only(old)
        for id_ in (1, 2, 3):
            site.install(id_, old)
        site.begin(1, 2, 3)
        load = SecureLoad(site)
        try:
            with holders(site):
                load.wait_round()
                owners = site.owners(1)
                expect_equal(len(set(owners.values())), 4, f"sessions with ephemeral nodes in {owners}")
                rotate_certificates(site, load, old)
                rotate_authority(site, load, old, new)
                rotate_password(site, load)
                expect_old_refused(site, old)
                grow(site, load, new)
                site.expect_only_tls()
                for id_ in site.ids:
                    site.restart(id_)
                    load.wait_more(30)
                load.wait_round()
                site.expect_only_tls()
                expect_old_refused(site, old)
                for id_ in site.ids:
                    expect_equal(site.owners(id_), owners, f"the owners of the ephemeral nodes at server {id_}")
        finally:
            for writer in load.writers:
                writer.ended.set()
        load.finish()
        moments = [[moment for _, _, moment in writer.acknowledged] for writer in load.writers]
        pause = max(after - before for one in moments for before, after in itertools.pairwise(one))
        return (f"{load.verify()} writes on {sum(writer.moves for writer in load.writers)} connections, {len(owners)} sessions "
                f"kept through {site.restarts} restarts, longest pause of a writer {pause * 1000:.0f} ms")


CHECKS = [("rotation", "certificates, CA and a password change under load; 3 to 5 servers with only TLS", check_rotation)]
