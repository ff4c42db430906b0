"""Derives a DocC catalogue from the pages in `docs/`.

DocC takes a link to `Page.md` for an address on the web and neither follows nor checks it, and a git host cannot follow
`doc:` links. So the pages are written for the git host, and this module rewrites them.
"""
import re
import shutil
from pathlib import Path

from . import markdown, paths

MODULE = "Recipes"
INDEX = "README.md"
OPTIONS = "@Options(scope: global) {\n    @AutomaticSeeAlso(disabled)\n}"
# Links match as a whole, so that code in their text is left alone.
API_NAME = re.compile(markdown.LINK.pattern + r"|`(?P<name>[A-Z]\w*(?:\.\w+)*(?:\((?:\w+:)*\))?)`")


def article(page: Path, symbols: set[str]) -> str:
    """The name of a page in the catalogue. DocC drops an article that has the name of a type."""
    if page.name == INDEX:
        return MODULE
    return page.stem + ("Guide" if page.stem.lower() in symbols else "")


def link(match: re.Match[str], page: Path, symbols: set[str]) -> str:
    """A Markdown link in DocC's form. Of a link to a file outside the manual, its text and its path remain."""
    is_image, text, target = match.groups()
    if markdown.SCHEME.match(target):
        return match[0]
    name, _, anchor = target.partition("#")
    if is_image:
        return f"![{text}]({Path(name).name})"
    goal = (page.parent / name).resolve() if name else page.resolve()
    docs = (page.parent if page.name == INDEX else page.parent.parent).resolve()
    if goal.suffix != ".md" or not goal.is_relative_to(docs) or goal.parent.name == "protocol":
        path = goal.relative_to(docs.parent).as_posix()
        return text if path in text else f"{text} (`{path}` in the repository)"
    if anchor:
        # An anchor that does not exist stays as it is, for DocC to report.
        title = markdown.headings(goal).get(anchor, anchor) if goal.exists() else anchor
        anchor = "#" + "-".join(re.sub(r"[^\w\- ]", "", title).replace("-", " ").split())
    return f"[{text}](doc:{article(goal, symbols)}{anchor})"


def api_link(match: re.Match[str], names: set[str]) -> str:
    """Turns code that starts with a type of the module into a symbol link, so that DocC reports an unknown member.

    A method that is named without its labels, such as `Schedule.run`, stands for all its overloads and stays code.
    """
    name = match["name"]
    if not name or name.partition(".")[0] not in names or any(known.startswith(name + "(") for known in names):
        return match[0]
    return f"``{name.replace('.', '/')}``"


def convert(page: Path, symbols: set[str], names: set[str]) -> str:
    """A page for DocC, in which names such as `Group.members()` link to the API reference."""
    out = []
    is_comparison = False
    for line, is_prose in markdown.lines(page):
        if line.startswith(paths.INDEX_LINK):
            # DocC has its own navigation, and would take this line for the page's abstract.
            continue
        if is_prose:
            line = markdown.LINK.sub(lambda match: link(match, page, symbols), line)
            # Tables with a column for Curator list foreign types that have the same names as Conclave's.
            is_comparison = line.startswith("|") and (is_comparison or "Curator" in markdown.cells(line))
            if not is_comparison and not line.startswith("#"):
                line = API_NAME.sub(lambda match: api_link(match, names), line)
        out.append(line)
    return "\n".join(out) + "\n"


def landing_page(index: str) -> str:
    """The converted index as the page of the module: its sections become groups of topics."""
    introduction, *sections = re.split(r"\n###? ", index.partition("\n")[2])
    out = [f"# ``{MODULE}``", "", OPTIONS, introduction, "## Topics"]
    for section in sections:
        names = re.findall(r"^- \[[^\]]*\]\((doc:\w+)\)", section, re.MULTILINE)
        if names:
            out += ["", "### " + section.partition("\n")[0], "", *(f"- <{name}>" for name in names)]
    return "\n".join(out) + "\n"


def write(pages: Path, catalogue: Path, names: set[str]) -> None:
    """Makes the folder `catalogue` from the manual in `pages`. `names` are the module's symbols, as `Type.member`."""
    symbols = {name.lower() for name in names if "." not in name}
    catalogue.mkdir()
    for page in markdown.manual(pages):
        text = convert(page, symbols, names)
        goal = catalogue / f"{article(page, symbols)}.md"
        goal.write_text(landing_page(text) if page.name == INDEX else text, encoding="utf-8")
    for image in (pages / "images").iterdir():
        shutil.copy(image, catalogue)
