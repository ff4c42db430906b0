"""Shows that the checks can fail: each accepts a small repository, and complains of each mistake planted in it."""
import tempfile
from collections.abc import Callable
from pathlib import Path

from . import lengths, markdown, paths, questions, quotations, released

Check = Callable[[Path], list[str]]

SOUND = {
    "README.md": "# Top\n\n[a](docs/A.md#b-c-1) `[code](none)`\n\n```\n[code](none)\n| x\n```\n\n"
                 "| Measured | Is |\n|---|---|\n| a \\| b | 13.4 ms |\n",
    "docs/A.md": "# A\n\nSplit\nbrain, split-brain.\n\n## B, `c`\n\n## B, `c`\n\n```\n# Comment\n```\n\n"
                 "| Message | Do |\n|---|---|\n| `disk … is full` | x |\n",
    "docs/B.md": "# B\n\nsplit brain, split brain\n",
    "docs/C.md": "# C\n\nsplit brain, split brain\n",
    "docs/D.md": "# D\n\n`MultiLock.acquire()`, `Gate`, `LeaderLatch`, `SIGTERM`, `Some/Path`\n\n"
                 "| Curator | Conclave |\n|---|---|\n| `TheirGate` | `Gate` |\n",
    "docs/library/ExclusiveLock.md": "# Lock\n\n[Manual](../README.md)\n",
    "docs/library/GettingStarted.md": "# Guide\n\n[Manual](../README.md)\n",
    "docs/reference/Glossary.md": "# Glossary\n\n[Manual](../README.md)\n\n| Term |\n|---|\n" + 40 * "| a |\n",
    "docs/reference/Performance.md": "# Performance\n\n[Manual](../README.md)\n\n13.4\u00a0ms\n",
    "docs/README.md": "# Manual\n",
    "Tests/README.md": "# Tests\n",
    # A build folder is not part of the manual.
    "Tests/.build/README.md": 3_001 * "word ",
    "Sources/alerts.yml": "description: See docs/A.md#b-c.\n",
    "Sources/A.swift": 'log("disk \\(name) is full")\n',
    "Recipes/B.swift": "/// Unlike a Gate.\nstruct MultiLock {}\nstruct Gate {}\n",
    "CONTRIBUTING.md": "# Contributing\n\n### Data formats\n\n0.1.0, cdefad8\n\n### Other\n\n0.4.0, 10.0.1.0, 0.1.0.7\n",
    released.UPGRADING: "# Upgrading\n\n[Manual](../README.md)\n\n1. Rename\n   `gone`.\n",
    released.BREAKS: '[[break]]\nstep = "Rename `gone`"\nold = "gone()"\nnew = "present()"\n',
}


def search(root: Path) -> list[str]:
    return questions.check(root, {"split brain": "A"})


def click(root: Path) -> list[str]:
    return questions.check_clicks(root, {"What is B?": "A.md#b-c"})


def upgrade(root: Path) -> list[str]:
    manual = {released.STAND_INS: "", "A.md": "gone()", "B.md": "kept()"}
    return released.check_examples(root, manual, lambda texts: "error\n" * any("gone" in text for text in texts.values()))


NEEDLESS_BREAK = '[[break]]\nstep = "Rename"\nold = "{}"\nnew = "other()"\n[[break]]'

