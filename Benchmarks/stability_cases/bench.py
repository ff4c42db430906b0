"""What one run owns: its threads, its compiled helpers and its verdict."""

import os
import threading
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from interop import harness, slow_disk  # type: ignore[import-not-found]
from recipe_tools import relay


class Unable(Exception):
    """A case cannot be set up here. That says nothing about the servers."""


class Bench:
    def __init__(self, logs: str | None) -> None:
        try:
            harness.conclave_tool()
            self.held_disk: str = slow_disk.held_disk()
        except (harness.Failure, harness.Skipped) as problem:
            raise Unable(problem) from problem
        self.logs = os.path.abspath(logs or harness.temporary_folder())
        os.makedirs(self.logs, exist_ok=True)
        self.relay = relay.build(harness.temporary_folder())
        self.status = 0
        self._lock = threading.RLock()
        self._has_ended = False

    @contextmanager
    def creating(self) -> Iterator[None]:
        """Processes and folders are made in this block. A thread that comes after the end makes none, and ends."""
        with self._lock:
            if self._has_ended:
                raise SystemExit
            yield

    def end(self) -> None:
        """Ends all processes and removes all temporary folders."""
        with self._lock:
            self._has_ended = True
        harness.clean_up()

    def thread(self, work: Callable[..., object], *arguments: object) -> threading.Thread:
        """Starts a thread. If it fails, so does the run: a load that is missing must not look like a goal that is met."""
        def guarded() -> None:
            try:
                work(*arguments)
            except Exception as problem:  # noqa: BLE001
                self._say(2, f"NOT RUN  {problem if isinstance(problem, Unable) else traceback.format_exc()}")
        thread = threading.Thread(target=guarded, daemon=True)
        thread.start()
        return thread

    def report(self, is_met: bool, text: str, explanation: str = "") -> None:
        """Prints the result of one case, with the explanation if its goal is missed."""
        self._say(0 if is_met else 1, f"ok       {text}" if is_met else f"MISSED   {text}\n{explanation}".rstrip())

    def _say(self, status: int, text: str) -> None:
        with self._lock:
            if not self._has_ended:
                self.status = max(self.status, status)
                print(text, flush=True)
