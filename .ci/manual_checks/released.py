"""Checks that the examples in the last release's manual still compile, and that no page speaks of an older release.

The examples may need the changes in `.ci/breaks.toml`, each of which names its step in `Upgrading.md`.
"""
import re
import subprocess
import sys
import tempfile
import tomllib
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from . import markdown

#: The commit of version 0.4.0.
LAST_RELEASE = "14b568d9"
BREAKS = ".ci/breaks.toml"
UPGRADING = "docs/reference/Upgrading.md"
#: Declares what the examples use without saying what it is.
STAND_INS = ".ci/examples.swift"

#: The versions before 0.4.0, and their commits. The digits of an address such as 10.0.1.0 do not match.
OLD_RELEASE = re.compile(r"(?<![\d.])0\.[1-3]\.0(?!\.?\d)|\b(?:272c13c|cdefad8|e99d3c0|a745ac6|3fe1dd8|647d2a0|bb47b5e)")
#: The pages that may name those releases, each with the heading below which it may.
OLD_RELEASE_PLACES = {
    "CHANGELOG.md": "# Changelog",
    "CONTRIBUTING.md": "### Data formats",
    UPGRADING: "## Data of older releases",
}

#: The text of each page of a manual and of its stand-ins, by path.
Texts = Mapping[str, str]
#: Type-checks the examples in these texts, and returns the compiler's errors or an empty string.
Compiler = Callable[[Texts], str]


@dataclass(frozen=True)
class Break:
    """A deliberate break, as an entry of `BREAKS` describes it."""

    step: str
    old: str
    new: str


def read_manual(root: Path) -> Texts:
    files = [root / STAND_INS, root / "README.md", *markdown.manual(root / "docs")]
    return {file.relative_to(root).as_posix(): file.read_text(encoding="utf-8") for file in files}


def read_released_manual(root: Path) -> Texts:
    """Reads the last release's manual from the git history, and exits if the clone lacks it."""
    archive = subprocess.run(["git", "-C", root, "archive", LAST_RELEASE, STAND_INS, "README.md", "docs"],
                             stdout=subprocess.PIPE, check=False)
    if archive.returncode != 0:
        sys.exit(f"This check needs the commit {LAST_RELEASE}. In a shallow clone, run: git fetch --unshallow")
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["tar", "-x", "-C", folder], input=archive.stdout, check=True)
        return read_manual(Path(folder))


def read_breaks(root: Path) -> list[Break]:
    return [Break(**entry) for entry in tomllib.loads((root / BREAKS).read_text(encoding="utf-8")).get("break", [])]


def upgraded(text: str, breaks: Sequence[Break]) -> str:
    for each in breaks:
        text = text.replace(each.old, each.new)
    return text


def check_examples(root: Path, manual: Texts, compiler: Compiler) -> list[str]:
    """The examples of `manual` compile after all breaks, they need each break, and each break has its upgrade step."""
    breaks = read_breaks(root)
    steps = " ".join((root / UPGRADING).read_text(encoding="utf-8").split())
    complaints = [f"{BREAKS}: {UPGRADING} has no step that says {each.step!r}"
                  for each in breaks if not each.step.strip() or " ".join(each.step.split()) not in steps]
    texts = {name: upgraded(text, breaks) for name, text in manual.items()}
    if errors := compiler(texts):
        return [*complaints, f"{errors}These examples of {LAST_RELEASE} do not compile. List deliberate breaks in {BREAKS}."]
    for each in breaks:
        others = [other for other in breaks if other is not each]
        without = {name: upgraded(text, others) for name, text in manual.items()}
        # Pages do not see each other, so a page that this break leaves unchanged is known to compile.
        changed = {name: text for name, text in without.items() if text != texts[name]}
        if not changed or not compiler(without if STAND_INS in changed else {STAND_INS: texts[STAND_INS], **changed}):
            complaints.append(f"{BREAKS}: the examples compile without replacing {each.old!r}")
    return complaints


def check_versions(root: Path) -> list[str]:
    """Only the places in `OLD_RELEASE_PLACES` name a release before 0.4.0."""
    complaints = []
    for page in markdown.files(root):
        name, allowed_level = page.relative_to(root).as_posix(), 0
        for number, (line, is_prose) in enumerate(markdown.lines(page), 1):
            level = len(line) - len(line.lstrip("#")) if is_prose else 0
            if line == OLD_RELEASE_PLACES.get(name):
                allowed_level = level
            elif 0 < level <= allowed_level:
                allowed_level = 0
            if not allowed_level and (match := OLD_RELEASE.search(line)):
                complaints.append(f"{name}:{number}: names {match[0]}, a release before 0.4.0")
    return complaints
