"""How a case waits for conditions, prints its figures and fails."""

from collections.abc import Callable

from stability_cases.servers import until

WAIT_SECONDS = 40


class Missed(Exception):
    """An expectation was not met, and the case cannot continue."""


def expect(condition: object, expectation: str) -> None:
    if not condition:
        raise Missed(f"expected that {expectation}")


def wait(condition: Callable[[], object], expectation: str, seconds: float = WAIT_SECONDS) -> None:
    expect(until(condition, seconds, pause=0.02), f"{expectation} within {seconds:g} s")


class Verdict:
    """The result of one case. A case continues after a figure has missed its goal, so that it prints all figures."""

    def __init__(self, judges_figures: bool) -> None:
        self.judges_figures = judges_figures
        self.has_missed = False

    def miss(self, text: str) -> None:
        self.has_missed = True
        print(f"  MISSED: {text}")

    def at_most(self, name: str, value: float, limit: float, unit: str) -> None:
        text = f"{name}: {value:.2f} {unit} (goal: at most {limit:g}{'' if self.judges_figures else ', not judged'})"
        if self.judges_figures and value > limit:
            self.miss(text)
        else:
            print(f"  {text}")
