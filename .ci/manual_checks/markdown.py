"""Reads Markdown as a git host shows it, and checks links and tables."""
import os
import re
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import unquote

CODE = re.compile(r"(?<!`)(`+)(?!`).+?(?<!`)\1(?!`)")
LINK = re.compile(r"(!?)\[([^\[\]]*)\]\(([^)\s]+)\)")
# Inline links and images, definitions of references, and HTML.
TARGET = re.compile(r'\]\(<?([^)\s>]+)|^ {0,3}\[[^\]^]+\]: +(\S+)|\b(?:href|src)="([^"]+)"')
DOCC_ONLY = re.compile(r"[<(]doc:|^\s*@[A-Z]\w+.*[{)]$")
SYMBOL_LINK = re.compile(r"``[A-Z][^`\s]*``")
# A git host takes a word in angle brackets for an HTML tag, and hides it.
HIDDEN_WORD = re.compile(r"(?<!\\)<(?!br>)[A-Za-z][\w -]*>")
SCHEME = re.compile(r"[a-z][a-z0-9+.-]*:")


def files(root: Path) -> list[Path]:
    """Every Markdown file below `root`, except in hidden folders such as those of git and of builds."""
    found: list[Path] = []
    for folder, folders, names in os.walk(root):
        folders[:] = [name for name in folders if name == ".ci" or not name.startswith(".")]
        found += [Path(folder, name) for name in names if name.endswith(".md")]
    return sorted(found)


def manual(docs: Path) -> list[Path]:
    """The pages of the manual in the folder `docs`, with its index. The descriptions of protocols do not count."""
    return [page for page in files(docs) if page.parent != docs / "protocol"]


def lines(page: Path) -> Iterator[tuple[str, bool]]:
    """The lines of a page, each with whether it is prose and not part of a fenced block."""
    fence = ""
    for line in page.read_text(encoding="utf-8").splitlines():
        mark = re.match(r"\s*(`{3,}(?!.*`)|~{3,})", line)
        yield line, not fence and not mark
        if mark and not fence:
            fence = mark[1]
        elif fence and line.strip().startswith(fence) and not line.strip().strip(fence[0]):
            fence = ""


def prose(page: Path) -> list[str]:
    """The lines of a page; those of fenced blocks are empty, so that line numbers stay."""
    return [line if is_prose else "" for line, is_prose in lines(page)]


def headings(page: Path) -> dict[str, str]:
    """The headings of a page by the anchors that GitHub gives them."""
    found: dict[str, str] = {}
    seen: Counter[str] = Counter()
    for line in prose(page):
        if match := re.match(r"#{1,6} +(.*?) *$", line):
            title = LINK.sub(r"\2", match[1])
            anchor = re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-")
            found[f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor] = title
            seen[anchor] += 1
    return found


def link_fault(root: Path, page: Path, target: str) -> str | None:
    """Why a relative link of `page` leads nowhere, or `None` if it resolves."""
    name, _, anchor = unquote(target).partition("#")
    goal = (page.parent / name).resolve() if name else page.resolve()
    if not goal.is_relative_to(root.resolve()):
        return "leaves the repository"
    if not goal.exists():
        return "no such file"
    if goal.is_dir():
        goal /= "README.md"
    if anchor and goal.suffix == ".md" and not (goal.exists() and anchor in headings(goal)):
        return "no such heading"
    return None


def check_links(root: Path) -> list[str]:
    """Every relative link leads to a file, and to a heading if it names one. No page has markup that a git host hides."""
    complaints = []
    for page in files(root):
        for number, line in enumerate(prose(page), 1):
            place, text = f"{page.relative_to(root)}:{number}", CODE.sub("code", line)
            if DOCC_ONLY.search(text) or (page.is_relative_to(root / "docs") and SYMBOL_LINK.search(line)):
                complaints.append(f"{place}: DocC markup, which a git host does not show")
            if hidden := HIDDEN_WORD.search(text):
                complaints.append(f"{place}: a git host hides {hidden[0]}; put it in backticks")
            for match in TARGET.finditer(text):
                target = match[1] or match[2] or match[3]
                if not SCHEME.match(target) and (fault := link_fault(root, page, target)):
                    complaints.append(f"{place}: {target}: {fault}")
    return complaints


def cells(row: str) -> list[str]:
    """The cells of a row. As on a git host, a bar separates them even inside code, unless it is escaped."""
    inner = re.sub(r"^\||(?<!\\)\|$", "", row.strip())
    return [cell.strip() for cell in re.split(r"(?<!\\)\|", inner)]


def is_rule(row: str) -> bool:
    """Whether this is the line of dashes below the headings of a table."""
    return "|" in row and all(re.fullmatch(r":?-+:?", cell) for cell in cells(row))


def check_tables(root: Path) -> list[str]:
    """Every row of a table has as many cells as the table has headings."""
    complaints = []
    for page in files(root):
        rows, columns = prose(page), 0
        for number, (row, following) in enumerate(zip(rows, [*rows[1:], ""]), 1):
            place = f"{page.relative_to(root)}:{number}"
            if not row.strip():
                columns = 0
            elif not columns and is_rule(following):
                columns = len(cells(row))
            elif columns and len(cells(row)) != columns:
                complaints.append(f"{place}: {len(cells(row))} cells under {columns} headings")
            elif not columns and row.startswith("|"):
                complaints.append(f"{place}: a row outside a table")
    return complaints
