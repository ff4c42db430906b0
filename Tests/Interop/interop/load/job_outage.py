"""Checks that the jobs of a queue survive an outage of the service that they need.

One consumer with eight tasks and the default pauses fails every job for a time. No job may become a dead letter, and 200
jobs must be done soon after the outage. Beside them, another consumer has 20,000 jobs, and its memory must not grow with
them.
"""

import contextlib
import functools

from .. import harness
from ..goals import Goals
from ..traits import Trait, having
from . import generator

#: The seconds of each outage, and the seconds after its end within which 200 jobs must be done. A job waits out its own
#: pause, so the default pauses put its next delivery 5 s and 641 s after its first.
GOALS = {2: 5, 600: 60}
JOBS = (200, 20_000)
#: The megabytes by which a consumer's resident memory may grow during an outage.
GROWTH = 10


def check(outage: int) -> None:
    with harness.Ours() as server, Goals() as goals, contextlib.ExitStack() as stack:
        loads = [stack.enter_context(generator.Load(f"job-outage-{jobs}", [server], "--seconds", str(outage))) for jobs in JOBS]
        for jobs, load in zip(JOBS, loads):
            figure = load.figure()
            seconds, details = figure["value"] / 1000, figure["details"]
            goals.at_most(f"{jobs} jobs failed {details['failures']:.0f} times and were done {seconds:.1f} s after the outage; "
                          "dead letters", details["dead_letters"], 0, "")
            goals.at_most(f"the memory added for {jobs} jobs", details["added_bytes"] / 1e6, GROWTH, "MB")
            if jobs == JOBS[0]:
                goals.at_most(f"the time for {jobs} jobs", seconds, GOALS[outage], "s")


CHECKS: list[object] = []
LONG_CHECKS = having(Trait.SLOW | Trait.ALONE, [
    (f"job-outage-{outage}", f"no job becomes a dead letter if all jobs fail for {outage} s", functools.partial(check, outage))
    for outage in GOALS
])
