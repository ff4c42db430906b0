"""Runs the project's checks, and ends with a table of results.

  .ci/run              the gate, which a change must pass before it lands
  .ci/run quick        the part of the gate that compiles only once; run it before a commit
  .ci/run deep         the slow checks that follow a change of behaviour, and fresh seeds
  .ci/run pre-release  the checks of packages, platforms and other software, which only a release needs
  .ci/run STAGE ...    these stages, and the builds that they need

A stage that has already passed on the same files is skipped, so an interrupted run resumes.
"""
import argparse
import fcntl
import os
import random
import shutil
import signal
import sys
from collections.abc import Sequence
from pathlib import Path

from .passes import Passes
from .runner import Runner
from .stage import GROUPS, Stage, select

SEED_LIMIT = 10**12
#: Git sets these for its hooks. They would direct a stage's commands for a temporary repository at the working copy.
GIT_HOOK_VARIABLES = ("GIT_DIR", "GIT_INDEX_FILE", "GIT_WORK_TREE")


def parse(stages: Sequence[Stage]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(".ci/run", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="STAGE", help="a stage, or one of quick, gate, deep and pre-release")
    parser.add_argument("--list", action="store_true", help="describe the stages, and run none")
    parser.add_argument("--again", action="store_true", help="also run the stages that have already passed")
    parser.add_argument("--seed", type=int, default=random.randrange(SEED_LIMIT),
                        help="replay the fresh seeds of an earlier deep run")
    options = parser.parse_intermixed_args()
    for name in options.names:
        if name not in GROUPS and all(stage.name != name for stage in stages):
            parser.error(f"there is no stage {name!r}; --list shows them")
    if not 0 <= options.seed < SEED_LIMIT:
        parser.error(f"--seed must be from 0 to {SEED_LIMIT - 1}")
    return options


def main(stages: Sequence[Stage], root: Path) -> int:
    # A closed output ends the run without a traceback. The runner prints only while no command is running.
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    for name in GIT_HOOK_VARIABLES:
        os.environ.pop(name, None)
    options = parse(stages)
    if options.list:
        width = max(len(stage.name) for stage in stages)
        for stage in select(stages, options.names or list(GROUPS)):
            print(f"{stage.name:{width}} {stage.depth:11} {stage.summary}")
        return 0
    if missing := [program for program in ("git", "ps", "swift") if not shutil.which(program)]:
        print(f".ci/run: these programs are not in PATH: {', '.join(missing)}", file=sys.stderr)
        return 2
    folder = root / ".build" / "stages"
    folder.mkdir(parents=True, exist_ok=True)
    with open(folder / "lock", "w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            print(f".ci/run: another run is using {folder.parent}", file=sys.stderr)
            return 2
        return run(select(stages, options.names or ["gate"]), root, Passes(root, folder, options.seed), options)


def run(stages: Sequence[Stage], root: Path, passes: Passes, options: argparse.Namespace) -> int:
    if options.again:
        for stage in stages:
            passes.forget(stage)
    for kind in (signal.SIGTERM, signal.SIGHUP, signal.SIGQUIT):
        # A signal that nohup has made this process ignore stays ignored.
        if signal.getsignal(kind) is not signal.SIG_IGN:
            signal.signal(kind, signal.default_int_handler)
    runner = Runner(stages, root, passes, options.seed)
    try:
        return 0 if runner.run() else 1
    except KeyboardInterrupt:
        return 130
    finally:
        runner.print_table()
        if seeded := [stage.name for stage in stages if stage.uses_seed]:
            print(f"To replay the fresh seeds: .ci/run --again --seed {options.seed} {' '.join(seeded)}")
