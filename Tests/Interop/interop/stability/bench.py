"""What one check owns: its threads, its compiled helpers and its goals."""

import threading
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from .. import harness, relay, slow_disk
from ..goals import Goals


class Bench:
    def __init__(self, goals: Goals) -> None:
        self.goals = goals
        self.held_disk: str = slow_disk.held_disk()
        self.logs = harness.temporary_folder()
        self.relay = relay.build(harness.temporary_folder())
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
        with self._lock:
            self._has_ended = True

    def thread(self, work: Callable[..., object], *arguments: object) -> threading.Thread:
        """Starts a thread. If it fails, so does the check: a load that is missing must not look like a goal that is met."""
        def guarded() -> None:
            try:
                work(*arguments)
            except Exception:  # noqa: BLE001
                if not self._has_ended:
                    self.goals.report(False, "a thread of the check has failed", traceback.format_exc())
        thread = threading.Thread(target=guarded, daemon=True)
        thread.start()
        return thread
