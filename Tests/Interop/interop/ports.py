"""Every port of a server: what to say there, and what a good identity gets for it."""

import base64
import http.client
import typing

from .admin import CONSOLE
from .jute import GET_DATA, connect_, frame_, int_, path_watch_
from .peers import OBSERVER, handshake, learner_info, message, packet

#: The data of the nodes `/open` and `/closed`.
SECRET = b"the-secret-value"
#: Observers that are listed and never started. Visitors take their ids in turn, so that none replaces another's connection.
ABSENT, ABSENT_HOST = range(4, 10), "127.0.0.4"


# Conversations. Each yields the names of what the server has given away.

def as_client(connection, _):
    connection.sendall(frame_(connect_()))
    if connection.recv(1 << 16):
        yield "a session"
        connection.sendall(frame_(int_(1) + int_(GET_DATA) + path_watch_("/open")))
        if SECRET in connection.recv(1 << 16):
            yield "a node"


def as_browser(*requests):
    def talk(connection, _):
        for name, path, headers, sign in requests:
            lines = [f"GET {path} HTTP/1.1", "Host: localhost", *(f"{key}: {value}" for key, value in headers.items())]
            connection.sendall(("\r\n".join(lines) + "\r\n\r\n").encode())
            with http.client.HTTPResponse(connection) as answer:
                answer.begin()
                if sign in answer.read():
                    yield name
    return talk


def as_voter(connection, id_):
    connection.sendall(handshake(id_, addresses=f"{ABSENT_HOST}:1".encode()) + frame_(message(0, id_, 0, 1, 0)))
    if connection.recv(1 << 16):
        yield "a vote"


def as_learner(connection, id_):
    connection.sendall(packet(OBSERVER, 0, learner_info(id_)))
    if connection.recv(1 << 16):
        yield "the epoch"


NODE = ("a node", "/console/node?path=/open", CONSOLE, base64.b64encode(SECRET))
CLOSED_NODE = ("a closed node", "/console/node?path=/closed", CONSOLE, base64.b64encode(SECRET))
SNAPSHOT = ("a snapshot", "/commands/snapshot", {"Authorization": "x509"}, SECRET)
METRICS = ("metrics", "/metrics", {}, b"\nznode_count ")
COMMAND = ("a command", "/commands/ruok", {}, b'"command"')


class Port(typing.NamedTuple):
    name: str
    #: Which server is asked: 0 is the leader. Spread, because each logs only so many refusals.
    place: int
    #: The key of its number, or the attribute of the ensemble.
    key: str
    talk: typing.Callable
    #: What a good identity gets.
    gives: set
    subject: str = "shop"
    knows_identities: bool = True

    @property
    def is_for_servers(self):
        return self.talk in (as_voter, as_learner)


PORTS = [
    Port("secure client port", 1, "secureClientPort", as_client, {"a session", "a node"}),
    Port("admin port, super user", 2, "admin.serverPort", as_browser(CLOSED_NODE, SNAPSHOT), {"a closed node", "a snapshot"},
         subject="admin"),
    Port("admin port, client", 0, "admin.serverPort", as_browser(NODE), {"a node"}),
    Port("metrics port", 1, "metricsProvider.httpPort", as_browser(METRICS, NODE, CLOSED_NODE, SNAPSHOT, COMMAND), {"metrics"},
         subject="admin", knows_identities=False),
    Port("election port", 2, "election_port", as_voter, {"a vote"}),
    Port("quorum port", 0, "quorum_port", as_learner, {"the epoch"}),
    Port("observerMasterPort", 1, "observerMasterPort", as_learner, {"the epoch"}),
]
