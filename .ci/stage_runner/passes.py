"""Remembers which stages have passed on which state of the working copy."""
import hashlib
import os
import subprocess
from pathlib import Path

from .stage import Stage

#: Variables that change what the checks test, such as the path of another tool.
RELEVANT_VARIABLES = ("CONCLAVE", "INTEROP_", "MODULES", "CALLS")


def fingerprint(root: Path) -> str | None:
    """A hash of all files that git does not ignore, committed or not, of the compiler, and of the relevant variables.

    Returns None outside of a git repository, where no stage is ever skipped.
    """
    listing = subprocess.run(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
                             cwd=root, capture_output=True, check=False)
    if listing.returncode != 0 or not listing.stdout:
        return None
    digest = hashlib.sha256(subprocess.run("swift --version", shell=True, capture_output=True, check=False).stdout)
    digest.update(repr(sorted(item for item in os.environ.items() if item[0].startswith(RELEVANT_VARIABLES))).encode())
    for name in sorted(set(listing.stdout.split(b"\0"))):
        path = root / os.fsdecode(name)
        if path.is_symlink() or path.is_file():
            content = os.fsencode(path.readlink()) if path.is_symlink() else path.read_bytes()
            digest.update(b"%s\0%o %d\0%s" % (name, path.lstat().st_mode, len(content), content))
    return digest.hexdigest()


class Passes:
    """One file for each stage, with the fingerprint on which the stage has last passed."""

    def __init__(self, root: Path, folder: Path, seed: int) -> None:
        self._root, self._folder, self._seed = root, folder, seed
        self._fingerprint = fingerprint(root)
        #: Whether a file has changed since the run began. Nothing is recorded then, because a build may be stale.
        self.has_tree_changed = False

    def contains(self, stage: Stage) -> bool:
        return self._file(stage).is_file() and self._file(stage).read_text() == self._key(stage)

    def forget(self, stage: Stage) -> None:
        self._file(stage).unlink(missing_ok=True)

    def record(self, stage: Stage) -> None:
        self.has_tree_changed |= fingerprint(self._root) != self._fingerprint
        if self._fingerprint and not self.has_tree_changed:
            self._file(stage).write_text(self._key(stage))

    def _file(self, stage: Stage) -> Path:
        return self._folder / f"{stage.name}.passed"

    def _key(self, stage: Stage) -> str:
        return f"{self._fingerprint} {self._seed if stage.uses_seed else 'fixed'}\n"
