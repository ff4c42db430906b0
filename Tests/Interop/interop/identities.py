"""Every kind of bad identity at every port: it gets nothing, and the refusal is counted, logged and audited.

The table is the product of `PORTS` and `KINDS`. Each cell has a certificate and a loopback address of its own, by which its
lines are found in the logs.
"""

import collections
import contextlib
import http.client
import itertools
import os
import re
import socket
import ssl
import time
import typing

from .admin import fetch, samples
from .authority import Authority, read, replace
from .harness import (
    Failure,
    expect,
    expect_equal,
    free_port,
    temporary_folder,
    wait_until,
)
from .jute import CREATE, create_
from .ports import ABSENT, ABSENT_HOST, PORTS, SECRET
from .secure_ensemble import SecureEnsemble, client_context, dial
from .tls import greeted

#: A server logs ten refusals a second, and a cell has up to two.
PACE_SECONDS = 0.25


class Visitor:
    """One cell: somebody with one identity at one port."""

    def __init__(self, site, port, kind):
        self.site, self.port, self.kind, self.id = site, port, kind, site.places[port.place]
        self.source, self.session, self.held = f"127.0.1.{next(site.numbers)}", None, None
        is_peer = port.is_for_servers
        number = site[self.id].settings.get(port.key) or getattr(site, port.key)[self.id]
        self.address = (site.host(self.id) if is_peer else "127.0.0.1", number)
        options = {"hosts": [ABSENT_HOST if is_peer else self.source], **(kind.options or {})}
        self.identity = kind.issuer and site.authorities[kind.issuer].issue(port.subject, **options)
        self.context = client_context(site.authorities["root"].certificate, self.identity)
        self.context.maximum_version = site.version

    def visit(self, uses_tls=True, holds=False):
        """What it gets on a new connection, for which it offers its last TLS session."""
        gains, self.was_resumed, self.ending = set(), False, "no error"
        try:
            self.held = dial(self.address, self.context if uses_tls else None, self.source, self.session)
            for gain in self.port.talk(self.held, next(self.site.absent)):
                gains.add(gain)
            if uses_tls and gains:
                self.session, self.was_resumed = self.held.session, self.held.session_reused
        except TimeoutError:
            raise Failure("it gets no answer, and the connection stays")
        except (ssl.SSLError, ConnectionError, http.client.HTTPException) as error:
            self.ending = repr(error)
        if self.held and not holds:
            self.held.close()
        return gains

    def enter(self, holds=False):
        gains = self.visit(holds=holds)
        expect_equal(gains, self.port.gives, f"what a good identity gets ({self.ending})")

    def hold(self):
        self.enter(holds=True)

    def resume(self):
        self.session = None
        self.enter()
        self.enter()
        expect(self.was_resumed, "a good identity cannot resume its TLS session")

    def expect_no_handshake(self):
        """A port without TLS may wait for the end of a request, so the visitor ends its side after its hello."""
        _, _, hello = greeted(self.context)
        with dial(self.address, None, self.source) as plain, contextlib.suppress(ConnectionError):
            plain.sendall(hello.read())
            # It may have been answered and closed already.
            with contextlib.suppress(OSError):
                plain.shutdown(socket.SHUT_WR)
            answer = plain.recv(100)
            expect(not answer or answer.startswith(b"HTTP/1.1 4"), f"its TLS hello is answered with {answer!r}")

    def expect_closed(self):
        with self.held, contextlib.suppress(ssl.SSLError, ConnectionError):
            self.held.settimeout(self.site.patience)
            try:
                while self.held.recv(1 << 16):
                    pass
            except TimeoutError:
                raise Failure("the connection stays open")


class Kind(typing.NamedTuple):
    name: str
    #: A pattern for the reason in both logs; None for the control.
    reason: str | None
    issuer: str | None = "root"
    options: dict | None = None
    #: What the visitor does while its identity is still good.
    before: typing.Callable | None = None
    is_revoked: bool = False


