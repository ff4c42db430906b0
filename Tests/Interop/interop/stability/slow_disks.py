"""Measures elections, lost locks and failover when the disks of all servers are slow, beside Apache ZooKeeper 3.9.5.

Each ensemble has three servers with tickTime=2000, nine writing clients, and a `conclave lock` job at each server. A
preloaded library delays every sync; a random delay is uniform between 0.5 and 1.5 times the given time. The leader is
killed after 30 s, and the run ends 12 s after the next acknowledged write.

"Elections" is the growth of the highest acceptedEpoch, so it omits attempts that stored no epoch. "Lost locks" counts
the jobs that ended with status 5. "First write" is the time from the kill until a write sent after it is acknowledged;
the clients try to reconnect every 30 ms.
"""

import itertools
import os
import random
import signal
import statistics
import subprocess
import threading
import time
from pathlib import Path
from typing import NamedTuple
from unittest import mock

from .. import harness, jute, releases
from ..harness import Failure
from .bench import Bench
from .servers import IDS, Servers, until
from .session import Session, creating, setting

SYSTEMS = ("conclave", "apache")
LATENCIES = ("constant", "random")
PHASES = ("steady", "killed")
WRITERS_PER_SERVER = 3
#: Conclave must keep every lock with syncs of up to this mean time.
LOCKS_KEPT_UP_TO_SECONDS = 1
#: The default session timeout of `conclave lock`, and one tick. A job that is cut off has ended after this time.
EXPIRY_SECONDS = 12
#: An ensemble that acknowledges no write for this long counts as unavailable.
RECOVERY_SECONDS = 60
LOCK_LOST_STATUS = 5


class Disk(NamedTuple):
    sync_seconds: float
    latency: str

    @property
    def range_seconds(self) -> tuple[float, float]:
        spread = self.sync_seconds / 2 if self.latency == "random" else 0
        return self.sync_seconds - spread, self.sync_seconds + spread


class Write(NamedTuple):
    sent: float
    acknowledged: float


class Result(NamedTuple):
    elections: int
    lost_locks: int
    #: The time from the kill to the first acknowledged write, if there were both.
    failover_seconds: float | None
    #: Whether the ensemble acknowledged a write at the end of the phase.
    is_available: bool
    story: str


Results = dict[tuple[Disk, str, str], Result]


