"""Three servers with default settings, the links between them, and what their logs say."""

import json
import os
import shutil
import time
from collections.abc import Callable
from contextlib import ExitStack
from datetime import datetime
from typing import NamedTuple, Self

from .. import ensemble, harness, relay
from .bench import Bench

IDS = (1, 2, 3)


class Link(NamedTuple):
    round_trip_milliseconds: float = 0
    #: In each direction between any two servers; 0 for no limit.
    megabits: float = 0

    def __str__(self) -> str:
        return f"{self.megabits:g}Mbit" if self.megabits else f"{self.round_trip_milliseconds:g}ms"


class Line(NamedTuple):
    #: As `time.time` gives it.
    moment: float
    server: int
    #: The kind of the event, such as `leading`. Verdicts rest on it, never on the text.
    kind: str
    text: str


def until(condition: Callable[[], object], seconds: float, pause: float = 0.05) -> bool:
    """Whether the condition becomes true in time."""
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(pause)
    return True


def conclave_command(configuration: str) -> list[str]:
    """The server runs without --verbose, and logs in the format that `Servers.lines` reads."""
    return ["env", "CONCLAVE_LOG_FORMAT=json", harness.conclave_tool(), "server", configuration]


class Servers:
    """Nothing runs before `launch`. `name` begins the names of the logs; the data are a copy of those of `like`."""

    def __init__(self, bench: Bench, name: str, like: "Servers | None" = None, is_apache: bool = False) -> None:
        self.bench = bench
        self.resources = ExitStack()
        #: Words before the command of a server.
        self.prefixes: dict[int, list[str]] = {id_: [] for id_ in IDS}
        with bench.creating():
            self.ensemble = ensemble.Ensemble("aaa" if is_apache else "ccc")
            for id_ in IDS:
                server = self.ensemble[id_]
                self.resources.callback(shutil.rmtree, server.folder, ignore_errors=True)
                server.output = os.path.join(bench.logs, f"{name}-{id_}.log")
                open(server.output, "w").close()
                command = server.command if is_apache else conclave_command
                server.command = lambda configuration, id_=id_, command=command: [
                    *self.prefixes[id_], *command(configuration)]
                if like:
                    shutil.copytree(like.ensemble[id_].data, server.data, dirs_exist_ok=True)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.kill(*IDS)
        self.resources.close()

    def relayed(self, link: Link, targets: list[int]) -> list[int]:
        """Ports that lead to these over the link."""
        options = ["-o", "-r", str(round(link.megabits * 125_000))]
        with self.bench.creating():
            return self.resources.enter_context(
                relay.running(self.bench.relay, targets, link.round_trip_milliseconds, options))

    def wire(self, link: Link, before: Callable[[int, int], int] = lambda _, port: port,
             behind: Callable[[int, int], int] = lambda _, port: port) -> None:
        """Puts the link between all servers.

        `before` and `behind` may put something on the way to a server's quorum port, at the dialler's end of the link or at
        the other. They get the id of that server and the port to lead to, and return the port to dial.
        """
        quorum = [behind(id_, self.ensemble.quorum_port[id_]) for id_ in IDS]
        ports = self.relayed(link, quorum + [self.ensemble.election_port[id_] for id_ in IDS])
        for target, quorum_port, election_port in zip(IDS, ports, ports[len(IDS):]):
            address = f"127.0.0.1:{before(target, quorum_port)}:{election_port}"
            for source in others(target):
                self.ensemble[source].settings[f"server.{target}"] = address

    def launch(self, *ids: int) -> None:
        with self.bench.creating():
            self.ensemble.launch(*ids)

    def kill(self, *ids: int) -> None:
        for id_ in ids:
            if self.ensemble[id_].process:
                self.ensemble[id_].kill()

    def port(self, id_: int) -> int:
        return int(self.ensemble[id_].port)

    def role(self, id_: int) -> str | None:
        role: str | None = self.ensemble.role(id_)
        return role

    def leader(self, *ids: int, seconds: float = 30) -> int | None:
        """Waits until these serve under one of them, and returns that one."""
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            roles = [self.role(id_) for id_ in ids]
            if all(roles) and roles.count("leader") == 1:
                return ids[roles.index("leader")]
            time.sleep(0.1)
        return None

    def epoch(self) -> int:
        """The newest epoch that a server has accepted."""
        epochs = []
        for id_ in IDS:
            with open(os.path.join(self.ensemble[id_].data, "version-2", "acceptedEpoch")) as file:
                epochs.append(int(file.read()))
        return max(epochs)

    def lines(self, kind: str | None = None, since: float = 0, ids: tuple[int, ...] = IDS) -> list[Line]:
        """The logged events of one kind, or of all kinds, in the order of time."""
        found = []
        for id_ in ids:
            with open(self.ensemble[id_].output, errors="replace") as log:
                for text in log:
                    try:
                        event = json.loads(text)
                    except ValueError:
                        # The line is still being written, or it is the runtime's report of a crash.
                        continue
                    if kind in (None, event["kind"]):
                        moment = datetime.fromisoformat(event["time"]).timestamp()
                        found.append(Line(moment, id_, event["kind"], event["message"]))
        return sorted((line for line in found if line.moment >= since), key=lambda line: line.moment)

    def story(self, zero: float, around: float | None = None, limit: int = 24) -> str:
        """What the servers have logged shortly before a moment and after it, with seconds counted from `zero`."""
        around = zero if around is None else around
        lines = self.lines()
        told = [line for line in lines if line.moment < around][-6:] + [line for line in lines if line.moment >= around]
        text = [f"    {line.moment - zero:+8.3f} s  server {line.server}  {line.text}" for line in told[:limit]]
        for id_ in IDS:
            server = self.ensemble[id_]
            if server.process and not server.alive():
                text.append(f"    server {id_} has ended with status {server.process.returncode}: {server.log_tail(600)}")
        return "\n".join(text)

    def first_trouble(self, since: float) -> float:
        """When a server first gave up its role; now if none has."""
        lines = self.lines("roleLost", since)
        return lines[0].moment if lines else time.time()


def others(id_: int) -> tuple[int, ...]:
    return tuple(other for other in IDS if other != id_)
