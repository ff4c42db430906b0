"""Heavy load and returning followers over distant and slow links cause no election and end no session."""

import itertools
import random
import time

from .bench import Bench
from .load import Load, filled
from .machine import busy_percent, processor_times
from .servers import IDS, Link, Servers, others, until

LINKS = [Link(0), Link(30), Link(150), Link(300), Link(megabits=5)]
#: More than the 500 transactions that a leader keeps in memory for a follower that returns.
SNAPSHOT_WRITES = 600
RETURN_SECONDS = 60


def run(bench: Bench, links: list[Link], seconds: float) -> None:
    tree = filled(bench)
    for thread in [bench.thread(case, bench, tree, link, seconds) for link in links]:
        thread.join()


def case(bench: Bench, tree: Servers, link: Link, seconds: float) -> None:
    with Servers(bench, f"links-{link}", tree) as servers:
        servers.wire(link)
        begin = time.time()
        servers.launch(*IDS)
        leader = servers.leader(*IDS)
        if not leader:
            return bench.goals.report(False, f"links {link}: the three do not serve within 30 s", servers.story(begin))
        begin, epoch, ticks = time.time(), servers.epoch(), processor_times()
        load = Load(servers)
        load.add_bystanders()
        load.add_readers(leader)
        load.add_small_writer(leader, 25, 0.4)
        # Three large writes keep a link of 5 Mbit/s full for 5 s. Every 20 s, that leaves room for a snapshot.
        load.add_large_writers(max(10, 100 / link.megabits) if link.megabits else 10)
        returns = replace_followers(servers, load, time.monotonic() + seconds)
        load.finish()

        is_whole = servers.leader(*IDS) is not None
        # A leader that has stepped down counts also if no epoch has followed.
        elections = max(servers.epoch() - epoch, len(servers.lines("roleLost", begin, (leader,))))
        snapshots = servers.ensemble[leader].metrics().get("zk_snap_count", "unknown")
        is_met = elections == 0 and not load.endings and is_whole and not load.away
        is_idle = not all(load.count(work) for work in ("large writes", "expensive reads", "small writes"))
        text = (f"links {link}: {elections} elections, {len(load.endings)} ended sessions in {time.time() - begin:.0f} s; "
                f"{returns} returns of followers ({snapshots} snapshots), "
                f"{len(servers.lines('roleLost', begin, others(leader)))} times a follower lost its leader; {load.summary()}; "
                f"processors {busy_percent(ticks):.0f}% busy")
        text += "".join(f"; server {id_} was not back within {RETURN_SECONDS} s" for id_ in load.away)
        text += "" if is_whole else "; not all three serve at the end"
        text += "; a kind of work was never done" if is_idle else ""
        trouble = min([servers.first_trouble(begin), *load.endings])
        bench.goals.report(is_met and not is_idle, text, servers.story(begin, trouble))


def replace_followers(servers: Servers, load: Load, deadline: float) -> int:
    """Kills one follower after the other and starts it again, until the time is up or one stays out. Returns how often."""
    def wait(seconds: float) -> None:
        time.sleep(max(0, min(seconds, deadline - time.monotonic())))

    def outlast_memory() -> None:
        enough = load.count("small writes") + SNAPSHOT_WRITES
        until(lambda: load.count("small writes") >= enough, deadline - time.monotonic(), 0.2)

    returns = 0
    for absence_seconds in itertools.cycle([1, None, 5]):
        wait(random.uniform(6, 12))
        if time.monotonic() >= deadline:
            break
        leader = servers.leader(*IDS)
        if not leader:
            continue
        follower = others(leader)[returns % 2]
        load.away.add(follower)
        servers.kill(follower)
        if absence_seconds is None:
            outlast_memory()
        else:
            wait(absence_seconds)
        servers.launch(follower)
        if not servers.leader(*IDS, seconds=RETURN_SECONDS):
            break
        load.away.remove(follower)
        returns += 1
    return returns
