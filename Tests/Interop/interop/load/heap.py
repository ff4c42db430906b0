"""Reads the live heap of other processes, with the preloaded library `heap.c`."""

import os
import socket
import subprocess
import time

SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "heap.c")


def preload(folder: str) -> None:
    """Compiles the library into a folder, and arranges that all processes that start from now on load it."""
    library = os.path.join(folder, "heap.so")
    subprocess.run(["cc", "-O2", "-shared", "-fPIC", "-pthread", "-o", library, SOURCE], check=True)
    # The allocator counts the freed blocks in its per-thread caches as allocated, so the caches are turned off.
    os.environ.update(LD_PRELOAD=library, HEAP_FOLDER=folder, GLIBC_TUNABLES="glibc.malloc.tcache_count=0")


def live_bytes(pid: int) -> int:
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(30)
        connection.connect(os.path.join(os.environ["HEAP_FOLDER"], str(pid)))
        return int(connection.recv(32))


def lowest(pids: list[int], seconds: float) -> list[int]:
    """The smallest live heap of each process within so many seconds, which leaves out what is only briefly in use."""
    end = time.monotonic() + seconds
    sizes = [live_bytes(pid) for pid in pids]
    while time.monotonic() < end:
        time.sleep(0.1)
        sizes = [min(size, live_bytes(pid)) for size, pid in zip(sizes, pids)]
    return sizes
