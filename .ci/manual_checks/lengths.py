"""Prints the length of the manual, and checks that the pages for newcomers stay short.

Words are counted as `wc -w` counts them, so code and the bars of tables are included.
"""
import re
from pathlib import Path

from . import markdown

GENERATED = {"reference/CommandLineTool.md", "reference/ConfigurationKeys.md", "reference/Limits.md"}
WORD_LIMITS = {("README.md", "docs/library/GettingStarted.md"): 4_000, ("docs/library/ExclusiveLock.md",): 600}
GLOSSARY_LIMIT = 40


def words(page: Path) -> int:
    return len(page.read_text(encoding="utf-8").split())


def measure(root: Path) -> list[tuple[str, int, int]]:
    """Returns a description, a count and a limit for each text that has a limit."""
    counts = [(f"words in {' and '.join(names)}", sum(words(root / name) for name in names), limit)
              for names, limit in WORD_LIMITS.items()]
    rows = re.findall(r"^\| ", (root / "docs/reference/Glossary.md").read_text(encoding="utf-8"), re.MULTILINE)
    return [*counts, ("entries in docs/reference/Glossary.md", len(rows) - 1, GLOSSARY_LIMIT)]


def check(root: Path) -> list[str]:
    return [f"{count:,} {what} are more than {limit:,}" for what, count, limit in measure(root) if count > limit]


def report(root: Path) -> list[str]:
    """Prints all counts, and returns the complaints of `check`."""
    for what, count, _ in measure(root):
        print(f"{count:7,} {what}")
    pages = markdown.manual(root / "docs")
    print(f"{sum(map(words, pages)):7,} words in all {len(pages)} pages, without those on protocols")
    for part in (root / "docs/README.md").read_text(encoding="utf-8").split("\n## ")[1:]:
        names = set(re.findall(r"\]\(([^)#]+\.md)", part)) - GENERATED
        total = sum(words(root / "docs" / name) for name in names)
        print(f'{total:7,} words in the hand-written pages listed under "{part.splitlines()[0]}"')
    return check(root)
