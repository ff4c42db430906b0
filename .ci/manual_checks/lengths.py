"""Prints the length of the manual, and checks the budget of all Markdown files and the limits of single pages.

Words are counted as `wc -w` counts them, so code and the bars of tables are included.
"""
import re
from pathlib import Path

from . import markdown

TOTAL_WORD_LIMIT = 130_000
WORD_LIMITS = {"README.md": 900, "docs/library/GettingStarted.md": 3_100, "docs/library/ExclusiveLock.md": 600}
GLOSSARY_LIMIT = 40


def words(page: Path) -> int:
    return len(page.read_text(encoding="utf-8").split())


def measure(root: Path) -> list[tuple[str, int, int]]:
    """Returns a description, a count and a limit for each text that has a limit."""
    counts = [("words in all Markdown files", sum(map(words, markdown.files(root))), TOTAL_WORD_LIMIT)]
    counts += [(f"words in {name}", words(root / name), limit) for name, limit in WORD_LIMITS.items()]
    rows = re.findall(r"^\| ", (root / "docs/reference/Glossary.md").read_text(encoding="utf-8"), re.MULTILINE)
    return [*counts, ("entries in docs/reference/Glossary.md", len(rows) - 1, GLOSSARY_LIMIT)]


def check(root: Path) -> list[str]:
    return [f"{count:,} {what} are more than {limit:,}" for what, count, limit in measure(root) if count > limit]


def report(root: Path) -> list[str]:
    """Prints all counts, and returns the complaints of `check`."""
    for what, count, limit in measure(root):
        print(f"{count:7,} {what} (at most {limit:,})")
    return check(root)
