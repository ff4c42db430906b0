"""The part of `streams` on what commands read: the standard input, and values among the arguments."""

import codecs
import errno
import functools
import json
import os
import pathlib
import typing

from . import streams_runs as runs
from .harness import end_process, expect, expect_equal, wait_until
from .streams_world import LARGE

CANNOT_READ = b"cannot read the standard input"
OLD = b"the good value"


class Reader(typing.NamedTuple):
    """A command that reads its standard input."""

    line: str
    #: What the command has published in a cell.
    stored: typing.Callable
    #: What that is if it has published nothing.
    nothing: object
    #: For a command that reads lines: a text, and what it makes of it. The others store bytes as they are.
    text: str | None = None
    result: object = None
    has_old_value: bool = False


def value(cell):
    return cell.value(cell.path)


def only_item(cell):
    items = cell.items()
    return items[0] if len(items) == 1 else items


def proposed(cell):
    """What the participant has got."""
    if cell.value(f"/agreement/changes/{cell.id}") is None:
        return None
    return pathlib.Path(cell.world.site.folder, f"change-{cell.id}").read_bytes()


def children_values(cell):
    return {name: cell.value(f"{cell.path}/{name}") for name in cell.children(cell.path)}


def finished_workers(cell):
    workers = json.loads(cell.tool("progress show {new} --json"))["workers"]
    return [(worker["done"], worker["text"]) for worker in workers if worker["state"] == "finished"]


def published(cell):
    return cell.tool("commands follow {new} me --oldest --count 1").removesuffix(b"\n")


#: In UTF-16 the first has the byte of a line feed, the second that of a carriage return, and the third is a pair.
WORD = "\u010a\u010d\U0001f600é"
PROPOSE = "agree propose /agreement {id} %s --to {name:PARTY} --timeout 1m --wait"

READERS = [
    Reader("config set {new}", value, OLD, has_old_value=True),
    Reader("config set {new} -", value, OLD, has_old_value=True),
    Reader("queue put {new}", only_item, []),
    Reader(PROPOSE % "-", proposed, None),
    Reader("queue put {new} --lines", lambda cell: cell.items(), [], f"anna\n\n{WORD}\ntwo words\n\nlast\n",
           [b"anna", WORD.encode(), b"two words", b"last"]),
    Reader("shell", children_values, {}, f"create {{new}}\n\ncreate {{new}}/a {WORD}\ncreate {{new}}/b 'two words'\n",
           {"a": WORD.encode(), "b": b"two words"}),
    Reader("progress report {new} me", finished_workers, [], f"40 begun\n\nnearly {WORD}\n", [(40, f"nearly {WORD}")]),
]


def windows(text):
    return text.replace("\n", "\r\n")


#: How editors save a text.
FORMS = {
    "clean": str.encode,
    "no end of the last line": lambda text: text.removesuffix("\n").encode(),
    "CRLF": lambda text: windows(text).encode(),
    "UTF-8 with BOM": lambda text: codecs.BOM_UTF8 + text.encode(),
    "UTF-8 with BOM, CRLF": lambda text: codecs.BOM_UTF8 + windows(text).encode(),
    "UTF-16 LE, CRLF": lambda text: codecs.BOM_UTF16_LE + windows(text).encode("utf-16-le"),
    "UTF-16 BE": lambda text: codecs.BOM_UTF16_BE + text.encode("utf-16-be"),
}


def sample(reader, cell, form):
    """An input, and what must be stored after it."""
    if reader.text is not None:
        return FORMS[form](cell.expand(reader.text)), reader.result
    data = FORMS[form](f"first\n\n{WORD}\n")
    return data, data


def prepare(reader, cell):
    if reader.has_old_value:
        cell.client.create(cell.path, OLD)


def cannot_read(reader, stdin, reason, cell):
    prepare(reader, cell)
    with cell.start(reader.line, stdin(cell)) as run:
        run.finish()
    expect_equal(reader.stored(cell), reader.nothing, "what is published")
    expect(run.status == 1 and run.errors.count(CANNOT_READ) == 1, f"expected status 1 and one message; {run.said}")
    expect(os.strerror(reason).lower().encode() in run.errors.lower(), f"no \"{os.strerror(reason)}\"; {run.said}")