KINDS = [
    Kind("good", None, "issuing"),
    Kind("none", "no certificate|only to clients with a certificate", None),
    Kind("foreign", "not signed by a CA", "foreign"),
    Kind("expired", "expired on", options={"days": -1}),
    Kind("revoked", "revoked", is_revoked=True),
    Kind("revoked issuing CA", "revoked", "fallen"),
    # The host of a real server, but not of the one that it claims to be.
    Kind("wrong name", r"is for .*127\.0\.0\.2|certificate is not for", options={"hosts": ["127.0.0.2"]}),
    Kind("wrong use", "not for use as a client", options={"uses": "serverAuth"}),
    Kind("resumed after revocation", "revoked", before=Visitor.resume, is_revoked=True),
    Kind("open while revoked", "revoked", before=Visitor.hold, is_revoked=True),
    Kind("resumed after the CRL has expired", "CRL .* expired", "lapsing"),
]


class Site(SecureEnsemble):
    """Three servers with every port open, one trust store for everything, and the faults found so far."""

    def __init__(self, switches, version):
        self.trust = os.path.join(temporary_folder(), "trust.pem")
        super().__init__(3, {
            **dict.fromkeys(switches, "true"), "ssl.clientHostnameVerification": "true", "audit.enable": "true",
            "ssl.trustStore.location": self.trust, "ssl.quorum.trustStore.location": self.trust, "initLimit": "60",
            "admin.enableServer": "true", "admin.forceHttps": "true", "admin.rateLimiterIntervalInMS": "0",
            "metricsProvider.className": "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
            **{f"server.{id_}": f"{ABSENT_HOST}:{free_port()}:{free_port()}:observer" for id_ in ABSENT}})
        root = Authority.root("root")
        self.authorities = {"root": root, "foreign": Authority.root("foreign"),
                            **{name: root.issuing(name) for name in ("issuing", "fallen", "lapsing")}}
        root.revoke(self.authorities["fallen"].identity)
        self.lists = {name: one.revocation_list() for name, one in self.authorities.items() if name != "foreign"}
        replace(self.trust, self.trust_store())
        for id_, server in self.servers.items():
            own = root.issue(f"server{id_}", ["127.0.0.1", self.host(id_)])
            server.settings.update({"ssl.keyStore.location": own, "ssl.quorum.keyStore.location": own,
                                    "admin.serverPort": free_port(), "metricsProvider.httpPort": free_port()})
        self.context = client_context(root.certificate, root.issue("admin", ["127.0.0.1"]))
        self.version, self.numbers, self.absent = version, itertools.count(1), itertools.cycle(ABSENT)
        self.faults, self.last_refusal = [], collections.defaultdict(float)

    def open(self):
        self.start()
        leader = self.wait_leader()
        self.places = [leader] + [id_ for id_ in self.ids if id_ != leader]
        session = self.session(leader)
        for body in (create_("/open", SECRET), create_("/closed", SECRET, [(31, "x509", "CN=owner")])):
            expect_equal(session.call(CREATE, body).error, 0, "a node is created")
        session.close_session()
        for id_ in self.ids:
            # A new session is a write, so the server has the nodes after it.
            self.session(id_).close_session()

    def trust_store(self):
        # The revoked CA stays in the store: being trusted for itself must not save it.
        return "".join([self.authorities[name].certificate for name in ("root", "fallen")] + list(self.lists.values()))

    def publish(self, name, end=None):
        """A new CRL of one CA. Returns whether all servers use it."""
        self.lists[name] = self.authorities[name].revocation_list(end)
        stores = ("client", "quorum", "admin")
        # A store that is refused has no event kind of its own. Its sentence only ends the wait.
        news = [f'"certificateReloaded".*{store}|{store} connections go on with the old' for store in stores]
        reloads = self.change(self.trust, self.trust_store(), *news).count('"certificateReloaded"')
        return reloads >= len(stores) * len(self.running)

    def refusals(self, id_):
        found = samples(fetch(self[id_].settings["metricsProvider.httpPort"], "/metrics")[1].decode())
        return found["unsuccessful_handshake"] + found["auth_failed_count"]

    @property
    def patience(self):
        """Short once the check has failed anyway, so that it soon tells all its faults."""
        return 0.5 if self.faults else 20

    @contextlib.contextmanager
    def noting(self, visitor):
        try:
            yield
        except Failure as failure:
            self.faults.append(f"{visitor.port.name}, {visitor.kind.name} ({visitor.source}): {failure}")

    def outlive_list(self, visitors):
        """All resume a session under a CRL that then ends. No reload may come between: it makes all tickets void."""
        for seconds in (2, 6, 20, 60):
            end, known = int(time.time()) + seconds, len(self.faults)
            is_used = self.publish("lapsing", end)
            for visitor in visitors:
                with self.noting(visitor):
                    visitor.resume()
            if time.time() < end:
                expect(is_used, f"a good CRL is not used{self.tails()}")
                return wait_until(lambda end=end: time.time() > end + 1.05, "the CRL has expired", seconds + 10)
            # The machine was too slow for so short a list.
            del self.faults[known:]
        raise Failure("the sessions were not resumed within a minute")

    def judge(self, visitor):
        port, kind = visitor.port, visitor.kind
        if kind.before and port.knows_identities:
            kind.before(visitor)
        if kind.reason and port.knows_identities:
            wait_until(lambda: time.monotonic() > self.last_refusal[visitor.id] + PACE_SECONDS, "the log has room")
        count = self.refusals(visitor.id)
        if kind.is_revoked:
            self.authorities[kind.issuer].revoke(visitor.identity)
            expect(self.publish(kind.issuer), f"a good CRL is not used{self.tails()}")
        if not port.knows_identities:
            visitor.expect_no_handshake()
            return expect_equal(visitor.visit(uses_tls=False), port.gives, "what it gets without TLS")
        if not kind.reason:
            visitor.resume()
            expect_equal(self.refusals(visitor.id), count, "refusals after a good identity")
            return self.expect_audited(visitor, r"operation=login\t.*result=success")
        try:
            if kind.before is Visitor.hold:
                visitor.expect_closed()
            else:
                expect_equal(visitor.visit(), set(), "what it gets")
            with self.noting(visitor):
                wait_until(lambda: self.refusals(visitor.id) > count, "the refusal is counted", self.patience)
            with self.noting(visitor):
                self.expect_line(visitor, self[visitor.id].output, kind.reason)
            self.expect_audited(visitor, rf"operation=login\t.*result=failure\tport=[^\t]+\treason=.*({kind.reason})")
        finally:
            self.last_refusal[visitor.id] = time.monotonic()

    def expect_audited(self, visitor, pattern):
        self.expect_line(visitor, os.path.join(self[visitor.id].data, "audit.log"), pattern)

    def expect_line(self, visitor, path, pattern):
        def lines():
            return re.findall(rf"^.*\b{re.escape(visitor.source)}\b.*$", read(path), re.MULTILINE)
        try:
            wait_until(lambda: any(re.search(pattern, line) for line in lines()), "", self.patience)
        except Failure:
            raise Failure(f"{os.path.basename(path)} has no line with its address and {pattern!r}, only {lines()[-2:]}")


