"""Remembers which stages have passed on which state of the working copy."""
import hashlib
import os
import subprocess
from pathlib import Path

from .stage import Stage

#: Variables that change what the checks test, such as the path of another tool.
RELEVANT_VARIABLES = ("CONCLAVE", "INTEROP_", "MODULES", "CALLS")


def source_files(root: Path) -> list[Path]:
    """Returns all files that git does not ignore, committed or not."""
    listing = subprocess.run(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
                             cwd=root, capture_output=True, check=False)
    paths = {root / os.fsdecode(name) for name in listing.stdout.split(b"\0") if listing.returncode == 0}
    return sorted(path for path in paths if path.is_symlink() or path.is_file())


def modification_times(root: Path) -> list[int]:
    """These times reveal a change that was undone again, as by `git stash` and `git stash pop`."""
    return [path.lstat().st_mtime_ns for path in source_files(root)]


def fingerprint(root: Path) -> str | None:
    """A hash of the source files, of the compiler, and of the relevant variables.

    Returns None outside of a git repository, where no stage is ever skipped.
    """
    if not (paths := source_files(root)):
        return None
    digest = hashlib.sha256(subprocess.run("swift --version", shell=True, capture_output=True, check=False).stdout)
    digest.update(repr(sorted(item for item in os.environ.items() if item[0].startswith(RELEVANT_VARIABLES))).encode())
    for path in paths:
        name = os.fsencode(path.relative_to(root))
        content = os.fsencode(path.readlink()) if path.is_symlink() else path.read_bytes()
        digest.update(b"%s\0%o %d\0%s" % (name, path.lstat().st_mode, len(content), content))
    return digest.hexdigest()


class Passes:
    """One file for each stage, with the fingerprint on which the stage has last passed."""

    def __init__(self, root: Path, folder: Path, seed: int) -> None:
        self._root, self._folder, self._seed = root, folder, seed
        self._times, self._fingerprint = modification_times(root), fingerprint(root)
        #: Whether a file has changed since the run began. Nothing is recorded then, because a build may be stale.
        self.has_tree_changed = False

    def contains(self, stage: Stage) -> bool:
        return self._file(stage).is_file() and self._file(stage).read_text() == self._key(stage)

    def forget(self, stage: Stage) -> None:
        self._file(stage).unlink(missing_ok=True)

    def record(self, stage: Stage) -> None:
        self.has_tree_changed |= fingerprint(self._root) != self._fingerprint
        self.has_tree_changed |= modification_times(self._root) != self._times
        if self._fingerprint and not self.has_tree_changed:
            self._folder.mkdir(parents=True, exist_ok=True)
            self._file(stage).write_text(self._key(stage))

    def _file(self, stage: Stage) -> Path:
        return self._folder / f"{stage.name}.passed"

    def _key(self, stage: Stage) -> str:
        return f"{self._fingerprint} {self._seed if stage.uses_seed else 'fixed'}\n"
