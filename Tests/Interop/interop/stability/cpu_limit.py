"""Servers under a container's CPU limit, with bursts of load: one election does not bring on the next."""

import contextlib
import itertools
import os
import time
from collections.abc import Iterator
from pathlib import Path

from ..harness import Failure
from .bench import Bench
from .load import Load, filled
from .servers import IDS, Servers, until

#: The period that Kubernetes and Docker use.
PERIOD_MICROSECONDS = 100_000
#: Two elections with less time between them are a chain.
CHAIN_SECONDS = 30


def run(bench: Bench, seconds: float, millicores: int) -> None:
    with contextlib.ExitStack() as stack:
        groups = {id_: stack.enter_context(limited(id_, millicores)) for id_ in IDS}
        servers = stack.enter_context(Servers(bench, "cpu-limit", filled(bench)))
        for id_, group in groups.items():
            servers.prefixes[id_] = ["sh", "-c", 'echo $$ >"$0" && exec "$@"', os.path.join(group, "cgroup.procs")]
        name, begin = f"cpu-limit {millicores}m", time.time()
        servers.launch(*IDS)
        leader = servers.leader(*IDS, seconds=60)
        if not leader:
            return bench.goals.report(False, f"{name}: the three do not serve within 60 s", servers.story(begin))
        if not until(lambda: servers.lines("leading"), 10):
            raise Failure(f"{name}: the log lacks the first election, so later ones would go unnoticed too")
        begin = time.time()
        load = Load(servers)
        load.add_bystanders()
        load.add_readers(leader)
        load.add_large_writers(20)
        for id_ in IDS:
            load.add_small_writer(id_, 20_000, 10)
        time.sleep(seconds)
        load.finish()

        is_whole = servers.leader(*IDS) is not None
        elections = [line.moment for line in servers.lines("leading", begin)]
        chained = [earlier for earlier, later in itertools.pairwise(elections) if later - earlier < CHAIN_SECONDS]
        text = (f"{name}: {len(elections)} elections, {len(chained)} within {CHAIN_SECONDS} s of another, "
                f"{len(load.endings)} ended sessions in {time.time() - begin:.0f} s; "
                f"the first leader was throttled in {throttled_percent(groups[leader]):.0f}% of the periods; "
                f"{load.summary()}{'' if is_whole else '; not all three serve at the end'}")
        trouble = servers.first_trouble(max(begin, chained[0] - CHAIN_SECONDS) if chained else begin)
        bench.goals.report(not chained and is_whole, text, servers.story(begin, trouble))


def own_group() -> tuple[str, bool]:
    """The folder of the cgroup that rules this process's processor time, and whether that is of version 2."""
    with open("/proc/self/cgroup") as file:
        paths = {name: line.rstrip("\n").split(":", 2)[2] for line in file for name in line.split(":")[1].split(",")}
    is_unified = "cpu" not in paths
    path = paths.get("" if is_unified else "cpu")
    with open("/proc/self/mountinfo") as file:
        for words in map(str.split, file):
            root, place, kind, options = words[3], words[4], words[-3], words[-1].split(",")
            is_right = kind == "cgroup2" if is_unified else kind == "cgroup" and "cpu" in options
            if path and is_right and os.path.commonpath([root, path]) == root:
                return os.path.normpath(os.path.join(place, os.path.relpath(path, root))), is_unified
    raise Failure("cpu-limit: the cgroup of this process is not mounted")


def nearest_with_cpu_controller(group: str) -> str:
    """The nearest cgroup of version 2, from this one upward, whose children can have a CPU limit.

    In version 2, a cgroup other than the root cannot both have processes and hand controllers down to its children.
    """
    for folder in (Path(group), *Path(group).parents):
        controllers = folder / "cgroup.subtree_control"
        if controllers.exists() and "cpu" in controllers.read_text().split():
            return str(folder)
    raise Failure(f"cpu-limit: neither the cgroup {group} nor a visible ancestor hands the cpu controller down")


@contextlib.contextmanager
def limited(id_: int, millicores: int) -> Iterator[str]:
    """A new cgroup with a CPU limit. Nothing is changed in its parent, not even which controllers that hands down."""
    parent, is_unified = own_group()
    if is_unified:
        parent = nearest_with_cpu_controller(parent)
    group = os.path.join(parent, f"conclave-stability-{os.getpid()}-{id_}")
    quota = PERIOD_MICROSECONDS * millicores // 1000
    limits = ({"cpu.max": f"{quota} {PERIOD_MICROSECONDS}"} if is_unified
              else {"cpu.cfs_period_us": str(PERIOD_MICROSECONDS), "cpu.cfs_quota_us": str(quota)})
    with contextlib.ExitStack() as stack:
        try:
            os.mkdir(group)
            stack.callback(remove, group)
            for name, value in limits.items():
                with open(os.path.join(group, name), "r+") as file:
                    file.write(value)
        except OSError as error:
            raise Failure(f"cpu-limit: no cgroup with a CPU limit can be made below {parent}: {error}") from error
        yield group


def remove(group: str) -> None:
    def is_empty() -> bool:
        with open(os.path.join(group, "cgroup.procs")) as file:
            return not file.read()
    until(is_empty, 10)
    os.rmdir(group)


def throttled_percent(group: str) -> float:
    with open(os.path.join(group, "cpu.stat")) as file:
        counts = {name: int(value) for name, value in map(str.split, file)}
    return 100 * counts["nr_throttled"] / max(1, counts["nr_periods"])
