"""Runs one shell command with a time limit, and leaves none of its processes behind.

A forked supervisor starts the command and cleans up after it. The supervisor has a session of its own, so it survives
repeated interrupts and a SIGKILL of the runner's process group. It shares the runner's lock, so no other run starts
before the command's processes have ended.
"""
import contextlib
import multiprocessing
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

#: How long the processes of a command get to stop their servers and remove their files.
GRACE_SECONDS = 20
#: How long SIGKILL is repeated. A process of another user, or one that is stuck in the kernel, can outlast it.
KILL_SECONDS = 10


class Process(NamedTuple):
    pid: int
    parent: int
    session: int


def run(command: str, root: Path, limit_seconds: float) -> int | None:
    """Returns the command's exit status, or None if its time is over."""
    # The pipe carries no data. The supervisor stops the command when the runner closes its end or dies.
    reader, writer = multiprocessing.Pipe(duplex=False)

    def supervise() -> None:
        os.setsid()
        writer.close()
        process = subprocess.Popen(["bash", "-euo", "pipefail", "-c", command], cwd=root,
                                   stdin=subprocess.DEVNULL, start_new_session=True)
        while process.poll() is None and not reader.poll(0.05):
            pass
        end_session(process.pid)
        status = process.wait()
        sys.exit(status if status >= 0 else 128 - status)

    supervisor = multiprocessing.get_context("fork").Process(target=supervise)
    deadline = time.monotonic() + limit_seconds
    # The supervisor inherits these handlers, so an interrupt never raises an exception in it.
    with interrupts_deferred() as interrupts:
        with reader, writer:
            supervisor.start()
            while supervisor.is_alive() and not interrupts and time.monotonic() < deadline:
                supervisor.join(0.05)
            status = supervisor.exitcode
        supervisor.join()
    return status


@contextlib.contextmanager
def interrupts_deferred() -> Iterator[list[int]]:
    """Delays KeyboardInterrupt to the end of the block, and yields the list of signals that have arrived."""
    kinds = [kind for kind in signal.Signals if signal.getsignal(kind) is signal.default_int_handler]
    received: list[int] = []
    for kind in kinds:
        signal.signal(kind, lambda number, _: received.append(number))
    try:
        yield received
    finally:
        for kind in kinds:
            signal.signal(kind, signal.default_int_handler)
    if received:
        raise KeyboardInterrupt


def end_session(session: int) -> None:
    """Ends the whole session, because SwiftPM gives the compiler and the tests process groups of their own."""
    deadline = time.monotonic() + GRACE_SECONDS
    # Checks start servers in other sessions. Only a living parent shows that such a session belongs to the command.
    sessions = with_descendants({session})
    send(signal.SIGTERM, {session})
    while any(process.session == session for process in processes()) and time.monotonic() < deadline:
        sessions = with_descendants(sessions)
        time.sleep(0.1)
    # A process can start a child between the listing and the signal, so one round is not enough.
    deadline = time.monotonic() + KILL_SECONDS
    while any(process.session in sessions for process in processes()) and time.monotonic() < deadline:
        sessions = with_descendants(sessions)
        send(signal.SIGKILL, sessions)


def with_descendants(sessions: set[int]) -> set[int]:
    """Returns these sessions, and the sessions of all descendants of their members."""
    table = processes()
    members = {process.pid for process in table if process.session in sessions}
    found = sessions | {process.session for process in table if process.parent in members}
    return sessions if found == sessions else with_descendants(found)


def send(kind: signal.Signals, sessions: set[int]) -> None:
    for process in processes():
        if process.session in sessions:
            with contextlib.suppress(ProcessLookupError, PermissionError):
                os.kill(process.pid, kind)


def processes() -> list[Process]:
    """Returns all processes, without those that have ended and only wait for their parent."""
    table = subprocess.check_output(["ps", "-A", "-o", "pid=", "-o", "ppid=", "-o", "stat="], text=True)
    found = []
    for pid, parent, state in map(str.split, table.splitlines()):
        with contextlib.suppress(ProcessLookupError, PermissionError):
            if not state.startswith("Z"):
                found.append(Process(int(pid), int(parent), os.getsid(int(pid))))
    return found
