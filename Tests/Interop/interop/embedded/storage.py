"""Cases in which the disk of one replica is lost, full or stalled."""

import shutil
import time
from contextlib import suppress
from itertools import pairwise

from .. import slow_disk
from .expectations import expect
from .network import run
from .service import HOSTS, SESSION_SECONDS, Service, connect_string, others


def lost_volume(service: Service) -> None:
    """The leading replica loses its volume, and restarts while it is cut off."""
    service.start(*HOSTS)
    leader, start = service.place_leader(leads_servers=True), time.monotonic()
    service.kill(leader)
    service.lose_volumes(leader)
    service.network.disconnect(leader)
    service.launch(leader)
    service.expect_waiting(leader)
    service.network.connect(leader)
    service.check_history()
    service.expect_locks_kept(others(leader), start)


def full_disk(service: Service) -> None:
    """The application fills the leader's disk, and restarts before and after the repair."""
    for host in HOSTS:
        service.volume(host).mkdir()
        run("mount", "-t", "tmpfs", "-o", "size=128m", "tmpfs", service.volume(host))
    service.start(*HOSTS)
    leader, start = service.place_leader(leads_servers=True), time.monotonic()
    filler = service.volume(leader) / "filler"

    def fill() -> None:
        with suppress(OSError), filler.open("ab", buffering=0) as file:
            for _ in range(129):
                file.write(bytes(1 << 20))
        expect(shutil.disk_usage(filler).free == 0, "the disk is full")

    def write_until_server_fails() -> None:
        # The server notices only when it has used up the space that it has preallocated for its log.
        for _ in range(1000):
            if service[leader].reports("failed"):
                break
            # The write that makes the server fail may lose its connection.
            service.try_tool("shell", "set", "/ledger", "x" * 100_000, CONCLAVE_SERVER=connect_string(others(leader)))
        service[leader].next("failed")
        expect(not service[leader].is_ready(), "a member with a full disk is not ready")

    fill()
    write_until_server_fails()
    expect(service.leader() == leader, "the replica keeps leading through the other members")
    service.expect_locks_kept(HOSTS, start)
    service.stop(leader)
    # The shutdown has freed a little space.
    fill()
    service.launch(leader)
    service[leader].next("locked")
    write_until_server_fails()
    filler.unlink()
    service.restart(leader)
    service.expect_locks_kept(others(leader), start)
    service.check_history()


def stalled_disk(service: Service) -> None:
    """The leader's disk stalls for longer than a session, and again during a shutdown."""
    library = slow_disk.held_disk()
    for host in HOSTS:
        service.launch(host, prefix=["env", f"LD_PRELOAD={library}", f"HELD_DISK={service.folder}/{host}.stalled"])
    service.wait_ready()
    service.leader()
    victim, start = service.server_leader(), time.monotonic()
    stall = service.folder / f"{victim}.stalled"
    stall.touch()
    time.sleep(SESSION_SECONDS + 2)
    service.leader()
    pause = max(new.moment - old.moment for old, new in pairwise(service.history.reports("wrote")))
    print(f"  longest time between two writes: {pause:.2f} s")
    stall.unlink()
    service[victim].next("diskSlow", start)
    service.wait_ready()
    service.expect_locks_kept(HOSTS, start)
    stall.touch()
    service.leader()
    service.goals.at_most("shutdown with a stalled disk", service.stop(victim), SESSION_SECONDS, "s")
    service.start(victim)
    service.check_history()


CASES = [lost_volume, full_disk, stalled_disk]
