"""Checks the ways into the manual that are not links: paths in messages, alerts and comments. Also checks the way back."""
import os
import re
from collections.abc import Iterator
from pathlib import Path

from . import markdown

INDEX_LINK = "[Manual](../README.md)"
PAGE_PATH = re.compile(r"(?<![\w-])docs/[\w/]+\.md(?:#[\w-]+)?")
# The self-test names pages that do not exist.
EXEMPT = ".ci/manual_checks/selftest.py"


def text_files(root: Path) -> Iterator[tuple[Path, str]]:
    """Every text file below `root` with its contents, except in hidden folders such as those of git and of builds."""
    for folder, folders, names in os.walk(root):
        folders[:] = sorted(name for name in folders if name in (".ci", ".github") or not name.startswith("."))
        for file in (Path(folder, name) for name in sorted(names)):
            if file.is_file() and file != root / EXEMPT and b"\0" not in (data := file.read_bytes()):
                yield file, data.decode(errors="replace")


def check_named(root: Path) -> list[str]:
    """Every path of a page that a message, an alert, a comment or a script names exists, and so does its heading."""
    return [
        f"{file.relative_to(root)}:{text.count(chr(10), 0, match.start()) + 1}: {match[0]}: {fault}"
        for file, text in text_files(root)
        if "docs/" in text
        for match in PAGE_PATH.finditer(text)
        if (fault := markdown.link_fault(root, root / "README.md", match[0]))
    ]


def check_index(root: Path) -> list[str]:
    """Every page in a folder of the manual links back to the index, directly below its title."""
    return [
        f"{page.relative_to(root)}:3: the page does not link back to the index with {INDEX_LINK}"
        for page in sorted(root.glob("docs/*/*.md"))
        if not "".join(markdown.prose(page)[2:3]).startswith(INDEX_LINK)
    ]
