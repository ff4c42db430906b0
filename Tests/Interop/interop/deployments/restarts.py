"""Cases in which a replica starts beside its old process, starts slowly, or must start its server again."""

import os
import random
import time
from contextlib import suppress

from ..embedded.expectations import expect, wait
from ..embedded.network import run
from ..embedded.service import HOSTS, Service, connect_string, others
from ..slow_disk import held_disk

#: The least and the greatest delay of a sync on the slow disk, in microseconds.
SLOW_SYNCS = "100000 400000"
#: The client's default connect timeout.
CONNECT_SECONDS = 15


def overlap(service: Service, count: int) -> None:
    """Each replica in turn starts while its old process still runs. Every second restart is on a slow disk."""
    library = held_disk()

    def launch(host: str) -> None:
        service.launch(host, prefix=["env", f"LD_PRELOAD={library}", f"SLOW_DISK={service.folder}/{host}.slow"])

    for host in HOSTS:
        launch(host)
    service.wait_ready()
    chance, longest = random.Random(count), 0.0
    for number in range(count):
        host, is_slow = HOSTS[number % len(HOSTS)], number % 2 == 1
        old, slow = service[host], service.folder / f"{host}.slow"
        if is_slow:
            slow.with_suffix(".new").write_text(SLOW_SYNCS)
            slow.with_suffix(".new").rename(slow)
            # The old process must be inside a slow sync when it is told to stop.
            service.leader()
        launch(host)
        new = service[host]
        # The new process meets every stage of the shutdown, because it polls from before the signal.
        wait(lambda new=new: any("previous process" in report.details for report in new.reports("other")),
             f"restart {number} says that it waits for the old process")
        time.sleep(chance.uniform(0, 0.02))
        start = time.monotonic()
        old.process.terminate()
        old.expect_exit(0)
        new.next("started")
        wait(new.is_ready, f"{host} is a member again after restart {number}")
        longest = max(longest, time.monotonic() - start)
        expect(not new.reports("failed"), f"the server of restart {number} starts at the first attempt")
        slow.unlink(missing_ok=True)
        service.wait_ready()
    print(f"  restarts: {count}, on a slow disk: {count // 2}; longest time from SIGTERM to ready: {longest:.2f} s")
    service.check_history()


def full_disk(service: Service) -> None:
    """A member's disk fills up twice, and its process rejoins without a restart or a leaked descriptor."""
    host = HOSTS[0]
    service.volume(host).mkdir()
    run("mount", "-t", "tmpfs", "-o", "size=128m", "tmpfs", service.volume(host))
    service.start(*HOSTS)
    service.leader()
    replica, filler, began = service[host], service.volume(host) / "filler", time.monotonic()

    def open_files() -> list[str]:
        targets = []
        for entry in os.scandir(f"/proc/{replica.process.pid}/fd"):
            with suppress(FileNotFoundError):
                targets.append(os.readlink(entry))
        # The number of sockets depends on where the clients are connected.
        return sorted(target for target in targets if not target.startswith("socket:"))

    before = open_files()
    for _ in range(2):
        start = time.monotonic()
        with suppress(OSError), filler.open("ab", buffering=0) as file:
            for _ in range(129):
                file.write(bytes(1 << 20))
        # The server notices only when it has used up the space that it has preallocated for its log.
        for _ in range(1000):
            if replica.reports("failed", start):
                break
            service.try_tool("shell", "set", "/ledger", "x" * 100_000, CONCLAVE_SERVER=connect_string(others(host)))
        failure = replica.next("failed", start)
        # The first restart meets the full disk too.
        replica.next("failed", failure.moment)
        filler.unlink()
        service.wait_ready()
        service.leader()
    wait(lambda: len(open_files()) <= len(before), f"the open files {open_files()} are no more than {before}", 5)
    service.expect_locks_kept(HOSTS, began)
    service.check_history()


def slow_start(service: Service) -> None:
    """After a full stop, the first replica's call outlasts the connect timeout and succeeds once a quorum exists."""
    service.start(*HOSTS)
    service.leader()
    service.stop(*HOSTS)
    service.launch(HOSTS[0])
    first = service[HOSTS[0]]
    first.send("read")
    time.sleep(CONNECT_SECONDS + 2)
    expect(not first.reports("read"), "the read is still waiting")
    expect(any(event.value == "warning" for event in first.reports("looking")), "the replica says why it waits")
    service.start(HOSTS[1])
    expect(first.next("read").value == "answered", "the read succeeds")
    service.start(HOSTS[2])
    service.check_history()


def directory(service: Service) -> None:
    """The replicas have relative data directories, and change their working directory before the first election."""
    elsewhere = service.folder / "elsewhere"
    elsewhere.mkdir()
    for host in HOSTS:
        service.launch(host, dataDirectory=host)
        expect(service[host].ask("chdir", str(elsewhere)) == "true", f"{host} changes its working directory")
    service.check_history()
    expect(not service.history.reports("failed") and not any(elsewhere.iterdir()), "the servers keep their directories")
