"""How soon the next holder has a lock whose holder is killed or stopped, with sessions of 10 s.

For the expiry, the leaders of separate elections are stopped at moments that are spread evenly over a tick of 3 s. They
use a standalone server, then an ensemble's leader, then a follower.
"""

import concurrent.futures
import contextlib
import select
import signal
import statistics
import subprocess
import time
from collections.abc import Iterator

from .. import ensemble, harness
from ..goals import Goals
from ..traits import Trait, having

ROUNDS = 20
GOAL_SECONDS, SESSION_SECONDS = 0.2, 10
EXPIRY_GOAL_SECONDS, TICK_SECONDS = SESSION_SECONDS + 0.3, 3
#: The last ping may have been sent a third of the timeout before the signal.
EARLIEST_SECONDS = SESSION_SECONDS * 2 / 3
Process = subprocess.Popen[bytes]


@contextlib.contextmanager
def running(*words: str) -> Iterator[Process]:
    with subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, start_new_session=True) as process:
        try:
            yield process
        finally:
            process.kill()


def held(process: Process) -> float:
    """The moment at which the process says that it has the lock."""
    assert process.stdout
    if not select.select([process.stdout], [], [], 30)[0] or process.stdout.readline() != b"held\n":
        raise harness.Failure(f"has not got the lock: {process.args!r}")
    return time.monotonic()


def lock(port: int, path: str, command: str = "lock") -> contextlib.AbstractContextManager[Process]:
    return running(harness.conclave_tool(), command, path, "--server", f"127.0.0.1:{port}", "--quiet", "--",
                   "sh", "-c", "echo held; exec sleep 60")


def until_waiting(port: int, path: str) -> None:
    harness.wait_until(lambda: f"{path}/" in (harness.word(port, "wchp") or ""), f"somebody waits at {path}")


def tool(port: int, path: str, kind: signal.Signals) -> float:
    """From the signal to the tool until the job of the next holder runs."""
    with lock(port, path) as holder:
        held(holder)
        with lock(port, path) as waiter:
            until_waiting(port, path)
            start = time.monotonic()
            holder.send_signal(kind)
            seconds = held(waiter) - start
            waiter.terminate()
            waiter.wait()
            return seconds


def service(port: int, path: str, folder: str) -> float:
    """From the start of a killed service's successor until that has the lock."""
    words = (harness.program("lock-holder"), f"127.0.0.1:{port}", path, folder + path)
    with running(*words) as first:
        held(first)
    start = time.monotonic()
    with running(*words) as second:
        return held(second) - start


def silent_leaders(port: int, root: str, count: int) -> list[float]:
    """For each of `count` elections, the time from SIGSTOP of the leader until the job of its successor runs."""
    with contextlib.ExitStack() as stack:
        pairs = []
        for number in range(count):
            path = f"{root}/{number}"
            leader = stack.enter_context(lock(port, path, "elect"))
            held(leader)
            pairs.append((leader, stack.enter_context(lock(port, path, "elect"))))
            until_waiting(port, path)
        first = time.monotonic() + 0.5

        def takeover(number: int) -> float:
            leader, successor = pairs[number]
            time.sleep(max(0.0, first + number * TICK_SECONDS / count - time.monotonic()))
            leader.send_signal(signal.SIGSTOP)
            start = time.monotonic()
            return held(successor) - start

        with concurrent.futures.ThreadPoolExecutor(count) as pool:
            return list(pool.map(takeover, range(count)))


def check_expiry() -> None:
    settings = {"tickTime": str(TICK_SECONDS * 1000), "maxClientCnxns": "0"}
    times = {}
    with harness.Conclave(settings=settings) as server:
        times["silent leader, standalone"] = silent_leaders(server.port, "/alone", ROUNDS)
    with ensemble.Ensemble("ccc", settings=settings) as servers:
        leader = servers.start()
        follower = next(id_ for id_ in servers.ids if id_ != leader)
        times["silent leader, at the leader"] = silent_leaders(servers[leader].port, "/leader", ROUNDS)
        times["silent leader, at a follower"] = silent_leaders(servers[follower].port, "/follower", ROUNDS)
    with Goals() as goals:
        for name, seconds in times.items():
            goals.at_least(f"{name}, earliest", min(seconds), EARLIEST_SECONDS, "s")
            goals.at_most(f"{name}, latest", max(seconds), EXPIRY_GOAL_SECONDS, "s")


def check_signals() -> None:
    with harness.Conclave() as server, Goals() as goals:
        killed = [tool(server.port, f"/kill{n}", signal.SIGKILL) for n in range(ROUNDS)]
        restarted = [service(server.port, f"/restart{n}", server.folder) for n in range(ROUNDS)]
        for name, times in (("SIGKILL of the tool", killed), ("restart of a killed service", restarted)):
            goals.at_most(f"{name}, median", 1000 * statistics.median(times), 1000 * GOAL_SECONDS, "ms")
        goals.at_least("SIGSTOP of the tool", tool(server.port, "/stop", signal.SIGSTOP), EARLIEST_SECONDS, "s")


CHECKS = []
LONG_CHECKS = having(Trait.SLOW | Trait.ALONE, [
    ("dead-holder-signals", "the lock of a killed holder is free at once, and that of a stopped holder is not", check_signals),
    ("dead-holder-expiry", "a silent leader is replaced within the session timeout and 0.3 s", check_expiry),
])
