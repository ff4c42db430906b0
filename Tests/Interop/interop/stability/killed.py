"""The leader is killed under load, in turns with that of another release build: whether this build fails over as fast."""

import os
import random
import signal
import statistics
from collections.abc import Sequence
from typing import Any

from .. import failover, harness
from .bench import Bench

RESAMPLES = 2_000


def trial(tool: str) -> Any:
    made = failover.Trial("ccc")
    for id_ in made.ensemble.ids:
        made.ensemble[id_].command = lambda configuration: [tool, "server", configuration]
    return made


def difference(ours: Sequence[float], theirs: Sequence[float]) -> tuple[float, float]:
    """The 95% bootstrap interval of the difference of the medians."""
    draw = random.Random(1)
    differences = sorted(statistics.median(draw.choices(ours, k=len(ours)))
                         - statistics.median(draw.choices(theirs, k=len(theirs))) for _ in range(RESAMPLES))
    return differences[RESAMPLES // 40], differences[-RESAMPLES // 40]


def run(bench: Bench, before: str, rounds: int) -> None:
    with trial(harness.conclave_tool()) as ours, trial(os.path.abspath(before)) as theirs:
        for one in (ours, theirs):
            one.load.rest()
        for round_ in range(rounds):
            for one in (ours, theirs) if round_ % 2 else (theirs, ours):
                one.come_back(one.interrupt(failover.by_signal(signal.SIGKILL)))
        for one in (ours, theirs):
            one.judge()
    low, high = difference(ours.times, theirs.times)
    bench.goals.report(low <= 0, f"{rounds} kills each: median {1000 * statistics.median(ours.times):.1f} ms, before "
                 f"{1000 * statistics.median(theirs.times):.1f} ms; difference {1000 * low:+.1f} to {1000 * high:+.1f} ms (95%)")
