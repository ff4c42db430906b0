"""Starts servers with the harness in `Tests/Interop`, and runs `recipe-load` against them."""

import argparse
import contextlib
import json
import os
import subprocess
import sys
from collections.abc import Iterator, Sequence
from typing import Any, NoReturn, Self, TypedDict

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "Tests", "Interop"))
from interop import ensemble, harness  # type: ignore[import-not-found]

#: One of the harness's servers. The harness has no type annotations.
Server = Any


class Figure(TypedDict):
    """What `recipe-load --json` prints."""

    value: float
    details: dict[str, float]
    timeline: list[float]


def give_up(reason: str) -> NoReturn:
    """Ends with status 2, which means that nothing was measured."""
    print(f"{os.path.basename(sys.argv[0])}: {reason}", file=sys.stderr)
    sys.exit(2)


def program(variable: str, name: str) -> str:
    """The program that the environment variable names, or else the one of the release build."""
    path = os.path.abspath(os.environ.get(variable) or os.path.join(ROOT, ".build", "release", name))
    if not os.access(path, os.X_OK):
        give_up(f"{path} is missing: run `swift build -c release`, or set {variable}")
    return path


def parser(description: str | None) -> argparse.ArgumentParser:
    return argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)


def add_server_options(options: argparse.ArgumentParser) -> None:
    options.add_argument("-e", dest="ensemble", choices=("one", "three"), default="one", help="how many servers (one)")
    options.add_argument("--apache", action="store_true", help="on Apache's servers instead of Conclave's")


def start_ensemble(stack: contextlib.ExitStack, kinds: str, settings: dict[str, str] | None) -> Any:
    """Starts one server for each letter, as the harness's `Ensemble` does, and stops them with the stack."""
    members = stack.enter_context(ensemble.Ensemble(kinds, settings=settings))
    members.start()
    return members


@contextlib.contextmanager
def servers(options: argparse.Namespace, settings: dict[str, str] | None = None) -> Iterator[list[Server]]:
    """Fresh servers of the kind and number that the options of `add_server_options` ask for."""
    if not options.apache:
        os.environ["CONCLAVE"] = program("CONCLAVE", "conclave")
    elif problem := harness.releases.fetch():
        give_up(f"cannot fetch Apache ZooKeeper: {problem}")
    harness.apache_release = harness.releases.NEWER
    with contextlib.ExitStack() as stack:
        if options.ensemble == "three":
            yield list(start_ensemble(stack, "aaa" if options.apache else "ccc", settings).servers.values())
        else:
            yield [stack.enter_context((harness.Apache if options.apache else harness.Conclave)(settings=settings))]


def metric(server: Server, name: str) -> int:
    """One figure of the server's answer to `mntr`."""
    return int(harness.wait_until(lambda: server.metrics().get(f"zk_{name}"), f"the server reports {name}"))


class Load:
    """A running `recipe-load`. Its errors go to standard error, and leaving the `with` block ends the process."""

    def __init__(self, name: str, targets: Sequence[Server], *options: str, generator: str | None = None) -> None:
        hosts = ",".join(server.hosts for server in targets)
        self.name = name
        self.process: subprocess.Popen[str] = harness.spawn(
            [generator or program("RECIPE_LOAD", "recipe-load"), name, "--server", hosts, "--json", *options],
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
        return self.process.stdout.readline() or give_up(f"recipe-load {self.name} ended without a result")

    def figure(self) -> Figure:
        """Waits for the result."""
        while not (line := self.line()).startswith("{"):
            pass
        found: Figure = json.loads(line)
        return found


def measure(name: str, targets: Sequence[Server], *options: str, generator: str | None = None) -> Figure:
    """Runs one workload, and waits until it has deleted its nodes. `generator` is another `recipe-load` to use."""
    with Load(name, targets, *options, generator=generator) as load:
        figure = load.figure()
        load.process.wait()
        return figure


def verdict(is_met: bool) -> str:
    return "ok" if is_met else "MISSED"
