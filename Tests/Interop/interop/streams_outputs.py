"""The columns of `streams` for the standard output: it works, fails, does not block, loses its reader, is a terminal."""

import errno
import os
import re
import signal

from . import streams_runs as runs
from .harness import expect, expect_equal, wait_until
from .streams_rows import ITEMS, PUT, Kind, acknowledged, has_items
from .streams_world import SEQUENCES, Cell

CANNOT_WRITE = b"cannot write to the standard output"

#: Outputs that fail, and why. One byte fits into the files, so the first write is cut short.
FAILING = {
    "full disk": (lambda _: runs.full_disk(), errno.ENOSPC),
    "file size limit": (lambda cell: runs.limited_file(cell.folder + ".out", 1), errno.EFBIG),
    "file size limit, signal ignored": (lambda cell: runs.limited_file(cell.folder + ".out", 1, True), errno.EFBIG),
    "closed output": (lambda _: runs.closed(1), errno.EBADF),
}


class Trials:
    """The cells of one row."""

    def __init__(self, row, worlds):
        self.row, self.worlds = row, worlds
        #: What it prints into an ordinary pipe.
        self.whole = None

    def cells(self):
        """Pairs of a title and a function, to be called in this order."""
        row = self.row
        # The others have nothing new to show where no field is poisoned.
        worlds = self.worlds if row.shows or row.name == "inspect" else self.worlds[:1]
        cells = [(f"terminal, {world.label}", lambda world=world: self.on_terminal(world)) for world in worlds]
        if row.kind is Kind.SILENT:
            # A line that waits is written at once only on a terminal.
            if row.until != "waiting":
                cells += [("pipe", self.into_pipe), ("closed output", self.needs_no_output)]
            return cells
        cells += [("pipe", self.into_pipe), ("pipe that does not block", self.into_full_pipe)]
        cells += [(title, lambda title=title: self.into_failing(*FAILING[title])) for title in FAILING]
        cells.append(("no reader", self.without_reader))
        return cells + ([("reader leaves", self.reader_leaves)] if row.change else [])

    def into_pipe(self):
        with self._start(self._prepare(), runs.output_pipe()) as run:
            self._complete(run)
        self.whole = bytes(run.output)
        if self.row.kind is Kind.SILENT:
            expect_equal(self.whole[:200], b"", f"the output, though {self.row.reason}")
        else:
            expect(self.whole, f"it prints nothing; {run.said}")

    def needs_no_output(self):
        with self._start(self._prepare(), runs.closed(1)) as run:
            self._complete(run)
        expect(CANNOT_WRITE not in run.errors, f"it complains though it prints nothing; {run.said}")

    def into_full_pipe(self):
        cell = self._prepare()
        with self._start(cell, runs.full_pipe()) as run:
            if self.row.ready:
                wait_until(self.row.ready(cell), "it has something to print")
            run.wait_at_rest(cell.round_trip)
            self._complete(run)
        expect(self.whole, "there is no output to compare with")
        found, wanted = bytes(run.output).lstrip(b"\0"), self.whole
        if self.row.until:
            found, wanted = (text[:text.index(self.row.until.encode())] for text in (found, wanted))
        if self.row.varies:
            expect_equal(found.count(b"\n"), wanted.count(b"\n"), f"the number of lines in {found[:200]!r}")
        else:
            expect(shape(found) == shape(wanted), f"{len(found)} of {len(wanted)} bytes have arrived: {found[:200]!r}")

    def into_failing(self, output, reason):
        cell = self._prepare()
        with self._start(cell, output(cell)) as run:
            if self.row.kind is Kind.SERVES:
                run.wait_for(lambda: CANNOT_WRITE in run.errors, "the message")
                run.wait_at_rest(cell.round_trip)
                expect(run.status is None and run.wait_for(self.row.serves(cell), "it serves"), f"it ends; {run.said}")
                expect(run.status is None, f"it ends; {run.said}")
                run.stop()
                expect_message(run, reason)
            else:
                run.finish()
                self._expect_nothing_lost(cell)
                expect_message(run, reason)
                expect(run.status == 1, f"expected status 1; {run.said}")

    def without_reader(self):
        if self.row.kind is Kind.SERVES:
            self.into_failing(lambda _: runs.without_reader(), errno.EPIPE)
            return
        cell = self._prepare()
        with self._start(cell, runs.without_reader()) as run:
            run.finish()
        self._expect_nothing_lost(cell)
        expect_broken_pipe(run)

    def reader_leaves(self):
        cell = self._prepare()
        with self._start(cell, runs.output_pipe()) as run:
            self._wait_for_all(run)
            run.leave()
            cell.tool(self.row.change)
            expect_broken_pipe(run.finish())

    def on_terminal(self, world):
        with self._start(self._prepare(world), runs.terminal()) as run:
            if self.row.until:
                run.wait_for(lambda: not missing(self.row.shows, run.output), f"it shows {self.row.shows}")
            self._complete(run)
        expect_harmless(run.output, self.row.shows)

    def _prepare(self, world=None):
        cell = Cell(world or self.worlds[0])
        for step in self.row.before:
            if callable(step):
                step(cell)
            else:
                cell.tool(step)
        return cell

    def _start(self, cell, stdout):
        text = self.row.input
        stdin = runs.input_from(cell.folder) if text is None else cell.input(cell.expand(text).encode())
        return cell.start(self.row.line, stdin, stdout)

    def _wait_for_all(self, run):
        text = self.row.until.encode()
        is_there = run.wait_for(lambda: text in run.output or self.row.kind is Kind.SILENT and text in run.errors,
                                f"it prints {text!r}")
        expect(is_there, f"it ends without {text!r}, after {bytes(run.output[-200:])!r}; {run.said}")

    def _complete(self, run):
        if self.row.until:
            self._wait_for_all(run)
            run.stop()
        else:
            expect(run.finish().status == self.row.status,
                   f"expected status {self.row.status}; {run.said}, output {bytes(run.output[-200:])!r}")

    def _expect_nothing_lost(self, cell):
        if self.row.keeps:
            self.row.keeps(cell)


