"""Kills the leader again and again while 16 sessions pass a lock around, and add to a counter with plain reads and writes.

Each sync takes 2 ms longer, so that a release is announced and not yet committed for much of the time. The sessions
live through all kills of one run of `recipe-load`, which fails if one of them loses its lock.
"""

import collections
import random
import time

from .. import harness
from ..ensemble import Ensemble
from ..goals import Goals
from ..traits import Trait
from . import generator, slow_syncs

KILLS = 100
#: The length of one run, and of its end, in which all servers stay up so that the load can read its result.
RUN_SECONDS, QUIET_SECONDS = 20, 3


def run_with_kills(ensemble: Ensemble, limit: int) -> tuple[int, dict[str, float]]:
    """Returns the number of kills and the details of the load's figure."""
    kills = 0
    with generator.Load("locked-additions-16", list(ensemble.servers.values()), "--seconds", str(RUN_SECONDS)) as load:
        load.line()
        end = time.monotonic() + RUN_SECONDS - QUIET_SECONDS
        while kills < limit:
            leader = ensemble.wait_leader()
            time.sleep(random.uniform(0.1, 0.2))
            if time.monotonic() > end:
                break
            ensemble.kill(leader)
            kills += 1
            ensemble.start(leader)
        details = load.figure()["details"]
        load.process.wait()
        return kills, details


def check() -> None:
    totals: collections.defaultdict[str, float] = collections.defaultdict(float)
    with Ensemble("ccc") as ensemble, Goals() as goals:
        slow_syncs.delay(ensemble.servers.values(), 2)
        ensemble.start()
        kills = 0
        while kills < KILLS:
            count, details = run_with_kills(ensemble, KILLS - kills)
            harness.expect(count > 0 and details["completed"] > 0, "a run made no progress")
            kills += count
            for name in ("completed", "overlaps", "falling_tokens", "stale_reads"):
                totals[name] += details[name]
            totals["lost"] += max(0, details["completed"] - details["counter"])
        title = f"{totals['completed']:,.0f} completed additions and {kills} kills"
        for name in ("lost", "stale_reads", "overlaps", "falling_tokens"):
            goals.at_most(f"{title}: {name.replace('_', ' ')}", totals[name], 0, "times")


CHECKS = []
LONG_CHECKS = [("hand-over", f"no addition under a contended lock is lost while the leader is killed {KILLS} times", check,
                Trait.SLOW | Trait.ALONE)]
