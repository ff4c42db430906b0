"""Runs all recipes with timeouts, cancellations, expiring sessions and failovers, and checks that nothing accumulates.

The live heaps of the client and of each server are compared after N and after 10 N calls. They must grow by less than
1 byte for each further call. No watch may be left at the end, and no node except the recipes' lasting state.

To find the recipe that grows, name it in INTEROP_RECIPES, which also leaves out the faults. INTEROP_CALLS replaces N.
The checks need glibc and a C compiler.

Four clients make 64 calls at a time, and also run subscriptions, consumers and schedulers. One call in eight has a
timeout of 0.05 to 13 ms, another is cancelled after such a time, and a session is closed after every 1,000 calls. In
each of ten rounds, the script stops the leader or the client. At least half of each recipe's calls must succeed. The
soak deletes only what an application has to delete too, such as finished latches and the items left in queues.

A sample is the lowest live heap (mallinfo2) during 5 s without calls. Buffers that keep their largest size count as
growth, so a small N can miss the goal without a leak. A leak in each call gives the same figure at every N.

In `soak-sessions`, one client ends 10 N sessions without faults, and must grow by less than 16 bytes for each. Two of
its samples can differ by 200 KB without a leak, which is more than the goal allows. It therefore takes a sample after
every round, and its growth is the median slope between any two samples (the Theil-Sen estimator).
"""

import contextlib
import itertools
import json
import os
import signal
import statistics
import time
from typing import Any
from unittest import mock

from .. import ensemble, harness
from ..goals import Goals
from ..traits import Trait, having
from . import generator, heap

ROUNDS, SETTLE_SECONDS = 10, 5
#: A buffer that keeps the size of its busiest moment counts as growth. At 40,000 calls a server can miss the goal.
CALLS = 80_000
#: libdispatch caches up to 80 KiB for each thread. With fewer sessions, changes in these caches decide the result.
SESSIONS = 1_000
#: Even an idle server's heap grows with each of its first failovers, and it has levelled off after this many.
#: These failovers happen in a warm-up round, whose calls are not counted.
FIRST_FAILOVERS = 16
BYTES_PER_CALL = 1
#: The smallest block of the allocator has twice this size, so one block that each session leaves misses the goal.
BYTES_PER_SESSION = 16
#: The first round must already have snapshots, purges and sweeps, or their buffers would count as growth.
SETTINGS = {"snapCount": "20000", "znode.container.checkIntervalMs": "500", "znode.container.maxPerMinute": "100000000"}


class Soak:
    """Three servers and the client. No process is ever restarted, because a restart would hide what it has leaked."""

    def __init__(self, stack: contextlib.ExitStack, recipes: list[str], clients: int):
        # Later checks must not inherit the preloaded library.
        stack.enter_context(mock.patch.dict(os.environ))
        heap.preload(harness.temporary_folder())
        self.ensemble = stack.enter_context(ensemble.Ensemble("ccc", settings=SETTINGS))
        self.ensemble.start()
        self.servers = list(self.ensemble.servers.values())
        options = [word for name in recipes for word in ("--recipe", name)]
        self.client = stack.enter_context(generator.Load("soak", self.servers, "--clients", str(clients), *options))
        # The answer shows that the client is ready for the first fault.
        self.ask("level")

    def ask(self, command: str) -> Any:
        self.client.send(command)
        return json.loads(self.client.line())

    def leader(self) -> int:
        """Waits until all servers serve, and returns the id of their leader."""
        return int(harness.wait_until(self.ensemble.wait_serving, "a server leads"))

    def fail_over(self) -> None:
        """Stops the leader until another server leads."""
        old = self.leader()
        self.ensemble.pause(old)
        self.ensemble.wait_leader(*(other for other in self.ensemble.ids if other != old))
        self.ensemble.resume(old)
        harness.wait_until(lambda: self.ensemble.role(old) == "follower", "the old leader follows", 60)

    def expire_sessions(self) -> None:
        """Stops the client until the servers have expired its sessions."""
        leader = self.ensemble[self.leader()]
        self.client.process.send_signal(signal.SIGSTOP)
        harness.wait_until(lambda: generator.metric(leader, "global_sessions") == 0, "the sessions expire", 60, 0.1)
        self.client.process.send_signal(signal.SIGCONT)

    def run(self, command: str, failovers: int, expiries: int) -> Any:
        """Injects the faults while the client performs the command."""
        self.client.send(command)
        for fault in [self.fail_over] * failovers + [self.expire_sessions] * expiries:
            time.sleep(1)
            fault()
        return json.loads(self.client.line())

    def sample(self, leader: int, seconds: float) -> list[int]:
        """The heaps of the client and the servers, with the given leader and the same recent transactions each time."""
        for _ in range(10):
            if self.leader() == leader:
                break
            self.fail_over()
        else:
            print(f"Server {leader} has not become the leader again, so the servers' roles differ between the samples.")
        self.ask("level")
        return heap.lowest([self.client.process.pid, *(server.pid for server in self.servers)], seconds)

    def leftovers(self) -> list[str]:
        """Ends the recipes, and describes the nodes and watches that stay although the sessions are still open."""
        self.ask("stop")
        deadline = time.monotonic() + 10
        while True:
            found = [f"{name} has left {len(paths)} nodes: {' '.join(paths[:12])}"
                     for name, paths in sorted(self.ask("leftovers")["leftovers"].items())]
            found += [f"server {id_} has {count} watches: {' '.join(harness.word(server.port, 'wchp').split()[:12])}"
                      for id_, server in self.ensemble.servers.items() if (count := generator.metric(server, "watch_count"))]
            if not found or time.monotonic() > deadline:
                return found
            time.sleep(0.5)


