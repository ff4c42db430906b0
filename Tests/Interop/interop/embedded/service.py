"""The replicas of the service, and what an operator does with them."""

import itertools
import os
import re
import secrets
import shutil
import subprocess
import time
from collections.abc import Sequence
from pathlib import Path

from ..goals import Goals
from ..harness import Failure
from .expectations import WAIT_SECONDS, expect, wait
from .history import History
from .network import Network, domain_name
from .replica import Replica

HOSTS = ("shop-0", "shop-1", "shop-2")
SESSION_SECONDS = 10


def others(host: str) -> list[str]:
    return [other for other in HOSTS if other != host]


def connect_string(hosts: Sequence[str]) -> str:
    return ",".join(f"{domain_name(host)}:2181" for host in hosts)


class Service:
    def __init__(self, programs: Path, folder: Path) -> None:
        self.programs, self.folder = programs, folder
        self.network, self.history = Network(folder / "network"), History()
        self.goals = Goals()
        self.members: Sequence[str] = HOSTS
        self.secret = secrets.token_hex(32)
        self.running: dict[str, Replica] = {}
        self.tool_environment: dict[str, str] = {}
        self._launches = itertools.count()

    def __getitem__(self, host: str) -> Replica:
        return self.running[host]

    def volume(self, host: str) -> Path:
        return self.folder / host

    def lose_volumes(self, *hosts: str) -> None:
        for host in hosts:
            shutil.rmtree(self.volume(host))

    def launch(self, *hosts: str, prefix: Sequence[str] = (), **settings: object) -> None:
        """Starts replicas without waiting for them. EmbeddedReplica.swift describes the settings."""
        entries = {host: self.network.enter(host) for host in hosts}
        for host, enter in entries.items():
            defaults = {"members": [domain_name(member) for member in self.members], "secret": self.secret,
                        "dataDirectory": str(self.volume(host))}
            self.running[host] = Replica(
                host, [*enter, *prefix, str(self.programs / "embedded-replica")], {**defaults, **settings},
                self.folder / f"{next(self._launches):03}-{host}.log")
            self.history.replicas.append(self[host])

    def start(self, *hosts: str, **settings: object) -> None:
        self.launch(*hosts, prefix=(), **settings)
        self.wait_ready()

    def stop(self, *hosts: str) -> float:
        """Sends SIGTERM, expects a clean exit, and returns how many seconds it took."""
        start = time.monotonic()
        for host in hosts:
            self[host].expect_running()
            self[host].process.terminate()
        for host in hosts:
            self.running.pop(host).expect_exit(0)
        return time.monotonic() - start

    def kill(self, *hosts: str) -> None:
        for host in hosts:
            self[host].expect_running()
            self[host].process.kill()
        for host in hosts:
            self.running.pop(host).process.wait(WAIT_SECONDS)

    def restart(self, host: str, **settings: object) -> None:
        self.stop(host)
        self.start(host, **settings)

    def wait_ready(self) -> None:
        for replica in self.running.values():
            wait(replica.is_ready, f"{replica.host} is ready")
            wait(replica.has_lock, f"{replica.host} has its lock")

    def leader(self) -> str:
        """Waits for the next acknowledged write, and returns the host that made it."""
        now = time.monotonic()
        wait(lambda: any(replica.latest("wrote") > now for replica in self.running.values()), "a leader writes")
        return max(self.running, key=lambda host: self[host].latest("wrote"))

    def server_leader(self) -> str:
        return max(self.running, key=lambda host: self[host].latest("leading"))

    def place_leader(self, leads_servers: bool) -> str:
        """Restarts replicas until the service's leader does or does not lead the servers too, and returns it."""
        for _ in range(40):
            leader = self.leader()
            if (leader == self.server_leader()) == leads_servers:
                return leader
            self.restart(leader if leads_servers else secrets.choice(HOSTS))
        raise Failure("40 restarts have not moved the leader to the required replica")

    def seconds_to_next_term(self, since: float) -> float:
        wait(lambda: any(replica.reports("began", since) for replica in self.running.values()), "a new term begins")
        return self.history.reports("began", since)[0].moment - since

    def expect_locks_kept(self, hosts: Sequence[str], since: float) -> None:
        for host in hosts:
            self[host].next("holds", time.monotonic())
            expect(not self[host].reports("locked", since), f"{host} keeps its lock")

    def expect_waiting(self, *hosts: str) -> None:
        """Expects that newly launched replicas run their bodies and warn, but neither serve nor lead."""
        for host in hosts:
            self[host].next("started")
        time.sleep(4)
        for host in hosts:
            replica = self[host]
            expect(not (replica.is_ready() or replica.latest("serving", "began", "locked")), f"{host} waits")
            expect(any(event.value == "warning" for event in replica.reports("looking")), f"{host} says why it waits")

    def try_tool(self, *arguments: str | Path, **variables: str) -> subprocess.CompletedProcess[str]:
        """Runs `conclave` as the super user. A variable with an empty value is unset."""
        environment = {**os.environ, "CONCLAVE_SERVER": connect_string(self.members),
                       "CONCLAVE_AUTH": f"sasl:embedded:{self.secret}", **self.tool_environment, **variables}
        return subprocess.run([self.programs / "conclave", *arguments], cwd=self.folder, capture_output=True, text=True,
                              env={name: value for name, value in environment.items() if value},
                              stdin=subprocess.DEVNULL, timeout=WAIT_SECONDS, check=False)

    def tool(self, *arguments: str | Path, **variables: str) -> str:
        result = self.try_tool(*arguments, **variables)
        expect(result.returncode == 0, f"conclave {arguments[0]} succeeds, but it printed: {result.stderr}")
        return result.stdout

    def check_history(self) -> None:
        """Expects that the service works, that all members have its writes, and that it was safe throughout."""
        self.wait_ready()
        self.leader()
        now, ledgers = time.monotonic(), []
        for member in self.members:
            server = connect_string([member])
            self.tool("shell", "sync", "/", CONCLAVE_SERVER=server)
            ledgers.append(set(re.findall(r"\d+-\d+-\d+", self.tool("shell", "ls", "/ledger", CONCLAVE_SERVER=server))))
        self.history.check(list(set.intersection(*ledgers)), now)
