"""Ensembles that speak only TLS, and load on them."""

import contextlib
import itertools
import os
import re
import socket
import ssl
import time

from . import harness
from .authority import read, replace
from .ensemble import PATIENCE, Ensemble, Load, Writer
from .harness import Failure, Skipped, expect, expect_equal, wait_until
from .jute import CREATE, SASL, Closed, Connection, buffer_, create_

EPHEMERAL, NODE_EXISTS = 1, -110


def client_context(trusted, identity=None):
    """`trusted`: certificates in PEM."""
    context = ssl.create_default_context(cadata=trusted)
    if identity:
        context.load_cert_chain(identity)
    return context


def dial(address, context, source="127.0.0.1", session=None):
    """A socket after the handshake. With TLS 1.3 the server's refusal comes only with the first read."""
    plain = socket.create_connection(address, PATIENCE, (source, 0))
    plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return context.wrap_socket(plain, server_hostname=address[0], session=session) if context else plain


class SecureConnection(Connection):
    def __init__(self, port, context, timeout=PATIENCE):
        super().__init__(port, timeout)
        self.socket = context.wrap_socket(self.socket, server_hostname="127.0.0.1")


class SecureEnsemble(Ensemble):
    """Servers without a plain port. Server N is at 127.0.0.N for its peers, and at 127.0.0.1 for clients.

    The caller gives them their stores, and sets `context`, with which they are asked for their roles.
    """

    def __init__(self, count, settings):
        if harness.proving:
            raise Skipped("it is about Conclave's own")
        super().__init__("c" * count, relayed=True, settings={
            "clientPort": None, "clientPortAddress": None, "secureClientPortAddress": "127.0.0.1", "sslQuorum": "true",
            "conclave.certReloadIntervalMs": "50", "X509AuthenticationProvider.superUser": "CN=admin", **settings})
        self.context = None
        for server in self.servers.values():
            server.settings["secureClientPort"] = server.port

    @staticmethod
    def host(id_):
        return f"127.0.0.{id_}"

    def role(self, id_):
        try:
            with dial(("127.0.0.1", self[id_].port), self.context) as connection:
                connection.sendall(b"srvr")
                answer = b"".join(iter(lambda: connection.recv(1 << 16), b"")).decode()
        except OSError:
            return None
        found = re.search(r"Mode: (leader|follower|observer)", answer)
        return found and found.group(1)

    def session(self, id_):
        connection = SecureConnection(self[id_].port, self.context)
        connection.connect()
        return connection

    def change(self, path, text, *news):
        """Replaces a file that all running servers read, and waits until each has logged each of the patterns `news`.

        Returns what they have logged meanwhile.
        """
        marks = {id_: self.mark(id_) for id_ in self.running}
        replace(path, text)
        for (id_, mark), pattern in itertools.product(marks.items(), news):
            self.wait_logged(id_, mark, pattern)
        return "".join(self.logged(id_, mark) for id_, mark in marks.items())

    def logged(self, id_, mark=0):
        with open(self[id_].output, "rb") as file:
            file.seek(mark)
            return file.read().decode("utf-8", "replace")

    def wait_logged(self, id_, mark, pattern):
        try:
            wait_until(lambda: re.search(pattern, self.logged(id_, mark)), f"server {id_} logs {pattern!r}", PATIENCE)
        except Failure as failure:
            raise Failure(f"{failure}: {self[id_].log_tail()}")


def listening_ports(pid):
    links = set()
    for name in os.listdir(f"/proc/{pid}/fd"):
        # A connection may end meanwhile.
        with contextlib.suppress(FileNotFoundError):
            links.add(os.readlink(f"/proc/{pid}/fd/{name}"))
    tables = [path for path in (f"/proc/{pid}/net/tcp", f"/proc/{pid}/net/tcp6") if os.path.exists(path)]
    rows = [line.split() for path in tables for line in read(path).splitlines()[1:]]
    return {int(row[1].split(":")[1], 16) for row in rows if row[3] == "0A" and f"socket:[{row[9]}]" in links}


# Load.

def log_in(connection, password):
    """Whether the server takes this password of the user `shop`."""
    from puresasl.client import SASLClient
    client = SASLClient("zk-sasl-md5", "zookeeper", mechanism="DIGEST-MD5", username="shop", password=password)
    token = b""
    while not client.complete:
        error, value = connection.ask(SASL, buffer_(token))
        if error:
            return False
        token = client.process(value[0])
    return True


class Visit(SecureConnection):
    """Ends after some requests, so that every state of a rotation sees new connections. Leaves the servers some processor."""

    requests_left = 10

    def post(self, *arguments, **options):
        self.requests_left -= 1
        if self.requests_left < 0:
            raise Closed("on to the next server")
        time.sleep(0.002)
        return super().post(*arguments, **options)


class SecureWriter(Writer):
    """Shows the certificate and the password that count at the moment. To be refused is a failure."""

    def __init__(self, site, ports, name):
        super().__init__(ports, name, patience=20.0)
        self.site = site

    def connect(self, turn):
        session, password, zxid = self.sessions[-1] if self.sessions else (0, bytes(16), 0)
        connection = None
        try:
            connection = Visit(self.ports[turn % len(self.ports)], self.site.shop_context, self.patience)
            connection.last_zxid = zxid
            timeout, session, password, _ = connection.connect(session=session, password=password, last_zxid=zxid)
            expect(timeout, "its session has expired")
            self.sessions.append((session, password, zxid))
            expect(log_in(connection, self.site.password), "its password is refused")
            if not self.moves:
                error = connection.call(CREATE, create_(f"/{self.label}", flags=EPHEMERAL)).error
                expect(error in (0, NODE_EXISTS), f"its ephemeral node: error {error}")
            return connection
        except (Closed, OSError) as error:
            expect("certificate" not in str(error) and "unknown ca" not in str(error), f"TLS: {error}")
        if connection:
            connection.close()
        return None


class SecureLoad(Load):
    """Writers that own an ephemeral node each. `site` is an ensemble with a `shop_context` and a `password`."""

    def __init__(self, site):
        self.ensemble, self.parent = site, "/load"
        first = site.session(site.wait_leader())
        # Only the password opens it.
        expect_equal(first.call(CREATE, create_(self.parent, acl=[(31, "sasl", "shop")])).error, 0, "create /load")
        first.close_session()
        self.writers = [SecureWriter(site, site.ports()[number:] + site.ports()[:number], f"w{number}") for number in range(2)]
        for writer in self.writers:
            writer.start()

    def wait_round(self):
        """Until each writer has been at as many servers as run, after the connection that it may be making now."""
        aims = [writer.moves + len(self.ensemble.running) + 1 for writer in self.writers]

        def done():
            self.expect_well()
            return all(writer.moves >= aim for writer, aim in zip(self.writers, aims))
        wait_until(done, "the writers go from server to server", PATIENCE)
        self.wait_more(10)
