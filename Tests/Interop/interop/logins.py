"""DIGEST-MD5, enforced authentication and the audit log: the same clients at both servers."""

import pwd
import socket

from . import harness
from .ensemble import Ensemble
from .keys import *

USERS = f'Server {{ {DIGEST_MODULE} user_bob="secret" "user_bøb"="päss" "user_漢"="字"; }};'


def logins(make):
    def check():
        from kazoo.security import CREATOR_ALL_ACL
        server = make(settings={**SASL_PROVIDER, "sessionRequireClientSASLAuth": "true"})
        with use_login_file(server, secret_file(USERS)):
            for user, password in (("bob", "secret"), ("bøb", "päss"), ("漢", "字")):
                found = shell(server.port, "--auth", f"sasl:{user}:{password}", "whoami")
                expect(f"sasl: {user}" in found, f"who our client is: {found}")
            found = shell(server.port, "--auth", "sasl:bob:wrong", "ls", "/", status=1)
            expect("refused the login" in found, f"with a wrong password: {found}")
            stranger = open_session(server.port)
            reply = stranger.ping()
            expect_equal((reply.zxid, reply.error, reply.body), (0, -124, b""), "the answer to a stranger")
            expect(stranger.closed_by_server(), "the stranger's connection stays")
            if make is Apache:
                return
            own = secret_file(f'Client {{ {DIGEST_MODULE} username="bøb" password="päss"; }};')
            properties = {"java.security.auth.login.config": own, "zookeeper.fips-mode": "false", "file.encoding": "UTF-8"}
            expect_equal(java_client(properties, "create", server.hosts, "/java"), "sasl:bøb\n", "Java's node")
            with kazoo(server.port, sasl_options={"mechanism": "DIGEST-MD5", "username": "bob", "password": "secret"}) as client:
                client.create("/kazoo", acl=CREATOR_ALL_ACL)
                expect_equal(tuple(client.get_acls("/kazoo")[0][0].id), ("sasl", "bob"), "kazoo's node")
    return check


def resuming(kinds):
    def check():
        login = {"sasl_options": {"mechanism": "DIGEST-MD5", "username": "bob", "password": "secret"}}
        with Ensemble(kinds, settings={**SASL_PROVIDER, "sessionRequireClientSASLAuth": "true"}) as ensemble:
            for server in ensemble.servers.values():
                use_login_file(server, secret_file(USERS))
            expect_equal(ensemble.start(2, 3), 3, "the leader")
            ensemble.launch(1)
            ensemble.wait_serving(1, 2, 3)
            own = secret_file(f'Client {{ {DIGEST_MODULE} username="bob" password="secret"; }};')
            properties = {"java.security.auth.login.config": own, "zookeeper.fips-mode": "false"}
            hosts = ",".join(server.hosts for server in ensemble.servers.values())
            expect_equal(java_client(properties, "move", hosts, "/java").split(), ["resumed"] * 3 + ["expired"] * 3,
                         "the session of Apache's client")
            ours = [server for server in ensemble.servers.values() if server.kind != "apache"]
            with kazoo(ensemble[3].port, **login) as owner:
                owner.create("/kazoo", ephemeral=True)
                (session, password), states = owner.client_id, []
                owner.add_listener(states.append)
                for server in ensemble.servers.values():
                    states.clear()
                    owner.set_hosts(server.hosts)
                    owner._connection._socket.shutdown(socket.SHUT_RDWR)
                    wait_until(lambda: "CONNECTED" in states, "kazoo has reconnected", PATIENCE)
                    for other in ours:
                        stranger = open_session(other.port, session=session, password=password)
                        expect_equal(stranger.ping().error, -124, "the answer to a stranger")
                        expect_equal(owner.set("/kazoo", b"").ephemeralOwner, session, "kazoo's session")
                    expect_equal(states, ["SUSPENDED", "CONNECTED"], "kazoo's states")
            for server in ours:
                with kazoo(server.port, client_id=(session, password), **login) as client:
                    expect(client.client_id[0] != session, "kazoo has resumed a closed session")
    return check


def audited(server):
    """The lines that a conversation leaves in the server's output, without times and sessions."""
    session = open_session(server.port)
    session.authenticate(credential=b"bob:secret")
    for operation, body in [
        (CREATE, create_("/a")), (CREATE, create_("/a")), (CREATE, create_("/s", flags=2)), (CREATE, create_("/e", flags=1)),
        (SET_DATA, set_data_("/a", b"x")), (GET_DATA, path_watch_("/a")), (DELETE, path_version_("/none")),
        (MULTI, multi_([(CREATE, create_("/m")), (SET_DATA, set_data_("/m", b"")), (DELETE, path_version_("/m"))])),
        (MULTI, multi_([(CREATE, create_("/n")), (CREATE, create_("/a"))])),
        (SET_ACL, set_acl_("/a", [(5, "world", "anyone")])), (DELETE, path_version_("/a")),
    ]:
        session.call(operation, body)
    session.close_session()
    wait_said(server, "SessionCloseOrExpire\tznode=/e\tresult=success")
    lines = re.findall(r"user=(\S+)\t(.*result=\w+)", server.log_tail(1 << 20))
    # Apache's server keeps identities in a set, and writes no logins.
    return [(sorted(users.split(",")), rest) for users, rest in lines if "operation=login" not in rest]


def check_audit():
    os.environ["USER"] = pwd.getpwuid(os.getuid()).pw_name
    settings = {"audit.enable": "true", "conclave.auditFile": "-"}
    with Apache(settings=settings, properties={"org.slf4j.simpleLogger.log.org.apache.zookeeper.audit": "info"}) as server:
        wait_said(server, "serverStart")
        wanted = audited(server)
    with Conclave(settings=settings) as server:
        expect_equal(audited(server), wanted, "the audit log")
    if not harness.proving:
        with Ensemble("cc", settings=settings) as ensemble:
            expect_equal(audited(ensemble[3 - ensemble.start()]), wanted, "the audit log of a follower")
    return f"{len(wanted)} lines"


CHECKS = [
    ("sasl-clients", "our client, Apache's and kazoo log in at our server, and strangers are refused", logins(Ours)),
    ("sasl-apache", "our client logs in at Apache's server", logins(Apache)),
    ("sasl-resume", "Apache's client and kazoo resume sessions on every server, and strangers disturb none", resuming("ccc")),
    ("sasl-resume-mixed", "the same under a leader of Apache's", resuming("cca")),
    ("audit", "the same changes leave the same lines as in Apache's audit log", check_audit),
]
