"""Every command of the tool with every kind of input and output: it behaves as `cat` does, and loses nothing.

The rows are in `streams_table.py` and `streams_inputs.py`. The commands come from the tool's help: one without a row
fails the check.
"""

import concurrent.futures
import functools
import itertools
import re

from . import harness, streams_inputs
from .harness import Failure, Skipped, Untimely, expect
from .streams_outputs import STORIES, Trials
from .streams_rows import Kind
from .streams_table import ROWS
from .streams_world import POISONS, Cell, Site, World
from .traits import Trait

#: Rows at a time. Much of a cell's time is waiting.
WORKERS = 4
FAULT_LIMIT = 60


def entries(lines):
    """The first words of the lines that are indented by two blanks."""
    return [found.group(1) for line in lines if (found := re.match(r"  (\S+)", line))]


def lines_after(heading, text):
    lines = text.decode().splitlines()
    return lines[lines.index(heading) + 1:] if heading in lines else []


def commands(cell):
    """All that the help names: commands without actions, commands with each action, and the commands of the shell."""
    names = entries(itertools.takewhile("Exit status:".__ne__, lines_after("Commands:", cell.tool("--help"))))
    expect(names, "`conclave --help` lists no commands")
    found = {f"shell {line.split()[0]}" for line in cell.tool("shell help").decode().splitlines() if line[:1] == "\t"}
    for name in names:
        text = cell.tool(f"{name} --help")
        actions = entries(itertools.takewhile(bool, lines_after("Actions:", text)))
        found |= {f"{name} {action}" for action in actions}
        # `schedule` has a form without an action too.
        if not actions or any(b"ACTION" not in form for form in text.split(b"\n\n")[0].split(b"conclave ")[1:]):
            found.add(name)
    return found


def gaps(known):
    """Where the table and the help do not fit."""
    named = {row.name for row in ROWS if not row.name.startswith("-") and row.arguments != "--help"}
    return ([f"{name}: it has no row in streams_table.py" for name in sorted(known - named)]
            + [f"{name}: it has a row, but the help does not name it" for name in sorted(named - known)])


def perform(title, cells):
    """The faults of one row."""
    faults = []
    for column, function in cells:
        try:
            function()
        except Failure as fault:
            faults.append((f"{title} | {column}: {fault}", isinstance(fault, Untimely)))
            # The other cells would wait as long.
            if isinstance(fault, Untimely):
                break
    return faults


def in_new_cell(function, world):
    function(Cell(world))


def check():
    if harness.proving:
        raise Skipped("judges the tool with its own server")
    with Site() as site, concurrent.futures.ThreadPoolExecutor(WORKERS) as pool:
        worlds = list(pool.map(World.fill, [World(site, label) for label in POISONS]))
        site.keep_files()
        known = commands(Cell(worlds[0]))
        table = [(row.title, Trials(row, worlds).cells()) for row in ROWS]
        others = [*streams_inputs.rows(), *((title, [("story", story)]) for title, story in STORIES.items())]
        table += [(title, [(column, functools.partial(in_new_cell, function, worlds[0])) for column, function in cells])
                  for title, cells in others]
        faults = [(gap, False) for gap in gaps(known)]
        try:
            faults += itertools.chain.from_iterable(pool.map(perform, *zip(*table, strict=True)))
        finally:
            # After an interrupt no further row begins.
            pool.shutdown(cancel_futures=True)
    summary = (f"{len(known)} commands and actions, {len(table)} rows "
               f"({sum(row.kind is Kind.SILENT for row in ROWS)} print nothing), {sum(len(row[1]) for row in table)} cells")
    if faults:
        kind = Untimely if all(is_untimely for _, is_untimely in faults) else Failure
        raise kind("\n".join([f"{len(faults)} faults in {summary}", *(text for text, _ in faults[:FAULT_LIMIT])]))
    return summary


CHECKS = [
    ("streams", "every command with outputs and inputs that fail, pipes that do not block, and terminals", check,
     Trait.SLOW),
]
