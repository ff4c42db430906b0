"""What a row of the table of `streams` says, and the functions that prepare its cells and look at them afterwards."""

import enum
import json
import pathlib
import re
import typing

from .harness import expect_equal, word
from .streams_world import LARGE, YEARLY


class Kind(enum.Enum):
    PRINTS = "prints and ends"
    ENDLESS = "prints until it is ended"
    SERVES = "prints, and serves until it is ended"
    SILENT = "prints nothing"


class Row(typing.NamedTuple):
    kind: Kind
    #: The command, with its action if it has some.
    name: str
    arguments: str = ""
    #: Why it prints nothing.
    reason: str = ""
    #: The words behind the poison that a terminal must show.
    shows: str = ""
    #: Whether there is a second row with `--json`, and what that shows if it is not the same.
    json: bool | str = False
    status: int = 0
    #: Command lines or functions that prepare the cell.
    before: tuple = ()
    #: For what does not end: a text that it prints when it has said all.
    until: str = ""
    #: Makes the output of an endless command go on.
    change: str = ""
    #: Its standard input. Without it that is a folder, which shows that the command does not read.
    input: str | None = None
    #: Whether the words of the output differ from run to run, and not only its numbers.
    varies: bool = False
    #: Fails if something was lost together with the output.
    keeps: typing.Callable | None = None
    #: Returns a condition: the command still does its work.
    serves: typing.Callable | None = None
    #: For a command that waits for other processes before it prints. Returns a condition: they have done their part.
    ready: typing.Callable | None = None

    @property
    def line(self):
        is_script = self.name.startswith("shell") and self.input is not None
        return "shell" if is_script else f"{self.name} {self.arguments}".strip()

    @property
    def title(self):
        return self.line if self.input is None else f"{self.line} <<< {self.input!r}"


def prints(name, arguments="", **more):
    return Row(Kind.PRINTS, name, arguments, **more)


def endless(name, arguments, until, **more):
    return Row(Kind.ENDLESS, name, arguments, until=until, **more)


def serving(name, arguments, until, serves, **more):
    return Row(Kind.SERVES, name, arguments, until=until, serves=serves, **more)


def silent(name, arguments, reason, **more):
    return Row(Kind.SILENT, name, arguments, reason, **more)


# What prepares a cell, and what looks at it afterwards.

def empty_member(cell):
    pathlib.Path(cell.folder, "myid").write_text("1")


ITEMS = [f"item-{number:02}" for number in range(20)]
PUT = "queue put {new} " + " ".join(ITEMS)
PUBLISH = "commands publish {new} {text:ORDER}"
FOLLOW = "commands follow {new} {name:CLIENT} --oldest --count 1"
CREATE = "shell create {new} old"


def large_value(cell):
    cell.client.create(cell.path, LARGE)


def large_item(cell):
    cell.tool("queue put {new}", LARGE)


def change(cell):
    cell.world.write_change(cell.path, "r1")


def schedule(cell):
    cell.world.write_schedule(cell.path)


def scheduler(cell):
    """It has been on duty."""
    with cell.start(f"schedule {YEARLY} {{new}} -- true") as run:
        # Its first write names no timetable yet.
        run.wait_for(lambda: b'"next"' in (cell.value(cell.path + "/state") or b""), "the scheduler writes its timetable")
        run.stop()


def holder(cell):
    cell.client.create(cell.path + "/_c_1-lock-", cell.world.text("HOLDER").encode(), ephemeral=True, sequence=True,
                       makepath=True)


def has_items(wanted, form="fifo"):
    def check(cell):
        found = cell.items(form)
        expect_equal(len(found), len(wanted), "items left in the queue")
        expect_equal([item[:20] for item in found], [item[:20] for item in wanted], "their order")
        expect_equal(found == wanted, True, "whether they are unchanged")
    return check


def acknowledged(cell):
    return [len(json.loads(line)["acknowledged"]) for line in cell.tool("commands status {new} --json").splitlines()]


def has_not_acknowledged(cell):
    expect_equal(acknowledged(cell), [0], "acknowledgements")


def answers(port):
    return "Mode:" in (word(port, "srvr") or "")


def server_answers(cell):
    return lambda: answers(cell.port)


def quorum_answers(cell):
    def condition():
        path = pathlib.Path(cell.folder, "1", "zoo.cfg")
        port = path.exists() and re.search(r"(?m)(?:^clientPort=|;.*:)(\d+)$", path.read_text())
        return port and answers(int(port.group(1)))
    return condition


def is_committed(cell):
    return lambda: b"committed" in (cell.value(f"/agreement/changes/{cell.id}") or b"")


def mirror_copies(cell):
    cell.client.set(cell.path, b"new")
    return lambda: cell.value(f"{cell.path}-mirror/copy{cell.path}") == b"new"


def backup_copies(cell):
    mark = f"written later by {cell.id}".encode()
    cell.client.create(cell.path, mark)
    return lambda: any(mark in path.read_bytes() for path in pathlib.Path(cell.folder, "backup").glob("*.log"))


def has_child(below):
    return lambda cell: lambda: cell.children(cell.path + below)
