"""Cases in which restores and lost volumes meet the member lists that embedded replicas have stored."""

import shutil
import time
from collections.abc import Sequence

from ..embedded.expectations import expect, wait
from ..embedded.procedures import install_restored
from ..embedded.service import HOSTS, Service
from .rollout import FIVE, ROUNDS_SECONDS, Rollout, entries


def restore_onto(rollout: Rollout, hosts: Sequence[str], lost: Sequence[str]) -> None:
    """Backs up the first host, stops all replicas, and gives each of the hosts a restored copy as the manual says."""
    service, start = rollout.service, time.monotonic()
    service.tool("backup", service.volume(hosts[0]), f"backup-{start}")
    service.stop(*list(service.running))
    service.lose_volumes(*lost)
    service.history.allow_loss(start - 1)
    service.members = hosts
    service.tool("restore", f"backup-{start}", "restored", "--servers", str(len(hosts)))
    install_restored(service)


def restore(service: Service) -> None:
    """Restored data runs with the deployed list, whichever lists the volumes have kept."""
    rollout = Rollout(service)
    # A rollout has stalled, so each of the two lists has a majority of its own.
    restore_onto(rollout, FIVE, lost=HOSTS[2:])
    rollout.deploy(FIVE[:2], entries(HOSTS), waits=False)
    rollout.deploy(FIVE[2:], entries(FIVE), waits=False)
    for host in (FIVE[0], FIVE[4]):
        rollout.expect_warning(host, "cannot vote with servers that have another list")
    expect(not any(service[host].is_ready() for host in FIVE), "no replica serves while the lists differ")
    rollout.deploy(FIVE[:2], entries(FIVE), waits=False)
    service.wait_ready()
    expect(rollout.expect_members(FIVE) == [1, 2, 3, 4, 5], "all restored replicas have the deployed list")
    service.check_history()

    # The removed members keep a list whose version is higher than that of the restored ensemble.
    rollout.deploy(FIVE[::-1], entries(HOSTS))
    rollout.expect_members(HOSTS)
    rollout.expect_left(*FIVE[3:])
    restore_onto(rollout, HOSTS, lost=HOSTS[1:])
    shutil.rmtree(service.volume(FIVE[4]) / "version-2")
    rollout.deploy(HOSTS, entries(HOSTS), waits=False)
    service.wait_ready()
    rollout.deploy(FIVE[::-1], entries(FIVE))
    rollout.expect_members(FIVE)
    service.check_history()


def old_copy(service: Service) -> None:
    """A copy from before a change of the members is recovered, and the members that give up their data take its list."""
    rollout, copy = Rollout(service), service.folder / "copy"
    service.stop(HOSTS[0])
    shutil.copytree(service.volume(HOSTS[0]), copy)
    copied = time.monotonic()
    rollout.deploy(HOSTS[:1], entries(HOSTS))
    rollout.deploy(FIVE[::-1], entries(FIVE))
    rollout.expect_members(FIVE)
    service.stop(*FIVE)
    service.history.allow_loss(copied - 1)
    service.lose_volumes(HOSTS[0])
    shutil.copytree(copy, service.volume(HOSTS[0]))
    service.tool("data", "recover", service.volume(HOSTS[0]), "--ids", "none")
    for host in FIVE[1:]:
        service.tool("data", "give-up", service.volume(host))
    rollout.deploy(FIVE, entries(FIVE), waits=False)
    service.wait_ready()
    rollout.expect_members(FIVE)
    service.check_history()


def lost_volume(service: Service) -> None:
    """The only member that a new list keeps loses its volume, and does not begin a history with the newcomers."""
    rollout, changed = Rollout(service), (HOSTS[0], *FIVE[3:])
    service.stop(HOSTS[0])
    service.lose_volumes(HOSTS[0])
    rollout.deploy(changed[:1], entries(changed), waits=False)
    wait(service[changed[0]].is_ready, "the leader shows its list to the emptied member", 3 * ROUNDS_SECONDS)
    rollout.deploy((*changed[1:], *HOSTS[1:]), entries(changed))
    expect(rollout.expect_members(changed) == [1, 4, 5], "the newcomers join the existing ensemble")
    service.check_history()
