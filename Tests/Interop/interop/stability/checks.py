"""The checks of stability. `--long` makes them about ten times as long.

links      Clients write 1 MB at once and send expensive reads over distant or slow links, while followers are killed
           in turn. No election may occur, no session may end, and each follower must be back within 60 s. A long run
           needs about 3 GB of disk.
phases     The leader fails at a chosen point of the protocol. Another server must log `leading` within 1 s and seven
           round trips.
cpu-limit  With cgroup v2, the runner's own cgroup must delegate the cpu controller.
failover   The leaders of two builds are killed in turns, and the time until the next acknowledged write is compared.
           This build fails if the whole 95% interval shows its median to be more than a tenth longer.
"""

import os
from collections.abc import Callable

from .. import harness
from ..goals import Goals
from ..traits import Trait, having
from . import clients, cpu_limit, killed, links, phases, slow_disks
from .bench import Bench
from .servers import Link


def on_bench(run: Callable[[Bench], None]) -> Callable[[], None]:
    def check() -> None:
        if harness.proving:
            raise harness.Skipped("the check reads the events in Conclave's log")
        with Goals() as goals:
            bench = Bench(goals)
            try:
                run(bench)
            finally:
                bench.end()

    return check


def amount(usual: int, long: int) -> int:
    return long if harness.thorough else usual


CHECKS = []
LONG_CHECKS = having(Trait.SLOW | Trait.ALONE, [
    ("stability-phases", "a leader that fails in any phase of the protocol is replaced in time",
     on_bench(lambda bench: phases.run(bench, list(phases.PHASES), [Link(0), Link(300)], amount(2, 30), 4))),
    ("stability-links", "heavy load over distant and slow links causes no election and ends no session",
     on_bench(lambda bench: links.run(bench, links.LINKS, amount(60, 600)))),
    ("stability-clients", "thirty processes of the tool keep their connections on a saturated machine",
     on_bench(lambda bench: clients.run(bench, amount(60, 600), 30, 2 * (os.cpu_count() or 1)))),
    ("stability-cpu-limit", "servers that are limited to 200 millicores do not hold two elections within 30 s",
     on_bench(lambda bench: cpu_limit.run(bench, amount(60, 180), 200))),
    ("before-failover", "this build fails over as fast as the one in INTEROP_BEFORE", on_bench(killed.run)),
    ("calibration-failover", "that comparison notices a planted slowdown, and passes twenty times between equal builds",
     on_bench(killed.calibrate)),
    ("slow-disks", "slow disks on all servers cost no lock, and no more elections than Apache has", on_bench(slow_disks.run)),
])
