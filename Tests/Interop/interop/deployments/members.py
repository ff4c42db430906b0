"""Cases in which rolling deploys change the members of an embedded ensemble, under continuous locks and writes."""

import os
import random
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from ..embedded.expectations import expect, wait
from ..embedded.network import domain_name
from ..embedded.service import HOSTS, Service
from .rollout import FIVE, Rollout, entries, stored_ids


def resize(service: Service) -> None:
    """Three members become five and three again, twice, and the newcomers get new ids each time."""
    rollout = Rollout(service)
    for order, new_ids in ((FIVE[::-1], [4, 5]), (FIVE, [6, 7])):
        rollout.deploy(order, entries(FIVE))
        expect(rollout.expect_members(FIVE) == [1, 2, 3, *new_ids], f"the newcomers get the ids {new_ids}")
        rollout.finish("from three to five")
        rollout.deploy(order, entries(HOSTS))
        expect(rollout.expect_members(HOSTS) == [1, 2, 3], "the remaining members keep their ids")
        rollout.expect_left(*FIVE[3:])
        rollout.finish("from five to three")


def rename(service: Service) -> None:
    """All members get longer names and keep their ids. A host with another name then takes a member's place."""
    rollout = Rollout(service)
    service.network.add("cart-0")
    with (service.network.folder / "hosts").open("a") as hosts:
        hosts.writelines(f"{service.network.addresses[host]} {domain_name(host)}.svc\n" for host in HOSTS)
    for suffix in (".svc", ""):
        rollout.deploy(HOSTS[::-1], entries(HOSTS, suffix))
        expect(rollout.expect_members(HOSTS, suffix) == [1, 2, 3], "renamed members keep their ids")
        rollout.finish("renaming all members")

    # The new name sorts first, so ids that were positions would all change.
    changed = ("cart-0", *HOSTS[:2])
    rollout.deploy((*changed, HOSTS[2]), entries(changed))
    expect(rollout.expect_members(changed) == [4, 1, 2], "the new host gets a new id")
    rollout.expect_left(HOSTS[2])
    rollout.deploy(HOSTS[2:], entries(changed))
    rollout.finish("replacing a running member")


def replace_dead(service: Service) -> None:
    """A dead member is replaced, and changes nothing when it returns. The new list then survives lost volumes."""
    rollout = Rollout(service)
    dead, changed = HOSTS[1], (HOSTS[0], HOSTS[2], "shop-3")
    service.kill(dead)
    # The dead replica stays a candidate for the service's leadership until its session has expired.
    wait(lambda: service.history.reports("sessionExpired"), "the session of the dead replica expires")
    rollout.begin()
    for host in changed[::-1]:
        # Each survivor's restart costs the quorum, so the next one waits until writes have resumed.
        rollout.deploy([host], entries(changed))
        service.leader()
    expect(rollout.expect_members(changed) == [1, 3, 4], "the replacement gets a new id")
    rollout.finish("replacing a dead member")

    rollout.deploy([dead], entries(HOSTS))
    rollout.expect_warning(dead, f"{domain_name(HOSTS[0])}:2181 asks for")
    rollout.expect_unchanged(changed)
    rollout.deploy([dead], entries(changed))
    rollout.expect_left(dead)
    rollout.finish("the return of the dead member")

    service.stop(dead, "shop-3")
    service.lose_volumes("shop-3")
    service.start("shop-3")
    expect(rollout.expect_members(changed) == [1, 3, 4], "a member that has lost its volume keeps its id")
    service.check_history()
    start = time.monotonic()
    service.stop(*changed)
    service.lose_volumes(*changed[1:])
    service.history.allow_loss(start - 1)
    service.tool("data", "recover", service.volume(changed[0]))
    service.start(*changed)
    expect(rollout.expect_members(changed) == [1, 3, 4], "the members keep their ids through a recovery")
    service.check_history()