def slope(points: dict[int, int]) -> float:
    """The median of the slopes between all pairs of points."""
    return statistics.median((points[b] - points[a]) / (b - a) for a, b in itertools.combinations(points, 2))


def check(unit: str, usual: int, goal: int) -> None:
    count, recipes = int(os.environ.get("INTEROP_CALLS", usual)), os.environ.get("INTEROP_RECIPES", "").split()
    command, has_faults = f"{unit}s {count}", unit == "call" and not recipes
    with contextlib.ExitStack() as stack:
        soak = Soak(stack, recipes, clients=4 if unit == "call" else 1)
        start = time.monotonic()
        if has_faults:
            soak.run(command, failovers=FIRST_FAILOVERS, expiries=1)
        # A failover frees buffers that the following calls grow again, by up to a megabyte. So both samples follow a
        # whole round whose only fault is an expiry.
        answer = soak.run(command, failovers=0, expiries=has_faults)
        leader = soak.leader()
        samples = {count: soak.sample(leader, SETTLE_SECONDS)}
        for number in range(2, ROUNDS + 1):
            expires = number % 3 == 1
            answer = soak.run(command, failovers=has_faults and not expires, expiries=has_faults and expires)
            print(f"  {number * count:,} {unit}s after {time.monotonic() - start:.0f} s", flush=True)
            if unit == "session" or number == ROUNDS:
                samples[number * count] = soak.sample(leader, SETTLE_SECONDS)
        leftovers = soak.leftovers()
    with Goals() as goals:
        for name, counts in sorted(answer["outcomes"].items()):
            # If most calls have failed, the run says little about the recipe.
            goals.report(2 * counts.get("ok", 0) >= sum(counts.values()), f"{name}: {counts}")
        # So few operations cannot outweigh the noise in the servers' heaps, so the sessions judge only the client.
        names = ("client", "server 1", "server 2", "server 3") if unit == "call" else ("client",)
        for name, sizes in zip(names, zip(*samples.values())):
            growth = slope(dict(zip(samples, sizes)))
            listed = " ".join(f"{size:,}" for size in sizes)
            goals.report(growth < goal, f"live heap of {name}: {listed} bytes, {growth:.2f} more for each {unit}")
        goals.report(not leftovers, "; ".join(leftovers) or "no node or watch is left")


CHECKS = []
LONG_CHECKS = having(Trait.SLOW | Trait.ALONE, [
    ("soak-calls", "800,000 calls of all recipes under faults leave nothing behind",
     lambda: check("call", CALLS, BYTES_PER_CALL)),
    ("soak-sessions", "10,000 ended sessions leave nothing in the client", lambda: check("session", SESSIONS, BYTES_PER_SESSION)),
])
