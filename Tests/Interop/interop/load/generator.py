"""Runs `recipe-load` against servers."""

import json
import subprocess
from collections.abc import Sequence
from typing import Any, Self, TypedDict

from .. import harness

#: One of the harness's servers. The harness has no type annotations.
Server = Any


class Figure(TypedDict):
    """What `recipe-load --json` prints."""

    value: float
    details: dict[str, float]
    timeline: list[float]


def metric(server: Server, name: str) -> int:
    """One figure of the server's answer to `mntr`."""
    return int(harness.wait_until(lambda: server.metrics().get(f"zk_{name}"), f"the server reports {name}"))


class Load:
    """A running `recipe-load`. Its errors go to standard error, and leaving the `with` block ends the process."""

    def __init__(self, name: str, targets: Sequence[Server], *options: str, program: str | None = None) -> None:
        hosts = ",".join(server.hosts for server in targets)
        self.name = name
        self.process: subprocess.Popen[str] = harness.spawn(
            [program or harness.program("recipe-load"), name, "--server", hosts, "--json", *options],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        harness.end_process(self.process)

    def send(self, line: str) -> None:
        assert self.process.stdin
        print(line, file=self.process.stdin, flush=True)

    def line(self) -> str:
        """Waits for the next line of output."""
        assert self.process.stdout
        line = self.process.stdout.readline()
        harness.expect(line, f"recipe-load {self.name} ended without a result")
        return line

    def figure(self) -> Figure:
        """Waits for the result."""
        while not (line := self.line()).startswith("{"):
            pass
        found: Figure = json.loads(line)
        return found


def measure(name: str, targets: Sequence[Server], *options: str, program: str | None = None) -> Figure:
    """Runs one workload, and waits until it has deleted its nodes. `program` is another `recipe-load` to use."""
    with Load(name, targets, *options, program=program) as load:
        figure = load.figure()
        load.process.wait()
        return figure
