"""One process of `embedded-replica`, with its commands and its reports."""

import json
import os
import subprocess
from collections import defaultdict
from pathlib import Path
from typing import NamedTuple

from .expectations import expect, wait


class Report(NamedTuple):
    #: The time of the report, comparable with `time.monotonic`.
    moment: float
    value: str
    details: str


def process_status(pid: int, field: str) -> str:
    """Returns the first word of a field in /proc/PID/status."""
    return Path(f"/proc/{pid}/status").read_text().split(f"\n{field}:")[1].split()[0]


class Replica:
    def __init__(self, host: str, command: list[str], settings: dict[str, object], log: Path) -> None:
        self.host, self.log, self.output = host, log, log.with_suffix(".stdout")
        self._reports: dict[str, list[Report]] = defaultdict(list)
        self._offset = 0
        with log.open("ab") as errors, self.output.open("ab") as output:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output, stderr=errors, bufsize=0,
                                            cwd=log.parent, env={**os.environ, "REPLICA": json.dumps(settings)})

    def reports(self, kind: str, since: float = 0) -> list[Report]:
        """Returns the workload's reports or the server's events of one kind."""
        with self.log.open("rb") as log:
            log.seek(self._offset)
            for line in log.read().split(b"\n")[:-1]:
                self._offset += len(line) + 1
                nanoseconds, found, value, details, *_ = [*line.decode().split(" ", 3), "", "", ""]
                if nanoseconds.isdigit():
                    self._reports[found].append(Report(int(nanoseconds) / 1e9, value, details))
        return [report for report in self._reports[kind] if report.moment > since]

    def latest(self, *kinds: str) -> float:
        """Returns the time of the last report of these kinds, or 0."""
        return max((report.moment for kind in kinds for report in self.reports(kind)), default=0)

    def next(self, kind: str, since: float = 0) -> Report:
        """Waits for the first report of a kind after a given time."""
        wait(lambda: self.reports(kind, since) or self.process.poll() is not None, f"{self.host} reports '{kind}'")
        expect(self.reports(kind, since), f"{self.host} reports '{kind}' before it exits")
        return self.reports(kind, since)[0]

    def send(self, command: str) -> None:
        self.expect_running()
        assert self.process.stdin
        self.process.stdin.write(f"{command}\n".encode())

    def ask(self, name: str, argument: str = "") -> str:
        since = self.latest(name)
        self.send(f"{name} {argument}")
        return self.next(name, since).value

    def is_ready(self) -> bool:
        return self.ask("ready") == "true"

    def has_lock(self) -> bool:
        return self.latest("locked") > self.latest("unlocked")

    def expect_running(self) -> None:
        expect(self.process.poll() is None, f"{self.host} is running, but its status is {self.process.returncode}")

    def expect_exit(self, status: int) -> None:
        wait(lambda: self.process.poll() is not None, f"{self.host} exits")
        expect(self.process.returncode == status, f"{self.host} exits with {status}, not {self.process.returncode}")

    def log_tail(self) -> str:
        routine = {"leads", "holds", "wrote", "ready"}
        lines = [line for line in self.log.read_text().splitlines() if routine.isdisjoint(line.split()[1:2])]
        return "\n".join(f"    {self.log.name}: {line}" for line in lines[-8:])
