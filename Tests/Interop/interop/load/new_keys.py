"""Takes locks on new keys at full speed, and checks that the tree stops growing after the second minute.

The run has five periods, each as long as the server's default interval between two checks for empty containers.
"""

import time

from .. import harness
from ..goals import Goals
from ..traits import Trait
from . import generator

PERIOD_SECONDS, PERIODS, EARLY_PERIODS = 60, 5, 2
#: The peaks follow the rate of the locks, which varies. A tree that is never swept would grow by 150%.
TOLERANCE = 0.2
#: Apache's default limit of deleted containers for each check. A slower load would prove nothing.
APACHE_LIMIT = 10_000


def peak(server: generator.Server, end: float) -> int:
    """The largest node count until the moment `end`."""
    largest = generator.metric(server, "znode_count")
    while time.monotonic() < end:
        time.sleep(0.1)
        largest = max(largest, generator.metric(server, "znode_count"))
    return largest


def check() -> None:
    with (harness.Ours() as server,
          generator.Load("new-keys-32", [server], "--seconds", str(PERIODS * PERIOD_SECONDS)) as running):
        start = time.monotonic()
        peaks = [peak(server, start + (number + 1) * PERIOD_SECONDS) for number in range(PERIODS)]
        rate = running.figure()["value"]
    harness.expect(rate * PERIOD_SECONDS > APACHE_LIMIT, f"the machine took only {rate:.0f} locks a second")
    # A second's worth of locks keeps the limit above the noise if the server never lets many nodes pile up.
    limit = round(max(peaks[:EARLY_PERIODS]) * (1 + TOLERANCE) + rate)
    with Goals() as goals:
        goals.at_most(f"{rate:,.0f} locks a second, peaks {peaks}, latest", max(peaks[EARLY_PERIODS:]), limit, "nodes")


CHECKS = []
LONG_CHECKS = [("new-keys", "the tree stops growing while locks are taken on new keys", check, Trait.SLOW | Trait.ALONE)]
