"""Cases in which replicas start, stop, crash, freeze or lose their network."""

import random
import signal
import statistics
import time
from itertools import pairwise

from .expectations import expect
from .replica import Replica
from .service import HOSTS, SESSION_SECONDS, Service, connect_string, others

PLACES = {False: "its server followed", True: "its server led"}


def rolling(service: Service) -> None:
    """All replicas are restarted in turn with SIGTERM, 30 times."""
    service.start(*HOSTS)
    service.leader()
    order = random.Random(1)
    for _ in range(30):
        for host in order.sample(HOSTS, len(HOSTS)):
            start = time.monotonic()
            service.restart(host)
            service.leader()
            service.expect_locks_kept(others(host), start)
    reports = service.history.reports
    gaps = [1000 * (new.moment - old.moment) for old, new in zip(reports("ended"), reports("began")[1:], strict=True)]
    expect(min(gaps) > 0, "each leader's work ends before its successor's begins")
    service.goals.at_most("median time without a leader", statistics.median(gaps), 50, "ms")
    service.goals.at_most("longest time without a leader", max(gaps), 200, "ms")
    pause = max(new.moment - old.moment for old, new in pairwise(reports("wrote")))
    print(f"  longest time between two writes, which are sent 20 ms apart: {1000 * pause:.0f} ms")
    service.check_history()


def killed(service: Service) -> None:
    """The leading replica gets SIGKILL and stays down."""
    service.start(*HOSTS)
    for leads_servers, place in PLACES.items():
        leader, start = service.place_leader(leads_servers), time.monotonic()
        service.kill(leader)
        service.goals.at_most(f"failover when {place}", service.seconds_to_next_term(start), SESSION_SECONDS + 1, "s")
        service.start(leader)
        service.expect_locks_kept(others(leader), start)
    service.check_history()


def restarted(service: Service) -> None:
    """The leading replica gets SIGKILL and is restarted at once."""
    service.start(*HOSTS)
    for leads_servers, place in PLACES.items():
        times = []
        for _ in range(10):
            leader, start = service.place_leader(leads_servers), time.monotonic()
            service.kill(leader)
            service.start(leader)
            times.append(1000 * service.seconds_to_next_term(start))
            service.expect_locks_kept(others(leader), start)
        print(f"  median failover when {place}: {statistics.median(times):.2f} ms")
        service.goals.at_most(f"longest failover when {place}", max(times), 250, "ms")
    service.check_history()


def valid_sequencer(leader: Replica) -> str:
    sequencer = leader.reports("began")[-1].details
    expect(leader.ask("fence", sequencer) == "accepted", "the servers accept a fenced write of the current term")
    return sequencer


def expect_fenced_off(service: Service, host: str, sequencer: str, since: float) -> None:
    """Expects that a former leader gets a new session but cannot write, and that the others were not disturbed."""
    service[host].next("locked", since)
    expect(service[host].ask("fence", sequencer) == "refused", "the servers refuse a fenced write of the old term")
    service.expect_locks_kept(others(host), since)


def frozen(service: Service) -> None:
    """The replica that leads both the service and the servers gets SIGSTOP, and later continues."""
    service.start(*HOSTS)
    leader = service.place_leader(leads_servers=True)
    sequencer, start = valid_sequencer(service[leader]), time.monotonic()
    service[leader].process.send_signal(signal.SIGSTOP)
    print(f"  failover: {service.seconds_to_next_term(start):.2f} s")
    service[leader].process.send_signal(signal.SIGCONT)
    expect_fenced_off(service, leader, sequencer, start)
    service.check_history()


def partition(service: Service) -> None:
    """The leading replica is cut off from the others, and later reconnected."""
    service.start(*HOSTS)
    for leads_servers, place in PLACES.items():
        leader = service.place_leader(leads_servers)
        sequencer, start = valid_sequencer(service[leader]), time.monotonic()
        service.network.disconnect(leader)
        print(f"  failover when {place}: {service.seconds_to_next_term(start):.2f} s; "
              f"the old term was valid for {service[leader].latest('leads') - start:.2f} s")
        service.network.connect(leader)
        expect_fenced_off(service, leader, sequencer, start)
        service.wait_ready()
    service.check_history()


def occupy_tasks(service: Service, seconds: float) -> None:
    for host in HOSTS:
        service[host].send(f"busy {seconds}")


