"""One process of the tool with real descriptors: pipes, files, terminals, and those that fail."""

import contextlib
import fcntl
import glob
import os
import pty
import select
import signal
import struct
import subprocess
import termios
import threading
import time
import tty
import typing

from .harness import Untimely, conclave_tool, end_process, spawn

PATIENCE_SECONDS = 30
#: The smallest pipe that there is, so that short outputs fill it too.
PIPE_BYTES = 4096
#: Far above the files that commands write besides their output.
FILE_LIMIT_BYTES = 1 << 30

#: A child has copies of all our descriptors until its `exec`. With this lock, a descriptor that we close is closed.
_forking = threading.Lock()


class Stream(typing.NamedTuple):
    """What a process gets as its input or output."""

    #: The descriptor for the process.
    far: int = subprocess.DEVNULL
    #: Our end, if there is one.
    near: int | None = None
    #: Words before the tool's own: a program that changes something and then becomes the tool.
    prefix: tuple = ()


def close(descriptor):
    with _forking:
        os.close(descriptor)


def through_shell(line):
    return ("sh", "-c", line, "sh")


def output_pipe():
    near, far = os.pipe()
    return Stream(far, near)


def full_disk():
    return Stream(os.open("/dev/full", os.O_WRONLY))


def closed(number):
    return Stream(prefix=through_shell(f'exec "$@" {number}>&-'))


def limited_file(path, room, ignores_signal=False):
    """A file that may grow by `room` bytes. What is before them is a hole."""
    far = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
    os.ftruncate(far, FILE_LIMIT_BYTES - room)
    trap = through_shell('trap "" XFSZ; exec "$@"') if ignores_signal else ()
    return Stream(far, prefix=("prlimit", f"--fsize={FILE_LIMIT_BYTES}", "--core=0", *trap))


def without_reader():
    near, far = os.pipe()
    close(near)
    return Stream(far)


def full_pipe():
    """It does not block, and has `PIPE_BYTES` zeros in it."""
    near, far = os.pipe()
    fcntl.fcntl(far, fcntl.F_SETPIPE_SZ, PIPE_BYTES)
    os.set_blocking(far, False)
    with contextlib.suppress(BlockingIOError):
        while True:
            os.write(far, bytes(PIPE_BYTES))
    return Stream(far, near)


def terminal():
    """It is wide, and hands on what was written without a change."""
    near, far = pty.openpty()
    tty.setraw(far)
    fcntl.ioctl(far, termios.TIOCSWINSZ, struct.pack("HHHH", 50, 250, 0, 0))
    return Stream(far, near)


def input_from(path):
    """A file or a folder."""
    return Stream(os.open(path, os.O_RDONLY))


def empty_pipe():
    """An input that does not block."""
    far, near = os.pipe()
    os.set_blocking(far, False)
    return Stream(far, near)


class Run:
    """A process of the tool. It owns the streams, and gathers `output` and `errors` while somebody waits for it."""

    def __init__(self, words, environment, stdin=None, stdout=None):
        stdin, stdout = stdin or Stream(), stdout or output_pipe()
        is_terminal = stdout.near is not None and os.isatty(stdout.near)
        stderr = Stream(os.dup(stdout.far)) if is_terminal else output_pipe()
        self.output, self.errors = bytearray(), bytearray()
        self._writing, self._reading = stdin.near, stdout.near
        self._open = {near: text for near, text in ((stdout.near, self.output), (stderr.near, self.errors))
                      if near is not None}
        with _forking:
            self.process = spawn([*stdin.prefix, *stdout.prefix, conclave_tool(), *words], env=environment,
                                 cwd=environment["TMPDIR"], stdin=stdin.far, stdout=stdout.far, stderr=stderr.far)
            for far in {stdin.far, stdout.far, stderr.far} - {subprocess.DEVNULL}:
                os.close(far)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        end_process(self.process)
        self.end_input()
        for near in self._open:
            close(near)

    @property
    def status(self):
        """None while it runs; a signal is negative."""
        return self.process.poll()

    @property
    def said(self):
        """For a message."""
        return f"status {self.status}, errors {bytes(self.errors[-300:])!r}"

    def wait_for(self, condition, what):
        """Reads until the condition holds, or until the process has ended and all is read. Returns whether it holds."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not condition():
            has_ended = self.status is not None
            if not self._read(0 if has_ended else 0.01 if self._open else 0.001) and has_ended:
                return bool(condition())
            if time.monotonic() > deadline:
                raise Untimely(f"not within {PATIENCE_SECONDS} s: {what}; {self.said}")
        return True

    def finish(self):
        self.wait_for(lambda: False, "it ends")
        return self

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        return self.finish()

    def wait_at_rest(self, round_trip):
        """Reads nothing until the process has ended or waits: no thread of it has run during several `round_trip`s."""
        deadline, before, calm = time.monotonic() + PATIENCE_SECONDS, None, 0
        while calm < 3 and self.status is None:
            if time.monotonic() > deadline:
                raise Untimely(f"not within {PATIENCE_SECONDS} s: it waits for its pipe; {self.said}")
            round_trip()
            time.sleep(0.005)
            now = self._sleeping_threads()
            calm, before = calm + 1 if now and now == before else 0, now

    def write(self, data):
        # A process that has ended too early shows in what it has stored.
        with contextlib.suppress(BrokenPipeError):
            os.write(self._writing, data)

    def type(self, keys):
        os.write(self._reading, keys)

    def end_input(self):
        if self._writing is not None:
            close(self._writing)
            self._writing = None

    def leave(self):
        """The reader of the standard output goes away."""
        if self._open.pop(self._reading, None) is not None:
            close(self._reading)

    def _read(self, seconds):
        ready = select.select(list(self._open), [], [], seconds)[0]
        for near in ready:
            try:
                piece = os.read(near, 1 << 16)
            except OSError:  # That is how a terminal ends.
                piece = b""
            self._open[near] += piece
            if not piece:
                del self._open[near]
                close(near)
        return bool(ready)

    def _sleeping_threads(self):
        """How often each thread has gone to sleep; None unless all sleep."""
        counts = []
        for path in sorted(glob.glob(f"/proc/{self.process.pid}/task/*/status")):
            try:
                with open(path) as file:
                    fields = dict(line.split(":", 1) for line in file)
            except OSError:  # The thread has ended.
                return None
            if fields["State"].split()[0] != "S":
                return None
            counts.append(fields["voluntary_ctxt_switches"])
        return counts
