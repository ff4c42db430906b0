"""Checks that the recipes keep their throughput under overload, and recover after the server has paused.

Each recipe gets a fresh server and several loads on 32 sessions. A closed loop measures its capacity. Requests with a
timeout of 200 ms then arrive at twice that rate, and the successes must reach the recipe's floor. For that load, the
clients of locks and semaphores set `maximumWaitersPerPath`; their share without it is only reported. Finally the requests
arrive at half the capacity, without that option, while the server pauses for 4 s. At least 95% must succeed from 2 s
after the pause.

Read locks and queues saturate the client's processors, so their share depends on the machine. A queue keeps the least
where its capacity is highest. Even two runs of one program differ too much for a comparison of their rates, so
`before-overload` compares the requests and bytes that a success costs with those of the last release.

A success counts if it ends within the measured time, and its latency counts from its scheduled time. The timeout runs
from the call's beginning, which may be late, so a latency can exceed 200 ms. The recovery lasts until the first second
that meets the goal.
"""

import functools
import os
import signal
import statistics
import time

from .. import harness
from ..goals import Goals
from ..traits import Trait, having
from . import generator

#: The share of its capacity that each recipe must keep under overload. Each is about 80% of the lowest measured share.
FLOORS = {"lock": 0.65, "read-lock": 0.3, "semaphore": 0.65, "queue": 0.45}
#: The options of the overload. The limit for waiting calls does not apply to queues.
BOUND = {recipe: [] if recipe == "queue" else ["--waiters", "2"] for recipe in FLOORS}
#: The length of the closed loop. The overload lasts twice as long.
SECONDS = 4
RECOVERY_GOAL = 0.95
#: The most that a success may cost, relative to the last release, and the number of turns that each release takes.
COMPARISON_LIMIT, ROUNDS = 1.25, 3
BEFORE_SECONDS, PAUSE_SECONDS, GRACE_SECONDS, JUDGED_SECONDS = 3, 4, 2, 4
#: The entries for each second in the timeline of `recipe-load`.
SLICES = 10


def with_pause(recipe: str, servers: list[generator.Server], rate: int) -> tuple[list[float], list[float]]:
    """The shares of successes among the requests that were due before the pause and after it, slice by slice."""
    seconds = BEFORE_SECONDS + PAUSE_SECONDS + GRACE_SECONDS + JUDGED_SECONDS
    with generator.Load(f"arrivals-{recipe}", servers, "--rate", str(rate), "--seconds", str(seconds)) as running:
        running.line()
        start = time.monotonic()
        for kind, moment in ((signal.SIGSTOP, BEFORE_SECONDS), (signal.SIGCONT, BEFORE_SECONDS + PAUSE_SECONDS)):
            time.sleep(max(0, start + moment - time.monotonic()))
            for server in servers:
                os.kill(server.pid, kind)
        timeline = running.figure()["timeline"]
    # The first second warms up, and the requests of the last half second before the pause may run into the pause.
    return (timeline[SLICES:BEFORE_SECONDS * SLICES - SLICES // 2],
            timeline[(BEFORE_SECONDS + PAUSE_SECONDS) * SLICES:seconds * SLICES])


def recovery(after: list[float]) -> str:
    """The time from the end of the pause to the start of the first whole second that meets the goal."""
    for first in range(len(after) - SLICES + 1):
        if min(after[first], statistics.mean(after[first:first + SLICES])) >= RECOVERY_GOAL:
            return f"{first / SLICES:.1f} s"
    return "never"


def milliseconds(figure: generator.Figure, name: str) -> str:
    return f"{figure['details'][name] / 1000:.0f} ms" if name in figure["details"] else "-"


def check(recipe: str) -> None:
    with harness.Ours() as server, Goals() as goals:
        # A Java server reaches its capacity only after its compiler has seen the load.
        for _ in range(3 if harness.proving else 1):
            capacity = generator.measure(f"capacity-{recipe}", [server], "--seconds", str(SECONDS))["value"]
        overload = [f"arrivals-{recipe}", [server], "--rate", str(round(2 * capacity)), "--seconds", str(2 * SECONDS)]
        twice = generator.measure(*overload, *BOUND[recipe])
        unbounded = f"{generator.measure(*overload)['value'] / capacity:.0%} without a bound, and " if BOUND[recipe] else ""
        goals.at_least(f"at twice the capacity of {capacity:.0f}/s, {unbounded}with a p99 of {milliseconds(twice, 'p99_us')} "
                       f"({milliseconds(twice, 'late_p99_us')} late), successes",
                       100 * twice["value"] / capacity, 100 * FLOORS[recipe], "%")
        before, after = with_pause(recipe, [server], max(1, round(capacity / 2)))
        judged = after[GRACE_SECONDS * SLICES:]
        # The first second must meet the goal by itself, or good later seconds would hide a late recovery.
        goals.at_least(f"{statistics.mean(before):.1%} before the pause, recovery in {recovery(after)}, after 2 s",
                       100 * min(statistics.mean(judged[:SLICES]), statistics.mean(judged)), 100 * RECOVERY_GOAL, "%")


def traffic(server: generator.Server) -> tuple[int, int]:
    """The requests that the server has received, and the bytes of these and of its replies."""
    return (generator.metric(server, "packets_received"),
            generator.metric(server, "bytes_received_count") + generator.metric(server, "response_bytes"))


def cost(recipe: str, server: generator.Server, options: list[str], program: str | None) -> tuple[float, float]:
    """The requests and bytes of one run, including those of the calls that failed, for each call that succeeded."""
    before = traffic(server)
    figure = generator.measure(f"arrivals-{recipe}", [server], *options, program=program)
    requests, size = ((later - earlier) / max(1, figure["details"]["successes"])
                      for earlier, later in zip(before, traffic(server), strict=True))
    return requests, size


def compare(recipe: str, timeout: int) -> None:
    """Offers the same overload in turns to this recipe-load and to the last release's, both with the same bound."""
    other = harness.program_before("recipe-load")
    with harness.Ours() as server, Goals() as goals:
        # A busy machine can only lower the measured capacity, and twice a lowered one would be no overload.
        capacity = max(generator.measure(f"capacity-{recipe}", [server], "--seconds", str(SECONDS / 2))["value"]
                       for _ in range(ROUNDS))
        options = ["--rate", str(round(2 * capacity)), "--seconds", str(2 * SECONDS), "--timeout", str(timeout), *BOUND[recipe]]
        rounds = [[cost(recipe, server, options, program) for program in (None, other)] for _ in range(ROUNDS)]
        for index, unit in enumerate(("requests", "bytes")):
            ours, theirs = (statistics.median(costs[index] for costs in column) for column in zip(*rounds, strict=True))
            goals.at_most(f"at twice the capacity of {capacity:.0f}/s, {ours:,.2f} {unit} for each success against {theirs:,.2f}",
                          100 * ours / theirs, 100 * COMPARISON_LIMIT, "%")


CHECKS = []
LONG_CHECKS = having(Trait.SLOW | Trait.ALONE, [
    *((f"overload-{recipe}", "the recipe keeps its throughput at twice its capacity, and recovers after a pause",
       functools.partial(check, recipe)) for recipe in FLOORS),
    *((f"before-overload-{timeout}-{recipe}", f"with timeouts of {timeout} ms, it costs no more than the build in INTEROP_BEFORE",
       functools.partial(compare, recipe, timeout)) for timeout in (200, 1000) for recipe in FLOORS),
])