def expect_tasks_starved(service: Service) -> None:
    for host in HOSTS:
        expect(int(service[host].next("busy").value) > 0, f"the concurrency pool of {host} was saturated")


def busy(service: Service) -> None:
    """All Swift tasks of every replica are busy for 60 s."""
    service.start(*HOSTS)
    service.leader()
    start, seconds = time.monotonic(), 60
    occupy_tasks(service, seconds)
    time.sleep(seconds)
    expect_tasks_starved(service)
    service.check_history()
    for kind in ("looking", "roleLost", "invalid", "began"):
        expect(not service.history.reports(kind, start), f"no replica reports '{kind}'")
    service.expect_locks_kept(HOSTS, start)
    print(f"  no election and no lost lock in {seconds} s")


def busy_partition(service: Service) -> None:
    """The leading replica is cut off while all Swift tasks of every replica are busy."""
    service.start(*HOSTS)
    leader = service.place_leader(leads_servers=True)
    sequencer, start = valid_sequencer(service[leader]), time.monotonic()
    occupy_tasks(service, SESSION_SECONDS + 5)
    time.sleep(0.5)
    service.network.disconnect(leader)
    # A busy replica would take the lock late, so the tool competes for it and prints the time of its grant.
    printed = service.tool("lock", f"/locks/{leader}", "--", "date", "+%s.%N",
                           CONCLAVE_SERVER=connect_string(others(leader)))
    granted = float(printed) - time.time() + time.monotonic()
    expect_tasks_starved(service)
    margin = granted - service[leader].latest("holds", "leads", "invalid")
    expect(margin > 0, "isHeld turns false before the next holder gets the lock")
    print(f"  isHeld turned false {margin:.2f} s before the next grant")
    service.network.connect(leader)
    expect_fenced_off(service, leader, sequencer, start)
    service.check_history()


def first_start(service: Service) -> None:
    """Replicas start before any name resolves, wait for the last member, and admit a plain client."""
    for host in HOSTS:
        service.network.add(host, resolves=False)
    service.launch(*HOSTS)
    service.expect_waiting(*HOSTS)
    service.goals.at_most("shutdown before any name resolves", service.stop(HOSTS[0]), 1, "s")
    for host in HOSTS:
        service.network.publish(host)
    service.expect_waiting(*HOSTS[1:])
    service.goals.at_most("shutdown before the first quorum", service.stop(HOSTS[1]), 1, "s")
    start = time.monotonic()
    service.start(*HOSTS[:2], "shop-3")
    print(f"  first term after the start of the last member: {service.seconds_to_next_term(start):.2f} s")
    expect(not service["shop-3"].reports("looking"), "the fourth replica runs no server")
    service.check_history()


def restart_all(service: Service) -> None:
    """All replicas stop in turn, stop together or crash, and only a majority returns at first."""
    def resume(event: str) -> None:
        start = time.monotonic()
        service.launch(*HOSTS[1:])
        print(f"  next term of a majority after {event}: {service.seconds_to_next_term(start):.2f} s")
        service.start(HOSTS[0])
        service.leader()

    service.start(*HOSTS)
    service.leader()
    times = [service.stop(host) for host in HOSTS]
    service.goals.at_most("shutdown of the last replica", times[-1], SESSION_SECONDS, "s")
    resume("stopping in turn")
    service.goals.at_most("shutdown of all replicas together", service.stop(*HOSTS), SESSION_SECONDS, "s")
    resume("stopping together")
    service.kill(*HOSTS)
    resume("crashing together")
    service.check_history()


def duplicate(service: Service) -> None:
    """A member's name moves to an empty replacement, while its old process keeps running."""
    service.start(*HOSTS)
    service.leader()
    old = service.running.pop("shop-2")
    service.network.move_name("shop-2", to="spare")
    service.start("spare")
    replaced = time.monotonic()
    for host in 3 * others("shop-2"):
        service.restart(host)
        time.sleep(0.5)
    expect(not old.is_ready() and not old.reports("serving", replaced), "the old process no longer serves")
    old.process.terminate()
    old.expect_exit(0)
    service.check_history()


CASES = [duplicate, rolling, killed, restarted, frozen, partition, busy, busy_partition, first_start, restart_all]
