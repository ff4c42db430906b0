"""Runs one case. `checks.py` starts this module in new namespaces, with the case, the programs and a folder."""

import sys
from collections.abc import Callable
from pathlib import Path

from embedded_cases.service import Service
from embedded_cases.verdict import Missed

from .members import kill_at_steps, rename, replace_dead, resize, roll_back, upgrade
from .outages import dedicated_names, embedded_names, searched_names
from .pods import stateful_set
from .restarts import directory, full_disk, overlap, slow_start
from .restores import lost_volume, old_copy, restore

CASES: dict[str, Callable[..., None]] = {
    case.__name__: case for case in (overlap, full_disk, slow_start, directory, embedded_names, dedicated_names,
                                     resize, rename, replace_dead, roll_back, kill_at_steps, upgrade, stateful_set,
                                     restore, old_copy, lost_volume, searched_names)}


def main(name: str, programs: str, folder: str, *counts: str) -> int:
    service = Service(Path(programs), Path(folder), is_short=False)
    try:
        CASES[name](service, *map(int, counts))
    except Missed as problem:
        print(problem, *(replica.log_tail() for replica in service.history.replicas[-4:]), sep="\n")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
