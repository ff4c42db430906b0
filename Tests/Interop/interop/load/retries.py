"""Checks the retries of failed jobs with real workers: after a worker's death, and beside those of the last release."""

import concurrent.futures
import itertools
import json
import subprocess
import time
from pathlib import Path
from typing import Any

from .. import harness
from ..goals import Goals
from ..harness import expect, expect_equal, wait_until
from ..traits import Trait, having
from .generator import Server

#: The options with which `queue put` makes each form of queue.
FORMS = {"fifo": [], "priority": ["--priority", "1"], "delay": ["--delay", "1ms"]}

#: Logs a delivery, and notices another one of the same item. An item's text ends in the number of times that it fails.
JOB = """
mkdir "$0/$CONCLAVE_ITEM" || touch "$0/overlap"
sleep 0.02
echo "$CONCLAVE_ITEM $CONCLAVE_DELIVERY $CONCLAVE_FENCING_TOKEN $(date +%s%3N) $1" >>"$0/log"
rmdir "$0/$CONCLAVE_ITEM"
test "$CONCLAVE_DELIVERY" -gt "${CONCLAVE_ITEM##*-}"
"""


def queue(server: Server, *words: str) -> list[str]:
    command = [harness.conclave_tool(), "queue", "--server", server.hosts, *words]
    return subprocess.run(command, check=True, capture_output=True, text=True, timeout=60).stdout.splitlines()


def worker(program: str, server: Server, path: str, *words: str) -> Any:
    return harness.spawn([program, "queue", "consume", path, "--server", server.hosts, *words], stdin=subprocess.DEVNULL,
                         stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)


def lateness(server: Server, form: str, phase: float) -> int:
    """Kills a worker that has paused a job and is first in the line. Returns how many milliseconds late the retry begins."""
    path, tool = f"/{form}-{phase}", harness.conclave_tool()
    queue(server, "put", path, "job", *FORMS[form])
    dying = worker(tool, server, path, "--", "false")

    def second_pause() -> list[int]:
        entries = map(json.loads, queue(server, "list", path, "--json"))
        return [entry["retryAt"] for entry in entries if entry["state"] == "paused" and entry["deliveries"] == 2]

    due: int = wait_until(second_pause, "the job's second pause", pause=0.2)[0]
    # The survivor polls once a second from its start, so its start decides where the due time lies between two polls.
    time.sleep(max(0, due / 1000 - 3 + phase - time.time()))
    survivor = worker(tool, server, path, "--count", "1", "--", "date", "+%s%3N")
    harness.end_process(dying)
    return int(survivor.communicate(timeout=60)[0]) - due


def check_dead_worker() -> None:
    with harness.Ours() as server, Goals() as goals, concurrent.futures.ThreadPoolExecutor(5) as pool:
        for form in FORMS:
            runs = [pool.submit(lateness, server, form, step / 5) for step in range(5)]
            delays = [run.result() for run in runs]
            goals.at_least(f"{form}: the earliest retry after its due time", min(delays), 0, "ms")
            goals.at_most(f"{form}: the latest retry after its due time", max(delays), 1000, "ms")


def share(server: Server, form: str, programs: dict[str, str]) -> None:
    path, folder = f"/{form}", Path(harness.temporary_folder())

    def start(release: str, *options: str) -> Any:
        return worker(programs[release], server, path, "--form", form, *options, "--", "sh", "-c", JOB, str(folder), release)

    # The last release stores pauses and exits, before the workers of both releases get the other jobs.
    first, others = [*(f"early{number}-1" for number in range(5)), "last-0"], [f"{number}-{number % 3}" for number in range(150)]
    queue(server, "put", path, *first, *FORMS[form])
    expect_equal(start("before", "--count", "1").wait(60), 0, "the status of the first worker")
    workers = [start(release) for release in ("present", "before") * 2]
    queue(server, "put", path, *others, *FORMS[form])
    wait_until(lambda: queue(server, "size", path) == ["0"], "all jobs are done", seconds=180, pause=0.2)
    for process in workers:
        harness.end_process(process)
    expect(not (folder / "overlap").exists(), "a job ran twice at once")
    log = [line.split() for line in (folder / "log").read_text().splitlines()]
    changes = set()
    for item in first + others:
        own = [line for line in log if line[0] == item]
        expect_equal([int(line[1]) for line in own], list(range(1, int(item[-1]) + 2)), f"the deliveries of {item}")
        for pause, (earlier, later) in zip((1000, 4000), itertools.pairwise(own)):
            expect(int(later[2]) > int(earlier[2]), f"the token has not risen: {own}")
            expect(int(later[3]) - int(earlier[3]) >= pause, f"a pause has ended early: {own}")
            changes.add((earlier[4], later[4]))
    expect({("before", "present"), ("present", "before")} <= changes, f"retries have passed only between {changes}")


def check_shared() -> None:
    programs = {"before": harness.program_before("conclave"), "present": harness.conclave_tool()}
    with harness.Ours() as server:
        for form in FORMS:
            share(server, form, programs)


CHECKS: list[object] = []
LONG_CHECKS = having(Trait.SLOW | Trait.ALONE, [
    ("job-retry", "a retry begins within a second of its due time, although its worker was killed", check_dead_worker),
    ("before-queue", "workers of this build and of the one in INTEROP_BEFORE share failing jobs", check_shared),
])
