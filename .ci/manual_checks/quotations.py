"""Checks what pages repeat from elsewhere: messages of the program, names from the code, and measured figures."""
import re
from collections.abc import Iterator
from pathlib import Path

from . import markdown

FIGURE = re.compile(r"(?<![\d,.])\d[\d,.]*\s(?:/s|ms|µs)")
# A capitalised word with a lower-case letter in it, such as `Gate` or `SequentialIDs`, but not `SIGTERM`.
TYPE_NAME = re.compile(r"\b[A-Z][A-Z0-9]*[a-z][A-Za-z0-9]*\b")
# Code that starts with a type, such as `Gate` or `Gate.open()`, unlike a path, a setting or a message.
TYPE_REFERENCE = re.compile(rf"`\[?{TYPE_NAME.pattern}[`.(<?\]]")
CODE_FILES = (
    "Package.swift", "Sources/**/*.swift", "Recipes/**/*.swift", "Sources/Deployment/**/*.y*ml",
)
# Names that the manual mentions and that only other projects define.
FOREIGN_NAMES = {
    "ActiveStandbyElector", "CuratorFrameworkFactory", "DistributedAtomicInteger", "DistributedDelayQueue",
    "DistributedPriorityQueue", "LeaderLatch", "Lock", "ReadLock", "SnapshotFormatter", "TxnLogToolkit",
    "WatchManagerOptimized", "WriteLock",
}


def code_files(root: Path, *patterns: str) -> list[Path]:
    """The files that match, except in the build folder of a nested package, which holds other projects' code."""
    return [file for pattern in patterns for file in root.glob(pattern) if ".build" not in file.relative_to(root).parts]


def rows(page: Path, heading: str) -> Iterator[tuple[int, list[str]]]:
    """The rows of the tables whose first heading is `heading`, with their line numbers."""
    first_heading = None
    for number, line in enumerate(markdown.prose(page), 1):
        if not line.startswith("|"):
            first_heading = None
        elif first_heading is None:
            first_heading = markdown.cells(line)[0]
        elif first_heading == heading and not markdown.is_rule(line):
            yield number, markdown.cells(line)


def check_messages(root: Path) -> list[str]:
    """Each piece of code in a column "Message" is in the strings of one source file. `…` stands for what varies."""
    sources = [
        "\n".join(re.findall(r'^(?! *//)[^"\n]*(".*")', file.read_text(encoding="utf-8"), re.MULTILINE))
        for file in code_files(root, "Sources/**/*.swift", "Recipes/**/*.swift")
    ]
    complaints = []
    for page in markdown.manual(root / "docs"):
        for number, row in rows(page, "Message"):
            for message in re.findall(r"`([^`]+)`", row[0]):
                parts = [part.strip() for part in message.split("…")]
                if not any(all(part in source for part in parts) for source in sources):
                    complaints.append(f"{page.relative_to(root)}:{number}: no source file says: {message}")
    return complaints


def check_names(root: Path) -> list[str]:
    """Each type in backticks occurs in the code outside `//` comments, names a test file, or is a foreign name."""
    known = FOREIGN_NAMES | {file.stem for file in root.glob("Tests/*/*Tests/**/*.swift")}
    for file in code_files(root, *CODE_FILES):
        known.update(TYPE_NAME.findall(re.sub(r"//.*", "", file.read_text(encoding="utf-8"))))
    complaints = []
    for page in [root / "README.md", *markdown.files(root / "docs")]:
        declared_in_examples = re.findall(r"^(?:struct|actor) (\w+)", page.read_text(encoding="utf-8"), re.MULTILINE)
        # In the tables of other libraries' names and of former names, only the last column has today's.
        own_cells = {number: row[-1] for heading in ("Curator", "Instead of") for number, row in rows(page, heading)}
        complaints += [
            f"{page.relative_to(root)}:{number}: neither the code nor FOREIGN_NAMES has the name {name}"
            for number, line in enumerate(markdown.prose(page), 1)
            for span in markdown.CODE.finditer(own_cells.get(number, line))
            if TYPE_REFERENCE.match(span[0])
            for name in TYPE_NAME.findall(span[0])
            if name not in known and name not in declared_in_examples
        ]
    return complaints


def check_figures(root: Path) -> list[str]:
    """Each figure in the README's table "Measured" is on the page on performance, which `Benchmarks/latest` writes."""

    def figures(text: str) -> list[str]:
        return FIGURE.findall(text.replace("\u00a0", " "))

    measured = figures((root / "docs/reference/Performance.md").read_text(encoding="utf-8"))
    table = list(rows(root / "README.md", "Measured"))
    if not table:
        return ['README.md: no table begins with the heading "Measured"']
    return [
        f"README.md:{number}: docs/reference/Performance.md does not have {figure}"
        for number, row in table
        for figure in figures(" | ".join(row))
        if figure not in measured
    ]
