"""Repeats a measurement until its figure has stopped improving, by the rule of `WarmUp.swift`."""

import time
from collections.abc import Callable, Sequence

#: The least warm-up of anything that runs on Java, whose compiler works in bursts.
JAVA_SECONDS = 10
#: A figure that still improves after this time is measured anyway, and reported.
LIMIT_SECONDS = 120
#: A smaller gain counts as noise.
GAIN = 1.05
#: Fewer runs cannot tell a trend from noise.
LEAST_RUNS = 4


def is_rising(scores: Sequence[float]) -> bool:
    """Whether the best run of the later half beats that of the earlier half. A higher score is better."""
    half = len(scores) // 2
    return len(scores) < LEAST_RUNS or max(scores[half:]) > GAIN * max(scores[:half])


def warm_up(score: Callable[[], float], least_seconds: float, is_doubled: bool) -> tuple[float, bool]:
    """Returns the seconds that the warm-up took, and whether the score was still rising at the limit."""
    start, scores = time.monotonic(), [score()]
    while time.monotonic() - start < least_seconds or (is_rising(scores) and time.monotonic() - start < LIMIT_SECONDS):
        scores.append(score())
    end = start + (time.monotonic() - start) * (2 if is_doubled else 1)
    while is_doubled and time.monotonic() < end:
        score()
    return time.monotonic() - start, is_rising(scores)
