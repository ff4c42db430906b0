"""The next times of generated cron expressions, from `conclave schedule next` and from PyPI's cronsim.

A difference counts only if a class of `cron_classes.py` explains it: cronsim must then give our times, all of them.
"""

import collections
import concurrent.futures
import json
import os
import random
import subprocess
import sys

from . import harness
from .cron_cases import Generator, local
from .cron_classes import COUNT, explain, referee
from .harness import (
    Failure,
    Skipped,
    conclave_tool,
    expect,
    expect_equal,
    temporary_folder,
)
from .traits import Trait

PACKAGE = "cronsim==2.8"
SEED = int(os.environ.get("INTEROP_SEED", "1"))
EXPRESSIONS = 5_000
#: So many must be taken by both and be equal as they are: the classes are exceptions.
LEAST_EQUAL_SHARE = 0.75
FAULT_LIMIT = 30


def install_referee():
    folder = temporary_folder()
    result = subprocess.run([sys.executable, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--no-deps",
                             "--target", folder, PACKAGE],
                            stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300, check=False)
    expect(result.returncode == 0, f"cannot install {PACKAGE}: {result.stderr.strip()[-300:]}")
    sys.path.insert(0, folder)


def ours(case):
    """Seconds since 1970; None if the expression is refused."""
    result = subprocess.run([conclave_tool(), "schedule", "next", "--zone", case.zone, "--after", case.after_text,
                             "-n", str(COUNT), "--json", "--", case.expression],
                            stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60, check=False)
    if result.returncode == 2 and "timetable" in result.stderr:
        return None
    expect(result.returncode == 0, f"{case}: status {result.returncode}: {result.stderr}")
    times = []
    for entry in map(json.loads, result.stdout.splitlines()):
        seconds, rest = divmod(entry["time"], 1_000)
        expect_equal((entry["text"].replace("Z", "+00:00"), rest), (local(seconds, case.zone).isoformat(), 0),
                     f"{case}: the text and the milliseconds of {entry['time']}")
        times.append(seconds)
    return times


def contrast(case, found, wanted):
    """The first time that differs."""
    def text(times, index):
        return "refuses" if times is None else local(times[index], case.zone).isoformat() if times[index:] else "ends"
    index = next((index for index, pair in enumerate(zip(found or (), wanted or (), strict=False)) if len(set(pair)) > 1), 0)
    return f"{case}: time {index + 1}: Conclave {text(found, index)}, cronsim {text(wanted, index)}"


def check():
    if harness.proving:
        raise Skipped("compares the tool with cronsim")
    install_referee()
    generator = Generator(random.Random(SEED))
    cases = {}
    while len(cases) < EXPRESSIONS * (5 if harness.thorough else 1):
        case = generator.case()
        cases.setdefault(case.expression, case)
    equal, refused, classes, faults = 0, 0, collections.defaultdict(list), []
    pool = concurrent.futures.ThreadPoolExecutor(2)
    try:
        for case, found in zip(cases.values(), pool.map(ours, cases.values()), strict=True):
            wanted = referee(case)
            if found == wanted:
                equal, refused = equal + (found is not None), refused + (found is None)
            elif names := explain(case, found):
                for name in names:
                    classes[name].append((len(names), len(case.expression), contrast(case, found, wanted)))
            else:
                faults.append(contrast(case, found, wanted))
    finally:
        pool.shutdown(cancel_futures=True)
    lines = [(f"{len(cases)} expressions in {len({case.zone for case in cases.values()})} zones, seed {SEED}: "
              f"{equal} with the same {COUNT} times, {refused} refused by both, "
              f"{len(cases) - equal - refused - len(faults)} in one or more of these classes")]
    lines += [f"{len(examples):5}  {name}\n         {min(examples)[2]}" for name, examples in sorted(classes.items())]
    if faults:
        raise Failure("\n".join([f"{len(faults)} differences are in no class:", *faults[:FAULT_LIMIT], *lines]))
    expect(equal >= LEAST_EQUAL_SHARE * len(cases), "\n".join(["too few are equal", *lines]))
    return "\n".join(lines)


CHECKS = [("cron", f"the next times of {EXPRESSIONS:,} generated expressions are those of cronsim", check, Trait.SLOW)]
