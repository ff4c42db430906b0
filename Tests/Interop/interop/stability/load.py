"""Clients at every server: the largest writes, the most expensive reads, small writes, and bystanders that only ping."""

import collections
import random
import threading
import time
from collections.abc import Callable

from .. import jute
from ..harness import Failure
from .bench import Bench
from .servers import IDS, Servers
from .session import EPHEMERAL, Request, Session, creating, setting

#: Just under `jute.maxbuffer`, 1,048,575.
LARGE_BYTES = 1_040_000
#: 50,000 nodes. With the large node a snapshot has 6 MB, which takes half of `initLimit` at 5 Mbit/s.
FOLDERS, WIDE_FOLDERS, FOLDER_NODES = 40, 10, 1_000
READER_EPHEMERALS = 2_000
SESSION_SECONDS, IDLE_BYSTANDERS = 10, 3
#: Each reader rests this long on average. All of `READS` take about 2.5 s of a processor.
READER_REST_SECONDS = 45

READS: list[list[Request]] = [
    [(jute.GET_ALL_CHILDREN_NUMBER, jute.string_("/tree"))] * 6_000,
    [(jute.GET_CHILDREN, jute.path_watch_("/tree/wide"))] * 100,
    [(jute.MULTI_READ, jute.multi_([(jute.GET_CHILDREN, jute.path_watch_(f"/tree/{n}")) for n in range(FOLDERS)]))] * 25,
    [(jute.GET_EPHEMERALS, jute.string_("/none"))] * 1_000,
]


def filled(bench: Bench) -> Servers:
    """Stopped servers whose data have the tree that the load needs."""
    servers = Servers(bench, "tree")
    servers.launch(*IDS)
    leader = servers.leader(*IDS)
    if not leader:
        raise Failure(f"three servers without a relay do not serve\n{servers.story(time.time())}")
    session = Session(servers, leader)
    session.must([creating(["/large", "/small", "/sessions", "/tree", "/tree/wide"])])
    for folder in range(FOLDERS):
        session.must([creating([f"/tree/{folder}", *(f"/tree/{folder}/{n}" for n in range(FOLDER_NODES))])])
    for folder in range(WIDE_FOLDERS):
        session.must([creating([f"/tree/wide/{folder}-{n}" for n in range(FOLDER_NODES)])])
    session.close()
    servers.ensemble.wait_equal()
    servers.kill(*IDS)
    return servers


class Load:
    """Each client is a thread. They run from `add` to `finish`."""

    def __init__(self, servers: Servers) -> None:
        self.servers = servers
        self.ended = threading.Event()
        #: Servers that are killed on purpose and do not serve again yet.
        self.away: set[int] = set()
        self.sessions: list[Session] = []
        self._bystanders: list[Session] = []
        self._threads: list[threading.Thread] = []
        self._done: collections.Counter[str] = collections.Counter()
        self._lock = threading.Lock()
        # By chance, so that ensembles that share the machine do not work in step.
        self._first_write = time.monotonic() + random.uniform(1, 6)

    def add_large_writers(self, period_seconds: float) -> None:
        """One at each server. All write at the same moment."""
        def write(session: Session) -> None:
            session.rest((self._first_write - time.monotonic()) % period_seconds, self.ended)
            self._send(session, "large writes", [setting("/large", LARGE_BYTES)])
        for id_ in IDS:
            self._add(Session(self.servers, id_), write)

    def add_small_writer(self, id_: int, count: int, rest_seconds: float) -> None:
        """Sends so many writes at once, and rests."""
        def write(session: Session) -> None:
            self._send(session, "small writes", [setting("/small", 100)] * count)
            session.rest(rest_seconds, self.ended)
        self._add(Session(self.servers, id_), write)

    def add_readers(self, leader: int) -> None:
        """One at each server. They rest by chance, so their bursts meet each other and the writes in every way."""
        def read(session: Session) -> None:
            is_first = session.home == leader and not self.count("expensive reads")
            session.rest(random.uniform(1, 8 if is_first else 2 * READER_REST_SECONDS), self.ended)
            for burst in READS:
                write = [setting("/small", 100)] if random.random() < 0.5 else []
                self._send(session, "expensive reads", write + burst, len(burst))
        for id_ in IDS:
            self._add(Session(self.servers, id_), read, READER_EPHEMERALS)

    def add_bystanders(self) -> None:
        """Idle sessions with an ephemeral node at each server, and one that pings often to find the slowest moment."""
        def idle(session: Session) -> None:
            session.rest(SESSION_SECONDS / 3, self.ended)
            session.ping()

        def eager(session: Session) -> None:
            session.rest(0.1, self.ended)
            session.ping()
        for id_ in IDS:
            for step in [eager] + [idle] * IDLE_BYSTANDERS:
                self._bystanders.append(Session(self.servers, id_, SESSION_SECONDS))
                self._add(self._bystanders[-1], step, 1)

    def count(self, work: str) -> int:
        with self._lock:
            return self._done[work]

    def finish(self) -> None:
        self.ended.set()
        for thread in self._threads:
            thread.join()

    @property
    def endings(self) -> list[float]:
        """When sessions were found to have ended."""
        return sorted(moment for session in self.sessions for moment in session.endings)

    def summary(self) -> str:
        parts = [f"{count:,} {work}" for work, count in sorted(self._done.items())]
        if self._bystanders:
            parts.append(f"slowest ping {1000 * max(one.slowest_ping_seconds for one in self._bystanders):,.0f} ms")
        return ", ".join(parts)

    def _send(self, session: Session, work: str, requests: list[Request], count: int | None = None) -> None:
        if not self.ended.is_set() and session.send(requests):
            with self._lock:
                self._done[work] += count or len(requests)

    def _add(self, session: Session, step: Callable[[Session], None], ephemerals: int = 0) -> None:
        self.sessions.append(session)
        self._threads.append(self.servers.bench.thread(self._run, session, step, ephemerals))

    def _run(self, session: Session, step: Callable[[Session], None], ephemerals: int) -> None:
        furnished = 0
        while not self.ended.is_set():
            # Otherwise all clients would gather at the leader, the only server that is never killed.
            if session.server != session.home and session.home not in self.away and session.ping():
                session.close()
            if not session.id and not session.ping():
                continue
            if ephemerals and furnished != session.id:
                furnished = session.id
                session.send([creating([f"/sessions/{session.id:x}-{n}" for n in range(ephemerals)], flags=EPHEMERAL)])
            step(session)
        # A session that no server confirms within its timeout is lost to its client.
        deadline = time.monotonic() + session.timeout_seconds
        while session.id and not session.ping():
            if session.id and time.monotonic() > deadline:
                session.endings.append(time.time())
                return
