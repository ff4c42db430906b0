"""How a case states what it expects, and waits for it."""

from collections.abc import Callable

from .. import harness

WAIT_SECONDS = 40


def expect(condition: object, expectation: str) -> None:
    harness.expect(condition, f"expected that {expectation}")


def wait(condition: Callable[[], object], expectation: str, seconds: float = WAIT_SECONDS) -> None:
    harness.wait_until(condition, expectation, seconds, pause=0.02)