def roll_back(service: Service) -> None:
    """Rollouts in both directions stop after each replica and are rolled back. So is one replica's wrong list."""
    rollout, order = Rollout(service, FIVE), FIVE[::-1]
    for wrong in (entries(HOSTS[:2]), entries([HOSTS[0], "shop-7", "shop-8"])):
        rollout.deploy(HOSTS[:1], wrong)
        rollout.expect_unchanged(HOSTS)
    rollout.deploy(HOSTS[:1], entries(HOSTS))
    for old, new in ((HOSTS, FIVE), (FIVE, HOSTS)):
        for count in range(1, len(order)):
            rollout.deploy(order[:count], entries(new))
            rollout.expect_unchanged(old)
            rollout.expect_warning(order[0], f"{domain_name(HOSTS[0])}:2181 asks for")
            rollout.deploy(order[:count][::-1], entries(old))
            rollout.expect_members(old)
        rollout.deploy(order, entries(new))
        rollout.expect_members(new)
        rollout.finish(f"four rollbacks and a rollout from {len(old)} to {len(new)} members")


def kill_at_steps(service: Service, rounds: int) -> None:
    """After each step of a rollout one process is killed. Five rounds pair every step with every process."""
    rollout, order = Rollout(service, FIVE), FIVE[::-1]
    for turn in range(rounds):
        for old, new in ((HOSTS, FIVE), (FIVE, HOSTS)):
            for step, host in enumerate(order):
                rollout.deploy([host], entries(new))
                victim = order[(step + turn) % len(order)]
                if host == order[-1]:
                    kill_at_proposal(rollout, victim)
                else:
                    rollout.crash(victim)
                service.wait_ready()
                found = [set(stored_ids(service, member)) for member in HOSTS]
                expect(all(names in (set(entries(old)), set(entries(new))) for names in found), f"{found} are deployed")
            rollout.expect_members(new)
            rollout.finish(f"from {len(old)} to {len(new)} members with five kills", limit_seconds=None)


def kill_at_proposal(rollout: Rollout, victim: str) -> None:
    """Kills a process within milliseconds of the moment at which the first member stores the proposed list."""
    files = [rollout.service.volume(host) / "conclave.servers" for host in HOSTS]
    before, deadline = [file.read_text() for file in files], time.monotonic() + 3
    while time.monotonic() < deadline and before == [file.read_text() for file in files]:
        time.sleep(0.0005)
    time.sleep(random.uniform(0, 0.003))
    rollout.crash(victim)


@contextmanager
def earlier_release(service: Service) -> Iterator[None]:
    """Makes the service launch replicas of the last release, whose program `checks.py` names."""
    present, service.programs = service.programs, Path(os.environ["PREPARED"]).parent
    try:
        yield
    finally:
        service.programs = present


def upgrade(service: Service) -> None:
    """A rolling upgrade is rolled back and repeated, and members change only when every replica asks for it."""
    three, five = entries(HOSTS), entries(FIVE)
    with earlier_release(service):
        rollout = Rollout(service)
    rollout.deploy(HOSTS, three)
    rollout.finish("upgrading", limit_seconds=None)
    with earlier_release(service):
        rollout.deploy(HOSTS, three)
    rollout.finish("going back", limit_seconds=None)

    service.stop(HOSTS[2])
    service.lose_volumes(HOSTS[2])
    rollout.deploy(HOSTS[2:], three)
    rollout.deploy(HOSTS[:0:-1], five)
    rollout.deploy(FIVE[3:], five, waits=False)
    rollout.expect_warning(HOSTS[1], f"{domain_name(HOSTS[0])}:2181 asks for")
    rollout.expect_unchanged(HOSTS)
    rollout.deploy(HOSTS[:1], five)
    expect(rollout.expect_members(FIVE) == [1, 2, 3, 4, 5], "the members of the last release keep their ids")
    wait(lambda: all(service[host].is_ready() for host in FIVE), "all five members are ready")
    rollout.finish("upgrading and growing", limit_seconds=None)
