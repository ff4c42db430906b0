"""The leader is killed under load, in turns with that of another release build: whether this build fails over as fast."""

import os
import random
import signal
import statistics
from collections.abc import Sequence
from typing import Any

from .. import failover, harness
from ..load import slow_syncs
from .bench import Bench

KILLS = 200
RESAMPLES = 2_000
#: The share by which this build may be slower. Without it, every fortieth comparison of equal builds would fail.
TOLERANCE = 0.1
#: The planted slowdown: every sync of one side takes this many milliseconds longer.
PLANTED_DELAY = 2
REPETITIONS = 20


def trial(tool: str, sync_delay: float = 0) -> Any:
    made = failover.Trial("ccc")
    servers = [made.ensemble[id_] for id_ in made.ensemble.ids]
    for server in servers:
        server.command = lambda configuration: [tool, "server", configuration]
    if sync_delay:
        slow_syncs.delay(servers, sync_delay)
    return made


def difference(ours: Sequence[float], theirs: Sequence[float]) -> tuple[float, float]:
    """The 95% bootstrap interval of the difference of the medians."""
    draw = random.Random(1)
    differences = sorted(statistics.median(draw.choices(ours, k=len(ours)))
                         - statistics.median(draw.choices(theirs, k=len(theirs))) for _ in range(RESAMPLES))
    return differences[RESAMPLES // 40], differences[-RESAMPLES // 40]


def compare(other: str, sync_delay: float = 0) -> tuple[bool, str]:
    """Returns whether this build keeps up with the tool `other`, and the figures."""
    with trial(harness.conclave_tool(), sync_delay) as ours, trial(os.path.abspath(other)) as theirs:
        for one in (ours, theirs):
            one.load.rest()
        for round_ in range(KILLS):
            for one in (ours, theirs) if round_ % 2 else (theirs, ours):
                one.come_back(one.interrupt(failover.by_signal(signal.SIGKILL)))
        for one in (ours, theirs):
            one.judge()
    low, high = difference(ours.times, theirs.times)
    median = statistics.median(theirs.times)
    figures = (f"{KILLS} kills each: median {1000 * statistics.median(ours.times):.1f} ms against {1000 * median:.1f} ms; "
               f"difference {1000 * low:+.1f} to {1000 * high:+.1f} ms (95%)")
    return low <= TOLERANCE * median, figures


def run(bench: Bench) -> None:
    bench.goals.report(*compare(harness.program_before("conclave")))


def calibrate(bench: Bench) -> None:
    """Tests the comparison itself, with this build on both sides."""
    keeps_up, figures = compare(harness.conclave_tool(), PLANTED_DELAY)
    bench.goals.report(not keeps_up, f"with slower syncs, {figures}", "The comparison has not noticed the slowdown.")
    for _ in range(REPETITIONS):
        bench.goals.report(*compare(harness.conclave_tool()))
