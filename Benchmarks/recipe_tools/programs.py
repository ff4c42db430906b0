"""The programs that measure a load. Each prints one line `NAME VALUE UNIT` for a measurement."""

import os
import select
import subprocess
import tempfile
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from typing import IO


class MeasurementError(Exception):
    """Says why a measurement has no figure."""


def parsed(line: str) -> tuple[float, str]:
    _, value, unit = line.split()
    return float(value), unit


def last_line(text: str, status: int | None) -> str:
    return (text.strip() or f"status {status}").splitlines()[-1]


class RecipeLoad:
    """Conclave's `recipe-load`, which starts anew for each measurement."""

    def __init__(self, path: str, seconds: float, renames: tuple[str, str] = ("", ""), options: Sequence[str] = ()) -> None:
        self.path, self.seconds, self.renames, self.options = path, seconds, renames, options

    def measure(self, load: str, hosts: str, limit: float) -> tuple[float, str]:
        words = [self.path, load.replace(*self.renames), "--server", hosts, "--seconds", str(self.seconds), *self.options]
        try:
            done = subprocess.run(words, capture_output=True, text=True, timeout=limit, check=False)
        except subprocess.TimeoutExpired:
            raise MeasurementError(f"no result within {limit:g} s") from None
        if done.returncode != 0:
            raise MeasurementError(last_line(done.stderr, done.returncode))
        return parsed(done.stdout)

    def close(self) -> None:
        """No process outlives its measurement."""


class Rival:
    """A program in `Rivals`. It reads a line `NAME HOSTS SECONDS` for each measurement, and so stays warm."""

    def __init__(self, words: Sequence[str], seconds: float) -> None:
        self.words, self.seconds = words, seconds
        self.resources = ExitStack()
        self.running: tuple[subprocess.Popen[str], IO[str]] | None = None

    def start(self) -> tuple[subprocess.Popen[str], IO[str]]:
        errors = self.resources.enter_context(tempfile.TemporaryFile("w+"))  # noqa: SIM115
        process = self.resources.enter_context(
            subprocess.Popen(self.words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True))
        self.resources.callback(process.kill)
        return process, errors

    def measure(self, load: str, hosts: str, limit: float) -> tuple[float, str]:
        process, errors = self.running = self.running or self.start()
        assert process.stdin and process.stdout
        # A program that has died is reported below, when its output ends.
        with suppress(BrokenPipeError):
            os.write(process.stdin.fileno(), f"{load} {hosts} {self.seconds}\n".encode())
        if not select.select([process.stdout], [], [], limit)[0]:
            problem = f"no result within {limit:g} s"
        elif line := process.stdout.readline():
            return parsed(line)
        else:
            status = process.wait()
            errors.seek(0)
            problem = last_line(errors.read(), status)
        self.close()
        raise MeasurementError(problem)

    def close(self) -> None:
        self.running = None
        self.resources.close()
