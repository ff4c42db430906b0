"""Processor time: taking it away from others, and seeing how much of it is used."""

import contextlib
import os
import subprocess
import sys
from collections.abc import Iterator


def lower_session(pid: int, nice: int) -> None:
    """Linux may share the processors among sessions first, and only then among their processes."""
    with contextlib.suppress(FileNotFoundError), open(f"/proc/{pid}/autogroup", "w") as group:
        group.write(str(nice))


@contextlib.contextmanager
def busy(count: int, nice: int = 0) -> Iterator[list[int]]:
    """Processes that take all the time that they get, and end with this one at the latest."""
    work = f"import os\nos.nice({nice})\nwhile os.getppid() == {os.getpid()}: pass"
    processes = [subprocess.Popen([sys.executable, "-c", work], start_new_session=True) for _ in range(count)]
    try:
        for process in processes if nice else []:
            lower_session(process.pid, nice)
        yield [process.pid for process in processes]
    finally:
        for process in processes:
            process.kill()
            process.wait()


def processor_times() -> tuple[int, int]:
    """Ticks of all processors since the machine has started: in all, and idle."""
    with open("/proc/stat") as file:
        ticks = [int(word) for word in file.readline().split()[1:9]]
    return sum(ticks), ticks[3] + ticks[4]


def busy_percent(since: tuple[int, int]) -> float:
    """How busy the processors were since these `processor_times`."""
    total, idle = processor_times()
    return 100 - 100 * (idle - since[1]) / max(1, total - since[0])