def expect_refusal(reader, run, cell):
    """A reader of lines names UTF-16 as the cause, and stores nothing."""
    expect(run.status == 1 and b"UTF-16" in run.errors, f"expected status 1 and a message about UTF-16; {run.said}")
    expect_equal(reader.stored(cell), reader.nothing, "what is published")


def reads_file(reader, form, cell):
    prepare(reader, cell)
    data, wanted = sample(reader, cell, form)
    if "UTF-16" in form and reader.text is not None:
        with cell.start(reader.line, runs.empty_pipe()) as run:
            run.write(data)
            run.end_input()
            return expect_refusal(reader, run.finish(), cell)
    cell.tool(reader.line, data)
    expect_equal(reader.stored(cell), wanted, "what is published")


def reads_large_file(reader, cell):
    cell.tool(reader.line, LARGE)
    expect(reader.stored(cell) == LARGE, "what is published differs")


def reads_pieces(reader, form, cell):
    """The pipe is empty at first, and again within the byte order mark, a character and the last line's end."""
    prepare(reader, cell)
    data, wanted = sample(reader, cell, form)
    within = data.index(WORD[2].encode("utf-16-le" if "UTF-16" in form else "utf-8")) + 3
    with cell.start(reader.line, runs.empty_pipe()) as run:
        for piece in (data[:1], data[1:within], data[within:-1], data[-1:]):
            run.wait_at_rest(cell.round_trip)
            run.write(piece)
        run.end_input()
        expect(run.finish().status == 0, run.said)
    expect_equal(reader.stored(cell), wanted, "what is published")


#: Latin-1, a byte that UTF-8 never has, half of a pair, and a character that is cut short.
BYTES = b"caf\xe9-\xff-\xed\xa0\x80-\xe2\x82"
ARGUMENT = BYTES.decode("utf-8", "surrogateescape")

#: Command lines with a value, the lines that prepare them, and where the value is afterwards.
ARGUMENTS = [
    ("queue put {new} %s", None, only_item),
    ("config set {new} %s", None, value),
    (PROPOSE, None, proposed),
    ("commands publish {new} %s", None, published),
    ("shell create {new} %s", None, value),
    ("shell set {new} %s", "shell create {new}", value),
]
SCRIPTS = ["create {new} %s\n", "create {new} '%s'\r\n", "create {new}\nset {new} %s\n"]


def stores_argument(line, before, stored, cell):
    if before:
        cell.tool(before)
    cell.tool(line % ARGUMENT)
    expect_equal(stored(cell), BYTES, "what is stored")


def stores_word_of_script(script, cell):
    cell.tool("shell", cell.expand(script).encode() % BYTES)
    expect_equal(value(cell), BYTES, "what is stored")


def stores_payload(option, cell):
    process = cell.background(f"members join {{new}} me {option % ARGUMENT}")
    wait_until(lambda: cell.value(cell.path + "/me") is not None, "the member has joined")
    expect_equal(cell.value(cell.path + "/me"), BYTES, "what is stored")
    end_process(process)


UNREADABLE = {
    "folder as input": (lambda cell: runs.input_from(cell.folder), errno.EISDIR),
    "closed input": (lambda _: runs.closed(0), errno.EBADF),
}


def rows():
    """Pairs of a title and its cells: pairs of a title and a function that takes a `Cell`."""
    bind = functools.partial
    for reader in READERS:
        cells = [(title, bind(cannot_read, reader, *how)) for title, how in UNREADABLE.items()]
        cells += [(form, bind(reads_file, reader, form)) for form in FORMS]
        cells += [(f"pipe that does not block, {form}", bind(reads_pieces, reader, form))
                  for form in ("clean", "UTF-8 with BOM, CRLF", *(["UTF-16 LE, CRLF"] if reader.text is None else []))]
        yield reader.line, cells + ([("large", bind(reads_large_file, reader))] if reader.text is None else [])
    for line, before, stored in ARGUMENTS:
        yield line % "BYTES", [("no UTF-8", bind(stores_argument, line, before, stored))]
    for script in SCRIPTS:
        yield f"shell <<< {script % 'BYTES'!r}", [("no UTF-8", bind(stores_word_of_script, script))]
    for option in ("--payload %s", "--payload=%s"):
        yield f"members join {option % 'BYTES'}", [("no UTF-8", bind(stores_payload, option))]