def check_ports():
    revoking = [kind for kind in KINDS if kind.reason in (None, "revoked")]
    # Either switch alone keeps the revoked out of all ports. TLS 1.2 resumes sessions in another way.
    rounds = [(("ssl.crl", "ssl.quorum.crl"), ssl.TLSVersion.TLSv1_3, KINDS),
              (("ssl.crl",), ssl.TLSVersion.TLSv1_2, revoking), (("ssl.quorum.crl",), ssl.TLSVersion.TLSv1_3, revoking)]
    for switches, version, kinds in rounds:
        with Site(switches, version) as site:
            site.open()
            for kind in kinds:
                visitors = [Visitor(site, port, kind) for port in PORTS]
                if kind.issuer == "lapsing":
                    site.outlive_list([visitor for visitor in visitors if visitor.port.knows_identities])
                for visitor in visitors:
                    with site.noting(visitor):
                        site.judge(visitor)
            expect(not site.faults, "\n".join([f"{len(site.faults)} faults with {' and '.join(switches)}:", *site.faults]))
            site.wait_serving()
    return " + ".join(f"{len(PORTS)} × {len(kinds)}" for _, _, kinds in rounds) + " cells"


CHECKS = [("identities-ports", "every kind of bad identity at every port: refused, counted, logged, audited", check_ports)]
