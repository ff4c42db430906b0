"""A leader that hangs in any phase is replaced within a second and seven round trips."""

import enum
import os
import random
import signal
import statistics
import threading
import time
from typing import NamedTuple

from ..harness import Failure
from .bench import Bench
from .servers import IDS, Link, Servers, others, until
from .session import Session, creating, setting
from .tap import Packet, Strike, Tap

#: A round is given up this long after its goal.
OVERTIME_SECONDS = 2
SETUP_SECONDS = 20


class Fault(enum.Enum):
    HANG = enum.auto()
    DISK = enum.auto()
    PORT = enum.auto()


class Phase(NamedTuple):
    #: The packet at which the fault strikes; `None` for a moment at which all three serve.
    packet: Packet | None
    fault: Fault = Fault.HANG
    #: Whether server 1 lacks so much that it needs a snapshot.
    lags: bool = False
    #: Whether server 1 starts only when the others serve.
    is_late: bool = False


PHASES = {
    "followerinfo": Phase(Packet.FOLLOWERINFO),
    "leaderinfo": Phase(Packet.LEADERINFO),
    "ackepoch": Phase(Packet.ACKEPOCH),
    "diff": Phase(Packet.DIFF),
    "snap": Phase(Packet.SNAP, lags=True),
    "newleader": Phase(Packet.NEWLEADER),
    "joining-diff": Phase(Packet.DIFF, is_late=True),
    "joining-snap": Phase(Packet.SNAP, lags=True, is_late=True),
    "serving": Phase(None),
    # The leader writes the new epoch when it has the first FOLLOWERINFO.
    "epoch-disk": Phase(Packet.FOLLOWERINFO, Fault.DISK),
    "quorum-port": Phase(Packet.FOLLOWERINFO, Fault.PORT),
}


class Round(NamedTuple):
    #: From the fault until another server leads; infinite if none did in time.
    seconds: float
    story: str
    has_struck: bool = True


def goal_seconds(link: Link) -> float:
    return 1 + 7 * link.round_trip_milliseconds / 1000


def run(bench: Bench, names: list[str], links: list[Link], rounds: int, parallel: int) -> None:
    data = {lags: prepared(bench, lags) for lags in {PHASES[name].lags for name in names}}
    work = [(link, name, number) for link in links for name in names for number in range(1, rounds + 1)]
    results: dict[tuple[Link, str], list[Round]] = {(link, name): [] for link, name, _ in work}
    lock = threading.Lock()

    def worker() -> None:
        while True:
            with lock:
                if not work:
                    return
                link, name, number = work.pop(0)
            phase = PHASES[name]
            with Servers(bench, f"phases-{link}-{name}-{number}", data[phase.lags]) as servers:
                result = play(servers, phase, link)
            with lock:
                results[link, name].append(result)
                if len(results[link, name]) == rounds:
                    report(bench, name, link, results[link, name])
    for thread in [bench.thread(worker) for _ in range(parallel)]:
        thread.join()


def prepared(bench: Bench, lags: bool) -> Servers:
    """Stopped servers with a history, for empty ones wait for each other."""
    servers = Servers(bench, "lagging" if lags else "level")
    servers.launch(*IDS)
    if not servers.leader(*IDS):
        raise Failure(f"three servers without a relay do not serve\n{servers.story(time.time())}")
    session = Session(servers, 3)
    session.must([creating(["/node"])])
    session.close()
    servers.ensemble.wait_equal()
    if lags:
        servers.kill(1)
        servers.leader(2, 3)
        session.must([setting("/node", 100)] * 1_000)
        session.close()
    servers.kill(*IDS)
    return servers


def play(servers: Servers, phase: Phase, link: Link) -> Round:
    strike = planned(servers, phase, link)
    begin = time.time()
    strike.is_armed = not phase.is_late
    servers.launch(*((3, 2) if phase.is_late else (3, 2, 1)))
    if phase.is_late and servers.leader(2, 3, seconds=SETUP_SECONDS):
        # The last packets of the first synchronisation have passed the tap, for the follower serves.
        strike.is_armed = True
        servers.launch(1)
    if phase.packet is None and (leader := servers.leader(*IDS, seconds=SETUP_SECONDS)):
        # Any moment between two heartbeats.
        time.sleep(random.uniform(0.3, 0.8))
        strike.hit(leader)
    if not strike.has_struck.wait(SETUP_SECONDS if strike.is_armed and phase.packet else 0):
        return Round(float("inf"), servers.story(begin), has_struck=False)

    def successors() -> list[float]:
        return [line.moment for line in servers.lines("leading", strike.moment, others(strike.victim))]
    is_replaced = until(successors, goal_seconds(link) + OVERTIME_SECONDS, 0.1)
    # Two servers can elect before the process of the third runs. The time counts from when both others are there.
    starts = [line.moment for id_ in others(strike.victim) for line in servers.lines(ids=(id_,))[:1]]
    seconds = successors()[0] - max([strike.moment, *starts]) if is_replaced else float("inf")
    return Round(seconds, f"    the fault hit server {strike.victim} at 0 s\n{servers.story(strike.moment)}")


def planned(servers: Servers, phase: Phase, link: Link) -> Strike:
    """Wires the servers, with a tap at that end of the link at which the packet is sent."""
    def held(id_: int) -> str:
        return os.path.join(servers.ensemble[id_].folder, "held")

    def fault(id_: int) -> None:
        if phase.fault is Fault.HANG:
            os.kill(servers.ensemble[id_].pid, signal.SIGSTOP)
        elif phase.fault is Fault.DISK:
            open(held(id_), "w").close()

    def tapped(id_: int, port: int) -> int:
        tap = Tap(id_, port, strike)
        servers.resources.callback(tap.close)
        return int(tap.port)

    strike = Strike(phase.packet, fault)
    is_from_learner = phase.packet in (Packet.FOLLOWERINFO, Packet.ACKEPOCH)
    strike.deafens = phase.fault is Fault.PORT
    strike.mutes = phase.fault is Fault.PORT or not is_from_learner
    if phase.fault is Fault.DISK:
        for id_ in IDS:
            servers.prefixes[id_] = ["env", f"LD_PRELOAD={servers.bench.held_disk}", f"HELD_DISK={held(id_)}"]
    # A disk stands still only from when the leader needs it, which is when the packet arrives.
    if is_from_learner and phase.fault is not Fault.DISK:
        servers.wire(link, before=tapped)
    else:
        servers.wire(link, behind=tapped)
    return strike


def report(bench: Bench, name: str, link: Link, rounds: list[Round]) -> None:
    goal, times = goal_seconds(link), [one.seconds for one in rounds]

    def shown(seconds: float) -> str:
        return f"{seconds:.2f} s" if seconds < float("inf") else f"over {goal + OVERTIME_SECONDS:.1f} s"
    text = (f"phases {link} {name}: {sum(seconds <= goal for seconds in times)} of {len(times)} within {goal:.2f} s; "
            f"median {shown(statistics.median(times))}, longest {shown(max(times))}")
    if unstruck := sum(not one.has_struck for one in rounds):
        text += f"; in {unstruck} rounds healthy servers did not reach this phase within {SETUP_SECONDS} s"
    bench.goals.report(max(times) <= goal, text, max(rounds).story)