def shape(text):
    """Without what differs from run to run: numbers, also in hexadecimal, and the blanks that align them."""
    return re.sub(rb"(0x[0-9a-f]+|[0-9a-f]*\d[0-9a-f]*| )+", b"#", text)


def missing(words, output):
    """Data that is no plain text may be shown in hexadecimal."""
    return [word for word in words.split() if word.encode() not in output and word.encode().hex().encode() not in output]


def expect_harmless(output, words):
    text = output.decode("utf-8", "surrogateescape")
    # The last stands for the byte 0x9B by itself.
    for sequence in (*SEQUENCES, "\udc9b"):
        at = text.find(sequence)
        expect(at < 0, f"{sequence!a} arrives as it is: {text[max(0, at - 40):at + 40]!a}")
    expect(not missing(words, output), f"it does not show {missing(words, output)}: {text[-300:]!a}")


def expect_message(run, reason):
    lines = [line for line in bytes(run.errors).splitlines() if CANNOT_WRITE in line]
    expect(len(lines) == 1, f"{len(lines)} messages instead of one; {run.said}")
    expect(os.strerror(reason).lower().encode() in lines[0].lower(), f"no \"{os.strerror(reason)}\" in {lines[0]!r}")


def expect_broken_pipe(run):
    expect(run.status == -signal.SIGPIPE, f"expected the end by SIGPIPE; {run.said}")
    expect(not re.search(rb"(?i)standard output|broken pipe|cancel", run.errors), f"it is not silent; {run.said}")


# The output fails after some of it was delivered: each item or command is delivered or kept.

def lines_of(items):
    return "".join(item + "\n" for item in items).encode()


def take_until_file_is_full(cell):
    cell.tool(PUT)
    room = len(lines_of(ITEMS[:7])) + 3
    with cell.start("queue take {new} --count 20", stdout=runs.limited_file(cell.folder + ".out", room)) as run:
        run.finish()
    has_items([item.encode() for item in ITEMS[7:]])(cell)
    expect_message(run, errno.EFBIG)
    with open(cell.folder + ".out", "rb") as file:
        file.seek(-room, os.SEEK_END)
        expect_equal(file.read(), lines_of(ITEMS)[:room], "the file")


def take_until_reader_leaves(cell):
    cell.tool("queue put {new} " + " ".join(ITEMS[:3]))
    with cell.start("queue take {new} --count 20") as run:
        expect(run.wait_for(lambda: run.output == lines_of(ITEMS[:3]), "three items"), run.said)
        run.leave()
        cell.tool("queue put {new} " + " ".join(ITEMS[3:]))
        run.finish()
    has_items([item.encode() for item in ITEMS[3:]])(cell)
    expect_broken_pipe(run)


def follow_until_reader_leaves(cell):
    cell.tool("commands publish {new} first")
    with cell.start("commands follow {new} me --oldest") as run:
        expect(run.wait_for(lambda: run.output == b"first\n", "the first command"), run.said)
        run.leave()
        cell.tool("commands publish {new} second")
        expect_broken_pipe(run.finish())
    expect_equal(acknowledged(cell), [1, 0], "acknowledgements")
    expect_equal(cell.tool("commands follow {new} me --count 1"), b"second\n", "what the next process gets")


def interactive_shell(cell):
    """Values, names, events of watches, and what the Tab key completes."""
    cell.client.create(cell.path)
    stdout = runs.terminal()
    with cell.start("shell", runs.Stream(os.dup(stdout.far)), stdout) as run:
        def shows(word):
            expect(run.wait_for(lambda: word in run.output, f"it shows {word}"), f"{run.said}: {run.output[-300:]}")

        shows(b"CONNECTED")
        run.type(cell.expand("addWatch {new}\rget /config\r").encode())
        shows(b"VALUE")
        cell.client.create(f"{cell.path}/{cell.world.name('EVENT')}")
        shows(b"EVENT")
        run.type(b"stat /names/\t")
        shows(b"NODE")
        run.type(b"\r")
        shows(b"numChildren")
        run.stop()
    expect_harmless(run.output, "VALUE EVENT NODE")


STORIES = {
    "queue take: the file is full after 7 items": take_until_file_is_full,
    "queue take: the reader leaves after 3 items": take_until_reader_leaves,
    "commands follow: the reader leaves after a command": follow_until_reader_leaves,
    "shell: interactive": interactive_shell,
}
