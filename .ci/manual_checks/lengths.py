"""Prints the length of the manual, and checks that each page stays within the limit for its kind.

Words are counted as `wc -w` counts them, so code and the bars of tables are included.
"""
import re
from pathlib import Path

from . import markdown

#: The limit for the pages whose paths begin with each prefix. The first prefix that matches applies.
WORD_LIMITS = {
    "README.md": 900,
    "docs/library/GettingStarted.md": 3_100,
    "docs/library/ExclusiveLock.md": 600,
    "docs/library/": 1_800,
    "docs/operations/": 1_800,
    # This page is generated from the tool's help.
    "docs/reference/CommandLineTool.md": 9_500,
    "docs/reference/": 4_500,
    "docs/protocol/": 9_500,
    "": 3_000,
}
GLOSSARY_LIMIT = 40


def words(page: Path) -> int:
    return len(page.read_text(encoding="utf-8").split())


def measure(root: Path) -> list[tuple[str, int, int]]:
    """Returns a description, a count and a limit for each text that has a limit."""
    pages = {page.relative_to(root).as_posix(): words(page) for page in markdown.files(root)}
    counts = [(f"words in {name}", count, next(limit for prefix, limit in WORD_LIMITS.items() if name.startswith(prefix)))
              for name, count in pages.items()]
    rows = re.findall(r"^\| ", (root / "docs/reference/Glossary.md").read_text(encoding="utf-8"), re.MULTILINE)
    return [*counts, ("entries in docs/reference/Glossary.md", len(rows) - 1, GLOSSARY_LIMIT)]


def check(root: Path) -> list[str]:
    return [f"{count:,} {what} are more than {limit:,}" for what, count, limit in measure(root) if count > limit]


def report(root: Path) -> list[str]:
    """Prints the total and the counts that are near their limits, and returns the complaints of `check`."""
    print(f"{sum(map(words, markdown.files(root))):7,} words in all Markdown files")
    for what, count, limit in measure(root):
        if count > 0.9 * limit:
            print(f"{count:7,} {what} (at most {limit:,})")
    return check(root)
