"""Runs a case in namespaces of its own, by starting this module there."""

import importlib
import os
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

from .. import harness
from .service import Service

#: A case is the first process of its PID namespace, so all its processes and mounts end with it.
ISOLATED = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]


def isolated(case: Callable[..., None], *counts: int, seconds: int = 600,
             prepare: Callable[[], object] = lambda: None) -> Callable[[], str]:
    """Returns a check. `prepare` runs outside the namespaces, and what it returns is the case's variable PREPARED."""
    def check() -> str:
        if harness.proving:
            raise harness.Skipped("Apache ZooKeeper has no embedded ensemble")
        if os.geteuid() != 0 or not all(map(shutil.which, ("unshare", "nsenter", "ip", "cc"))):
            raise harness.Skipped("needs root, unshare, nsenter, ip and cc")
        programs = Path(harness.program("embedded-replica")).resolve().parent
        command = [sys.executable, "-m", __name__, case.__module__, case.__name__, programs, harness.temporary_folder(),
                   *map(str, counts)]
        environment = {**os.environ, "PYTHONPATH": str(Path(__file__).parents[2]), "PREPARED": str(prepare())}
        process = harness.spawn([*ISOLATED, *command], env=environment, stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT, text=True)
        output: str = process.communicate(timeout=seconds)[0]
        harness.expect(process.returncode == 0, output)
        return output

    return check


def main(module: str, name: str, programs: str, folder: str, *counts: str) -> int:
    service = Service(Path(programs), Path(folder))
    try:
        with service.goals:
            getattr(importlib.import_module(module), name)(service, *map(int, counts))
    except harness.Failure as problem:
        print(problem, *(replica.log_tail() for replica in service.history.replicas[-5:]), sep="\n")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