# The check, a file, a text in it, what replaces that text, and a part of the complaint.
MISTAKES: list[tuple[Check, str, str, str, str]] = [
    (markdown.check_links, "README.md", "docs/A.md", "docs/Z.md", "no such file"),
    (markdown.check_links, "README.md", "#b-c-1", "#b-c-2", "no such heading"),
    (markdown.check_links, "README.md", "#b-c-1", "#comment", "no such heading"),
    (markdown.check_links, "README.md", "docs/A.md#b-c-1", "#bottom", "no such heading"),
    (markdown.check_links, "README.md", "docs/A.md#b-c-1", "..", "leaves the repository"),
    (markdown.check_links, "README.md", "[a](docs/A.md#b-c-1)", "![a](a.png)", "no such file"),
    (markdown.check_links, "README.md", "[a](docs/A.md#b-c-1)", "[a]: Z.md", "no such file"),
    (markdown.check_links, "README.md", "[a](docs/A.md#b-c-1)", "<doc:A>", "DocC markup"),
    (markdown.check_links, "docs/B.md", "# B", "``Group``", "DocC markup"),
    (markdown.check_links, "docs/B.md", "# B", "vector<ACL>", "hides <ACL>"),
    (paths.check_named, "Sources/alerts.yml", "A.md", "Z.md", "no such file"),
    (paths.check_named, "Sources/alerts.yml", "#b-c", "#b-d", "no such heading"),
    (paths.check_index, "docs/library/GettingStarted.md", "[Manual](../README.md)", "", "link back"),
    (lengths.check, "Tests/README.md", "Tests", 3_000 * "word ", "Tests/README.md are more than 3,000"),
    (lengths.check, "docs/reference/Performance.md", "Performance", 4_500 * "word ", "more than 4,500"),
    (lengths.check, "README.md", "Top", 900 * "word ", "README.md are more than 900"),
    (lengths.check, "docs/library/ExclusiveLock.md", "Lock", 600 * "word ", "602 words"),
    (lengths.check, "docs/reference/Glossary.md", "|---|", "|---|\n| b |", "41 entries"),
    (markdown.check_tables, "README.md", "a \\| b", "`a | b`", "3 cells under 2"),
    (markdown.check_tables, "README.md", "| Is |", "| Is | Was |", "2 cells under 3"),
    (markdown.check_tables, "README.md", "|---|---|\n", "|---|---|\n\n", "outside a table"),
    (search, "docs/A.md", "brain", "mind", "does not find it"),
    (search, "README.md", "# Top", "# Split brain", "finds it after"),
    (click, "README.md", "docs/A.md#b-c-1", "docs/B.md", "more than 2 clicks"),
    (click, "docs/A.md", "## B, `c`", "## D", "no such heading"),
    (quotations.check_messages, "Sources/A.swift", "is full", "has no room", "no source file says"),
    (quotations.check_messages, "Sources/A.swift", "log(", "// log(", "no source file says"),
    (quotations.check_names, "docs/D.md", "MultiLock", "MultiLoc", "the name MultiLoc"),
    (quotations.check_names, "docs/D.md", "| `Gate`", "| `Gait`", "the name Gait"),
    (quotations.check_names, "Recipes/B.swift", "struct Gate {}", "", "the name Gate"),
    (quotations.check_figures, "docs/reference/Performance.md", "13.4", "113.4", "does not have 13.4 ms"),
    (quotations.check_figures, "README.md", "Measured", "Guessed", "no table"),
    (released.check_versions, "docs/B.md", "# B", "Since 0.3.0.", "names 0.3.0"),
    (released.check_versions, "Tests/README.md", "Tests", "a745ac62", "names a745ac6"),
    (released.check_versions, "CONTRIBUTING.md", "0.4.0", "0.2.0", "names 0.2.0"),
    (released.check_versions, released.UPGRADING, "Rename", "From 0.1.0, rename", "names 0.1.0"),
    (upgrade, released.UPGRADING, "Rename", "Keep", "has no step"),
    (upgrade, released.BREAKS, "gone()", "went()", "do not compile"),
    (upgrade, released.BREAKS, "[[break]]", NEEDLESS_BREAK.format("kept()"), "compile without replacing 'kept()'"),
    (upgrade, released.BREAKS, "[[break]]", NEEDLESS_BREAK.format("absent()"), "compile without replacing 'absent()'"),
]


def run(tested: Check, files: dict[str, str]) -> list[str]:
    with tempfile.TemporaryDirectory() as folder:
        for name, text in files.items():
            path = Path(folder, name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")
        return tested(Path(folder))


def check() -> list[str]:
    complaints = []
    for tested, name, old, new, expected in MISTAKES:
        complaints += [f"selftest: false alarm: {complaint}" for complaint in run(tested, SOUND)]
        found = run(tested, SOUND | {name: SOUND[name].replace(old, new)})
        if not any(expected in complaint for complaint in found):
            complaints.append(f"selftest: {tested.__name__} misses {new[:60]!r} in place of {old!r} in {name}")
    return complaints
