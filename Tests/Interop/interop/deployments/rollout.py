"""Rolling deploys of member lists, and what the replicas have stored about their members."""

import re
import time
from collections.abc import Iterable, Sequence
from itertools import pairwise

from ..embedded.expectations import expect, wait
from ..embedded.network import domain_name
from ..embedded.service import HOSTS, Service

FIVE = (*HOSTS, "shop-3", "shop-4")
#: A server asks the others once a second, and reports what has held up a change for a whole round.
ROUNDS_SECONDS = 3.5


def entries(hosts: Iterable[str], suffix: str = "") -> list[str]:
    return [domain_name(host) + suffix for host in hosts]


def stored_ids(service: Service, host: str) -> dict[str, int]:
    """Returns the id of each entry in the list that a replica knows to be in force."""
    file = service.volume(host) / "conclave.servers"
    lines = re.findall(r"^server\.(\d+)=([^:]+):", file.read_text() if file.exists() else "", re.MULTILINE)
    return {name: int(number) for number, name in lines}


def has_left(service: Service, host: str) -> bool:
    volume = service.volume(host)
    return "#self=none" in (volume / "conclave.servers").read_text() and not any(volume.glob("version-2/log.*"))


class Rollout:
    """Remembers the list of each host, as the description of a deployment does."""

    def __init__(self, service: Service, hosts: Sequence[str] = HOSTS) -> None:
        self.service, self.began = service, 0.0
        self.lists = {host: entries(HOSTS) for host in hosts}
        service.start(*hosts)
        self.begin()

    def begin(self) -> None:
        """Begins to measure the pauses between writes."""
        self.service.leader()
        self.began = time.monotonic()

    def deploy(self, hosts: Iterable[str], members: list[str], waits: bool = True) -> None:
        """Restarts or adds one host after another, each when the one before is ready."""
        for host in hosts:
            if host in self.service.running:
                self.service.stop(host)
            self.lists[host] = members
            self.service.launch(host, members=members)
            if waits:
                wait(self.service[host].is_ready, f"{host} is ready with {members}")

    def crash(self, host: str) -> None:
        self.service.kill(host)
        self.service.launch(host, members=self.lists[host])

    def expect_members(self, hosts: Sequence[str], suffix: str = "") -> list[int]:
        """Waits until each of the hosts has stored the list that names them, and returns their ids."""
        names = entries(hosts, suffix)
        wait(lambda: all(set(stored_ids(self.service, host)) == set(names) for host in hosts), f"the members are {names}")
        found = [stored_ids(self.service, host) for host in hosts]
        expect(all(ids == found[0] for ids in found), f"all members have the same ids, but they have {found}")
        self.service.members = hosts
        return [found[0][name] for name in names]

    def expect_left(self, *hosts: str) -> None:
        wait(lambda: all(has_left(self.service, host) for host in hosts), f"{hosts} set their data aside")
        self.service.wait_ready()

    def expect_unchanged(self, hosts: Sequence[str]) -> None:
        """Expects that the list of these hosts stays in force, although the servers have had time to change it."""
        before = self.expect_members(hosts)
        time.sleep(ROUNDS_SECONDS)
        expect(self.expect_members(hosts) == before, "the members keep their ids")

    def expect_warning(self, host: str, words: str) -> None:
        wait(lambda: any(words in event.details for event in self.service[host].reports("other")),
             f"{host} reports that {words}")

    def finish(self, what: str, limit_seconds: float | None = 1) -> None:
        """Checks terms, tokens and writes, and the longest pause between two writes since `begin`."""
        self.service.leader()
        moments = [self.began, *(report.moment for report in self.service.history.reports("wrote", self.began))]
        pause = max(later - earlier for earlier, later in pairwise(moments))
        print(f"{what}: {moments[-1] - self.began:.1f} s, longest pause between writes {pause:.2f} s")
        self.service.check_history()
        expect(limit_seconds is None or pause <= limit_seconds, f"writes pause for at most {limit_seconds} s")
        self.begin()
