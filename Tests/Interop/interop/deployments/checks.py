"""Runs each case of `restarts.py` and `outages.py` in namespaces of its own, with the lab of `Benchmarks/embedded`."""

import os
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

from .. import harness
from ..harness import ROOT, Skipped, conclave_tool, expect, spawn, temporary_folder

#: A case is the first process of its PID namespace, so all its processes and mounts end with it.
ISOLATED = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]


def isolated(case: str, *counts: int, seconds: int = 600) -> Callable[[], str]:
    def check() -> str:
        if harness.proving:
            raise Skipped("Apache ZooKeeper has no embedded ensemble")
        if os.geteuid() != 0 or not all(map(shutil.which, ("unshare", "nsenter", "ip", "cc"))):
            raise Skipped("needs root, unshare, nsenter, ip and cc")
        programs = Path(conclave_tool()).resolve().parent
        expect((programs / "embedded-replica").exists(), f"build the product embedded-replica into {programs}")
        command = [sys.executable, "-m", f"{__package__}.cases", case, programs, temporary_folder(), *map(str, counts)]
        path = os.pathsep.join(os.path.join(ROOT, folder) for folder in ("Benchmarks", "Tests/Interop"))
        process = spawn([*ISOLATED, *command], env={**os.environ, "PYTHONPATH": path},
                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        output: str = process.communicate(timeout=seconds)[0]
        expect(process.returncode == 0, output)
        return output

    return check


CHECKS = [
    ("deploy-overlap", "20 restarts overlap the old process, and the replica is a member again", isolated("overlap", 20)),
    ("deploy-full-disk", "a member rejoins by itself when its full disk has room again", isolated("full_disk")),
    ("deploy-slow-start", "a call waits for a first quorum that takes longer than the connect timeout",
     isolated("slow_start")),
    ("deploy-directory", "a relative data directory survives a change of the working directory", isolated("directory")),
    ("deploy-names", "embedded members elect a new leader while names fail or hang", isolated("embedded_names")),
    ("deploy-names-dedicated", "dedicated servers and their clients fail over while names fail or hang",
     isolated("dedicated_names")),
]
LONG_CHECKS = [
    ("restarts-500", "500 restarts overlap the old process, half of them on a slow disk",
     isolated("overlap", 500, seconds=7200)),
]
