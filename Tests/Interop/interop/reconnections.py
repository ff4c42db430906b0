"""Curator and kazoo hold locks under enforced SASL, while their links fail at each step of a reconnection."""

import contextlib
import itertools
import socket
import struct
import threading
import time
import typing
from concurrent.futures import ThreadPoolExecutor

from .ensemble import PATIENCE, Ensemble
from .harness import Apache, Ours, compiled, expect, expect_timely, wait_until
from .keys import DIGEST_MODULE, SASL_PROVIDER, kazoo, secret_file, use_login_file
from .locks import Speaker
from .traits import Trait

TIMEOUT = 9.0
#: The measured times of two runs may differ by a tick, and by the delays of a busy machine.
TOLERANCE = 0.75
SETTINGS = {**SASL_PROVIDER, "sessionRequireClientSASLAuth": "true", "tickTime": "500"}
LOGIN = {"sasl_options": {"mechanism": "DIGEST-MD5", "username": "bob", "password": "secret"}}
#: The messages of a reconnection. The link fails after each of them in turn.
STEPS = ("connect request", "connect response", "first token", "challenge", "second token", "confirmation")


class FlappingLink:
    """A relay that is cut once. Late in the session timeout it passes some messages of one connection, and then none."""

    def __init__(self, target, messages):
        self.target, self.remaining = target, messages
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.sockets, self.last_request, self.reopens = [], time.time(), None
        self.lock = threading.Lock()
        threading.Thread(target=self._accept, daemon=True).start()

    def cut(self):
        self.reopens = self.last_request + 0.8 * TIMEOUT
        self._end_connections()

    def close(self):
        self.listener.close()
        self._end_connections()

    def _end_connections(self):
        sockets, self.sockets = self.sockets, []
        for one in sockets:
            with contextlib.suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)
            one.close()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                near = self.listener.accept()[0]
                self.sockets.append(near)
                time.sleep(max(0, (self.reopens or 0) - time.time()))
                far = socket.create_connection(("127.0.0.1", self.target))
                self.sockets.append(far)
                for ends in ((near, far, True), (far, near, False)):
                    threading.Thread(target=self._pump, args=ends, daemon=True).start()

    def _pump(self, source, target, is_request):
        with contextlib.suppress(OSError, struct.error):
            while True:
                head = source.recv(4, socket.MSG_WAITALL)
                message = head + source.recv(struct.unpack(">i", head)[0], socket.MSG_WAITALL)
                with self.lock:
                    if self.reopens is not None:
                        if not self.remaining:
                            return
                        self.remaining -= 1
                    elif is_request:
                        self.last_request = time.time()
                target.sendall(message)


class Outcome(typing.NamedTuple):
    #: For how many seconds the client trusted its lock again after the cut.
    trusted: float
    #: For how many of these seconds a rival held the lock.
    overlap: float


def outcome(states, cut, taken):
    """`states`: the times at which the client began or ceased to trust its lock."""
    trusted = overlap = 0.0
    for (begin, trusts), (end, _) in itertools.pairwise(states):
        if trusts and begin > cut:
            trusted += end - begin
            overlap += max(0.0, end - max(begin, taken))
    return Outcome(trusted, overlap)


def measure(port):
    """Returns the outcome for each kind of client and each step."""
    from kazoo.client import KazooClient
    links = {(kind, step): FlappingLink(port, count)
             for kind in ("Curator", "kazoo") for count, step in enumerate(STEPS, 1)}
    paths = {key: f"/locks/{index}" for index, key in enumerate(links)}
    kazoo_states = {key: [] for key in links}
    with contextlib.ExitStack() as stack:
        rival = stack.enter_context(kazoo(port, **LOGIN))
        rival.ensure_path("/locks")
        login = secret_file(f'Client {{ {DIGEST_MODULE} username="bob" password="secret"; }};')
        arguments = [word for key, link in links.items() if key[0] == "Curator"
                     for word in (f"127.0.0.1:{link.port}", paths[key])]
        curator = Speaker(["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dzookeeper.fips-mode=false",
                           f"-Djava.security.auth.login.config={login}", "-cp", compiled("Believer"), "Believer",
                           str(int(TIMEOUT * 1000)), *arguments])
        stack.callback(curator.end)
        curator.expect_line("held", PATIENCE)
        for key, link in links.items():
            if key[0] == "kazoo":
                client = KazooClient(f"127.0.0.1:{link.port}", timeout=TIMEOUT, **LOGIN)
                client.add_listener(lambda state, key=key: kazoo_states[key].append((time.time(), state == "CONNECTED")))
                client.start(PATIENCE)
                stack.callback(client.stop)
                client.Lock(paths[key]).acquire()
            stack.callback(link.close)

        def states(key):
            lines = [line.split() for line in list(curator.lines) if line.startswith(paths[key] + " ")]
            return kazoo_states[key] + [(int(at) / 1000, trusts == "true") for _, at, trusts in lines]

        def take(key):
            rival.Lock(paths[key], extra_lock_patterns=["-lock-"]).acquire(timeout=4 * TIMEOUT)
            return time.time()

        cut = time.time()
        for link in links.values():
            link.cut()
        with ThreadPoolExecutor(len(links)) as pool:
            taken = dict(zip(links, pool.map(take, links)))
        wait_until(lambda: not any(states(key)[-1][1] for key in links), "every client has given its lock up", PATIENCE)
        for key, link in links.items():
            expect_timely(not link.remaining, f"{key[0]} did not get as far as the {key[1]}")
        return {key: outcome(states(key), cut, taken[key]) for key in links}


def check_flapping():
    users = secret_file(f'Server {{ {DIGEST_MODULE} user_bob="secret"; }};')
    with use_login_file(Apache(settings=SETTINGS), users) as server:
        wanted = measure(server.port)
    with use_login_file(Ours(settings=SETTINGS), users) as server:
        found = {"a standalone server": measure(server.port)}
    with Ensemble("ccc", settings=SETTINGS) as ensemble:
        for server in ensemble.servers.values():
            use_login_file(server, users)
        found["a follower"] = measure(ensemble[ensemble.start() % 3 + 1].port)
    expect(all(wanted[key].trusted > 0 for key in wanted if key[1] != STEPS[0]), f"a client did not reconnect: {wanted}")
    for place, outcomes in found.items():
        for key, ours in outcomes.items():
            expect_timely(all(mine <= theirs + TOLERANCE for mine, theirs in zip(ours, wanted[key])),
                          f"{key[0]} at {place}, cut after the {key[1]}: {ours}, but with Apache {wanted[key]}")
    ours = [one for outcomes in found.values() for one in outcomes.values()]
    excess = max(one.trusted - wanted[key].trusted for outcomes in found.values() for key, one in outcomes.items())
    return (f"{len(ours)} cuts; trusted at most {excess:.2f} s longer than with Apache; longest overlap "
            f"{max(one.overlap for one in ours):.2f} s, with Apache {max(one.overlap for one in wanted.values()):.2f} s")


CHECKS = [
    ("sasl-flapping", "Curator and kazoo trust their locks no longer than with Apache, wherever a link fails", check_flapping,
     Trait.SLOW | Trait.ALONE),
]
