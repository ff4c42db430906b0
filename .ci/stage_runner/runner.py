"""Runs the selected stages in order, and prints the table of results."""
import enum
import time
from collections.abc import Sequence
from pathlib import Path

from . import commands
from .passes import Passes
from .stage import Stage


class Result(enum.Enum):
    PASSED = "passed"
    SKIPPED = "passed before"
    FAILED = "FAILED"
    TIMED_OUT = "TIMED OUT"
    INTERRUPTED = "interrupted"
    NOT_RUN = "not run"


class Runner:
    def __init__(self, stages: Sequence[Stage], root: Path, passes: Passes, seed: int) -> None:
        self._stages, self._root, self._passes, self._seed = stages, root, passes, seed
        self._results = {stage.name: Result.NOT_RUN for stage in stages}
        self._seconds: dict[str, float] = {}
        self._failures: list[str] = []

    def run(self) -> bool:
        """Returns whether every stage has passed. A failure stops only the stages that need the failed one."""
        due = [stage for stage in self._stages if not self._passes.contains(stage)]
        # A build that has passed is repeated for a stage that needs it, because other commands change .build too.
        names = {name for stage in due for name in (stage.name, *stage.needs)}
        self._results |= {stage.name: Result.SKIPPED for stage in self._stages if stage.name not in names}
        for stage in self._stages:
            if stage.name in names and all(self._results[need] is Result.PASSED for need in stage.needs):
                self._run_stage(stage)
        return all(result in (Result.PASSED, Result.SKIPPED) for result in self._results.values())

    def print_table(self) -> None:
        width = max(map(len, [*self._results, "Stage"]))
        print(f"\n{'Stage':{width}}  {'Result':13}  {'Time':>6}")
        for name, result in self._results.items():
            elapsed = clock_text(self._seconds[name]) if name in self._seconds else ""
            print(f"{name:{width}}  {result.value:13}  {elapsed:>6}".rstrip())
        print(f"{'total':{width}}  {'':13}  {clock_text(sum(self._seconds.values())):>6}")
        for failure in self._failures:
            print(failure)
        if self._passes.has_tree_changed:
            print("Files have changed during the run, so these results may not hold for the working copy.")

    def _run_stage(self, stage: Stage) -> None:
        print(f"\n== {stage.name}: {stage.summary}", flush=True)
        start = time.monotonic()
        self._passes.forget(stage)
        self._results[stage.name] = Result.INTERRUPTED
        try:
            self._results[stage.name] = self._run_commands(stage, start + 60 * stage.limit_minutes)
        finally:
            self._seconds[stage.name] = time.monotonic() - start
        if self._results[stage.name] is Result.PASSED:
            self._passes.record(stage)

    def _run_commands(self, stage: Stage, deadline: float) -> Result:
        result = Result.PASSED
        for template in stage.commands:
            command = template.replace("$SEED", str(self._seed))
            print(f"$ {command}", flush=True)
            status = commands.run(command, self._root, deadline - time.monotonic())
            if status is None:
                self._failures.append(f"{stage.name}: stopped after {stage.limit_minutes:g} minutes: {command}")
                return Result.TIMED_OUT
            if status != 0:
                self._failures.append(f"{stage.name}: status {status}: {command}")
                result = Result.FAILED
        return result


def clock_text(seconds: float) -> str:
    minutes, rest = divmod(round(seconds), 60)
    return f"{minutes}:{rest:02}"
