"""A longer way to a server: `relay.c`, which needs neither root nor the kernel's netem."""

import os
import socket
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "relay.c")


def round_trip_milliseconds(listener: socket.socket, port: int, count: int) -> float:
    """The median time of a byte that goes to `port`, arrives at `listener` and comes back."""
    times = []
    with socket.create_connection(("127.0.0.1", port), timeout=10) as near, listener.accept()[0] as far:
        far.settimeout(10)
        for _ in range(count):
            begin = time.perf_counter()
            near.sendall(b".")
            far.sendall(far.recv(1))
            near.recv(1)
            times.append(time.perf_counter() - begin)
    return statistics.median(times) * 1e3


def build(folder: str) -> str:
    """Compiles the relay into a folder, and returns its path."""
    tool = os.path.join(folder, "relay")
    subprocess.run(["cc", "-O2", "-o", tool, SOURCE], check=True)
    return tool


@contextmanager
def running(tool: str, targets: list[int], milliseconds: float, options: Sequence[str] = ()) -> Iterator[list[int]]:
    """Ports that lead to the targets on loopback, with so many milliseconds added to each round trip."""
    words = [tool, *options, str(round(milliseconds * 500)), *map(str, targets)]
    # Leaving the block closes the relay's standard input, which ends it.
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as relay:
        assert relay.stdout
        ports = [int(port) for port in relay.stdout.readline().split()]
        if not ports:
            raise RuntimeError("the relay has not started")
        yield ports


@contextmanager
def delayed(hosts: list[str], milliseconds: float) -> Iterator[tuple[list[str], float]]:
    """Addresses that lead to these on loopback with a longer round trip, and by how many milliseconds it really is."""
    with tempfile.TemporaryDirectory() as folder, socket.create_server(("127.0.0.1", 0)) as probe:
        probe.settimeout(10)
        probe_port = probe.getsockname()[1]
        targets = [probe_port, *(int(host.rpartition(":")[2]) for host in hosts)]
        with running(build(folder), targets, milliseconds) as ports:
            count = max(5, min(200, int(500 / milliseconds)))
            added = round_trip_milliseconds(probe, ports[0], count) - round_trip_milliseconds(probe, probe_port, count)
            yield [f"127.0.0.1:{port}" for port in ports[1:]], added