class Trial:
    """One ensemble with its writers and jobs. The killed phase comes last, because the leader is not restarted."""

    def __init__(self, servers: Servers, disk: Disk, name: str) -> None:
        self.servers, self.disk, self.name = servers, disk, name
        self.folder = Path(servers.ensemble[1].folder)
        self.jobs: dict[int, subprocess.Popen[bytes]] = {}
        self.job_numbers = itertools.count()
        self.writes: list[Write] = []
        self.ended, self.failing_over = threading.Event(), threading.Event()

    def start(self) -> None:
        servers = self.servers
        servers.resources.callback(self.ended.set)
        for id_ in IDS:
            servers.prefixes[id_] = ["env", f"LD_PRELOAD={servers.bench.held_disk}", f"SLOW_DISK={self.folder}/slow"]
        servers.launch(*IDS)
        self._leader()
        for number, home in enumerate(IDS * WRITERS_PER_SERVER):
            session, path = Session(servers, home, retry_seconds=0.03), f"/data-{number}"
            # Apache's server sometimes ignores a new connection, so the session may need several attempts.
            if not until(session.ping, RECOVERY_SECONDS):
                raise Failure(f"{self.name}: server {home} opens no session")
            session.must([creating([path])])
            servers.bench.thread(self._write, session, path)

    def measure(self, phase: str, steady_seconds: int) -> Result:
        self._replace_jobs()
        epoch, begin, failover = self.servers.epoch(), time.time(), None
        self._set_syncs(*self.disk.range_seconds)
        slowed = time.monotonic()
        if phase == "steady":
            time.sleep(steady_seconds)
        else:
            # The servers have seen slow syncs before the leader dies, also if the steady phase is left out.
            self._next_write_seconds()
            self.servers.kill(self._leader())
            self.failing_over.set()
            failover = self._next_write_seconds()
            self.failing_over.clear()
            time.sleep(EXPIRY_SECONDS)
        # An election that is under way belongs to this phase, and it has ended once a write is acknowledged.
        is_available = (phase == "steady" or failover is not None) and self._next_write_seconds() is not None
        times = [write.acknowledged - write.sent for write in self.writes if write.sent > slowed]
        if times and statistics.median(times) < self.disk.range_seconds[0]:
            raise Failure(f"{self.name}: writes are faster than a sync, so the preloaded library has no effect")
        statuses = [job.poll() for job in self.jobs.values()]
        if set(statuses) - {None, LOCK_LOST_STATUS}:
            raise Failure(f"{self.name}: a job has ended for another reason than a lost lock: {statuses}")
        return Result(self.servers.epoch() - epoch, statuses.count(LOCK_LOST_STATUS), failover, is_available,
                      self.servers.story(begin, self.servers.first_trouble(begin)))

    def _leader(self) -> int:
        leader = self.servers.leader(*IDS, seconds=RECOVERY_SECONDS)
        if leader is None:
            raise Failure(f"{self.name}: the servers have no leader{self.servers.ensemble.tails()}")
        return leader

    def _set_syncs(self, least_seconds: float, most_seconds: float) -> None:
        draft = self.folder / "slow.new"
        draft.write_text(f"{round(least_seconds * 1e6)} {round(most_seconds * 1e6)}")
        draft.replace(self.folder / "slow")

    def _write(self, session: Session, path: str) -> None:
        while not self.ended.is_set():
            sent = time.monotonic()
            if session.send([setting(path, 100)]):
                self.writes.append(Write(sent, time.monotonic()))
                # Random pauses make the servers' batches end at different writes. They must not add to a failover.
                self.failing_over.wait(random.uniform(0, 0.3))
        session.close()

    def _next_write_seconds(self) -> float | None:
        """Waits until a write that is sent from now on is acknowledged, and returns how long that took."""
        begin, known = time.monotonic(), len(self.writes)

        def waits() -> list[float]:
            return [write.acknowledged - begin for write in self.writes[known:] if write.sent > begin]
        return min(waits()) if until(waits, RECOVERY_SECONDS) else None

    def _replace_jobs(self) -> None:
        """Gives each server a running job. The disks are fast while jobs start."""
        self.jobs = {home: job for home, job in self.jobs.items() if job.poll() is None}
        deadline = time.monotonic() + RECOVERY_SECONDS
        while len(self.jobs) < len(IDS):
            if time.monotonic() > deadline:
                raise Failure(f"{self.name}: jobs have started only at the servers {sorted(self.jobs)}")
            self._set_syncs(0, 0)
            self._start_job()

    def _start_job(self) -> None:
        """A job needs all addresses to fail over, and picks one at random. Only the first job at a server is kept."""
        servers, name, leader = self.servers, f"job-{next(self.job_numbers)}", self._leader()
        hosts, started = ",".join(servers.ensemble[id_].hosts for id_ in IDS), self.folder / name
        with servers.bench.creating(), open(os.path.join(servers.bench.logs, f"{self.name}-jobs.log"), "a") as log:
            job = harness.spawn([harness.conclave_tool(), "lock", f"/{name}", "--server", hosts, "--",
                                 "sh", "-c", ': > "$0"; exec sleep infinity', started],
                                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        servers.resources.callback(harness.end_process, job)
        if until(started.exists, EXPIRY_SECONDS):
            reader = servers.ensemble.session(leader)
            holder = reader.ask(jute.GET_CHILDREN, jute.path_watch_(f"/{name}"))[1][0][0]
            session_id = reader.ask(jute.EXISTS, jute.path_watch_(f"/{name}/{holder}"))[1][0].owner
            reader.close_session()
            # The highest byte of a session's id names the server that opened the session.
            self.jobs.setdefault(session_id >> 56, job)
        if job not in self.jobs.values():
            harness.end_process(job, signal.SIGTERM)


def columns(result: Result | None) -> list[str]:
    if result is None:
        return ["not run"] * 3
    failover = "–" if result.failover_seconds is None else f"{result.failover_seconds:.2f} s"
    return [str(result.elections), f"{result.lost_locks} of {len(IDS)}",
            failover if result.is_available else "unavailable"]


def table(results: Results, disks: list[Disk], systems: list[str], phases: list[str]) -> str:
    titles = ["Sync", "Latency", "Leader"] + [
        f"{system.title()}: {title}" for system in systems for title in ("elections", "lost locks", "first write")]
    rows = [titles, ["---"] * len(titles)]
    for disk, phase in itertools.product(disks, phases):
        rows.append([f"{disk.sync_seconds:g} s", disk.latency, phase,
                     *(text for system in systems for text in columns(results.get((disk, phase, system))))])
    return "".join(f"| {' | '.join(row)} |\n" for row in rows)


def missed_goals(disk: Disk, ours: Result, apache: Result | None) -> list[str]:
    missed = []
    if apache and ours.elections > apache.elections:
        missed.append(f"Conclave had more elections than Apache ({ours.elections} and {apache.elections})")
    if ours.lost_locks and disk.sync_seconds <= LOCKS_KEPT_UP_TO_SECONDS:
        missed.append(f"Conclave lost {ours.lost_locks} of {len(IDS)} locks")
    if not ours.is_available:
        missed.append(f"Conclave acknowledged no write for {RECOVERY_SECONDS} s")
    return missed


def run(bench: Bench) -> None:
    if problem := releases.fetch():
        raise Failure(f"Apache ZooKeeper {releases.NEWER.version} is missing: {problem}")
    disks = sorted(Disk(seconds, latency) for seconds in (0.01, 0.1, 0.5, 1, 2) for latency in LATENCIES)
    systems, phases, seconds = list(SYSTEMS), list(PHASES), 30
    places, starting = threading.Semaphore(7), threading.Semaphore(2)
    results: Results = {}

    def measure(disk: Disk, system: str) -> None:
        name = f"{system}-{disk.sync_seconds:g}s-{disk.latency}"
        with places, Servers(bench, name, is_apache=system == "apache") as servers:
            trial = Trial(servers, disk, name)
            with starting:
                trial.start()
            for phase in phases:
                results[disk, phase, system] = trial.measure(phase, seconds)

    # Java's optimising compiler would take the processors from the other ensembles, and so would simultaneous starts.
    with mock.patch.multiple(harness, apache_release=releases.NEWER, jit_level=1):
        # The slowest disks take longest, so they start first.
        for thread in [bench.thread(measure, disk, system) for disk in reversed(disks) for system in systems]:
            thread.join()
    print(table(results, disks, systems, phases), flush=True)
    for disk, phase in itertools.product(disks, phases):
        ours = results.get((disk, phase, "conclave"))
        if ours and (missed := missed_goals(disk, ours, results.get((disk, phase, "apache")))):
            bench.goals.report(False, f"{disk.sync_seconds:g} s, {disk.latency}, {phase}: {'; '.join(missed)}", ours.story)
