"""Runs one shell command with a time limit, and leaves none of its processes behind."""
import contextlib
import os
import signal
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

#: How long the processes of a command get to stop their servers and remove their files.
GRACE_SECONDS = 20


def run(command: str, root: Path, limit_seconds: float) -> int | None:
    """Returns the command's exit status, or None if its time is over."""
    process = None
    try:
        with interrupts_deferred():
            process = subprocess.Popen(["bash", "-euo", "pipefail", "-c", command], cwd=root,
                                       stdin=subprocess.DEVNULL, start_new_session=True)
        return process.wait(limit_seconds)
    except subprocess.TimeoutExpired:
        return None
    finally:
        if process:
            end_session(process.pid)
            process.wait()


@contextlib.contextmanager
def interrupts_deferred() -> Iterator[None]:
    """Delays KeyboardInterrupt to the end of the block. Raised inside Popen, it would lose the id of a running command."""
    kinds = [kind for kind in signal.Signals if signal.getsignal(kind) is signal.default_int_handler]
    received: list[int] = []
    for kind in kinds:
        signal.signal(kind, lambda number, _: received.append(number))
    try:
        yield
    finally:
        for kind in kinds:
            signal.signal(kind, signal.default_int_handler)
    if received:
        raise KeyboardInterrupt


def end_session(session: int) -> None:
    """Ends the whole session, because SwiftPM gives the compiler and the tests process groups of their own."""
    deadline = time.monotonic() + GRACE_SECONDS
    try:
        send(signal.SIGTERM, session)
        while members(session) and time.monotonic() < deadline:
            time.sleep(0.1)
    finally:
        send(signal.SIGKILL, session)


def send(kind: signal.Signals, session: int) -> None:
    for process in members(session):
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.kill(process, kind)


def members(session: int) -> list[int]:
    """The processes of a session, without those that have ended and only wait for their parent."""
    table = subprocess.run(["ps", "-A", "-o", "pid=", "-o", "stat="], capture_output=True, text=True, check=True).stdout
    found = []
    for process, state in map(str.split, table.splitlines()):
        with contextlib.suppress(ProcessLookupError, PermissionError):
            if not state.startswith("Z") and os.getsid(int(process)) == session:
                found.append(int(process))
    return found
