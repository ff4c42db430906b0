"""How soon the next replica of the manual's first service leads. Three replicas use three servers on loopback."""

import os
import select
import statistics
import subprocess
import time

from .. import ensemble, harness, jute
from ..goals import Goals
from ..traits import Trait, having

GOAL_MILLISECONDS, REPLICAS = 100, 3
#: This is the session timeout and 0.3 s.
CRASH_GOAL_MILLISECONDS = 10_300
OUTAGE_GOAL_MILLISECONDS = 2_000


class Replicas:
    """The processes of the service. All write to one pipe, so their lines have one order."""

    def __init__(self, hosts: str) -> None:
        self.hosts = hosts
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        self.read_end, self.write_end = os.pipe()

    def fill_up(self) -> None:
        while len(self.processes) < REPLICAS:
            process = harness.spawn([harness.program("first-service"), self.hosts], stdout=self.write_end)
            self.processes[process.pid] = process

    def expect(self, word: str) -> int:
        """Reads the next line, which must begin with the word, and returns the process that wrote it."""
        line = b""
        while not line.endswith(b"\n"):
            if not select.select([self.read_end], [], [], 30)[0]:
                raise harness.Failure(f"no replica has printed {word!r} within 30 s")
            line += os.read(self.read_end, 1)
        found, process = line.decode().split()
        if found != word:
            raise harness.Failure(f"two leaders overlap: expected {word!r}, but process {process} has printed {found!r}")
        return int(process)

    def stop(self, leader: int) -> tuple[int, float]:
        """Returns the next leader, and the milliseconds from the signal until its work has begun."""
        process, start = self.processes.pop(leader), time.monotonic()
        process.terminate()
        self.expect("ended")
        successor = self.expect("began")
        milliseconds = 1000 * (time.monotonic() - start)
        if process.wait(30) != 0:
            raise harness.Failure(f"a replica has ended with status {process.returncode}")
        return successor, milliseconds

    def kill(self, leader: int) -> tuple[int, float]:
        """Works like `stop`, but gives the leader no chance to resign."""
        process, start = self.processes.pop(leader), time.monotonic()
        process.kill()
        process.wait(30)
        return self.expect("began"), 1000 * (time.monotonic() - start)

    def outlast(self, servers: ensemble.Ensemble, seconds: int) -> tuple[int, float]:
        """Returns the leader after an outage, and the milliseconds from the servers' return until its work has begun."""
        servers.kill(*servers.ids)
        time.sleep(seconds)
        self.expect("ended")
        servers.start()
        start = time.monotonic()
        return self.expect("began"), 1000 * (time.monotonic() - start)


def await_candidates(observer: ensemble.Connection) -> None:
    harness.wait_until(
        lambda: len(observer.ask(jute.GET_CHILDREN, jute.path_watch_("/singletons/billing"))[1][0]) == REPLICAS,
        "all replicas are candidates")


def measure(rounds: int, goal: int, kills: bool = False, outage: int = 0) -> None:
    with ensemble.Ensemble("ccc") as servers:
        observer = servers.session(servers.start())
        replicas = Replicas(",".join(f"127.0.0.1:{port}" for port in servers.ports()))
        replicas.fill_up()
        leader, times = replicas.expect("began"), []
        for _ in range(rounds):
            replicas.fill_up()
            await_candidates(observer)
            if outage:
                leader, milliseconds = replicas.outlast(servers, outage)
                observer = servers.session(servers.wait_serving(*servers.ids))
            else:
                leader, milliseconds = replicas.kill(leader) if kills else replicas.stop(leader)
            times.append(milliseconds)
    with Goals() as goals:
        goals.at_most(f"{rounds} rounds, median {statistics.median(times):.1f} ms, longest", max(times), goal, "ms")


CHECKS = []
LONG_CHECKS = having(Trait.SLOW | Trait.ALONE, [
    ("stopped-leader-term", "the next replica leads within 100 ms of SIGTERM, and no two overlap",
     lambda: measure(100, GOAL_MILLISECONDS)),
    ("stopped-leader-kill", "after SIGKILL, the next replica leads when the session has expired",
     lambda: measure(7 if harness.thorough else 2, CRASH_GOAL_MILLISECONDS, kills=True)),
    ("stopped-leader-outage-20", "a replica leads within 2 s after all servers were down for 20 s",
     lambda: measure(2, OUTAGE_GOAL_MILLISECONDS, outage=20)),
    ("stopped-leader-outage-60", "a replica leads within 2 s after all servers were down for 60 s",
     lambda: measure(1, OUTAGE_GOAL_MILLISECONDS, outage=60)),
])
