"""Cases that follow the operator's procedures in docs/Embedding.md step by step."""

import re
import shutil
import time
from collections.abc import Sequence
from contextlib import closing
from http.client import HTTPConnection

from .dedicated import SERVERS, dedicated_servers
from .history import History
from .network import domain_name
from .service import HOSTS, Service, others
from .verdict import expect


def install_restored(service: Service) -> None:
    for number, host in enumerate(service.members, 1):
        target = service.volume(host) / "version-2"
        shutil.rmtree(target, ignore_errors=True)
        shutil.copytree(service.folder / "restored" / str(number) / "version-2", target)
    shutil.rmtree(service.folder / "restored")


def rebuild(service: Service, survivors: Sequence[str], *options: str) -> None:
    """Rebuilds the data of all members from the survivor with the highest zxid."""
    def last_zxid(host: str) -> int:
        return int(re.findall(r"last zxid\W+(0x\w+)", service.tool("data", "show", service.volume(host)))[0], 16)

    service.tool("backup", service.volume(max(survivors, key=last_zxid)), "backup", "--offline")
    service.tool("restore", "backup", "restored", "--unconfirmed", "--servers", str(len(service.members)), *options)
    install_restored(service)


def tools(service: Service) -> None:
    """The tool, the console and the metrics work, and a backup replaces all volumes."""
    def status(path: str, password: str = "") -> int:
        login = {"Authorization": f"sasl embedded:{password}"} if password else {}
        with closing(HTTPConnection(domain_name(HOSTS[0]), 8080, timeout=10)) as connection:
            connection.request("GET", path, headers={"X-Conclave": "console", **login})
            return connection.getresponse().status

    # The last two keys admit this process, which runs on another host.
    service.start(*HOSTS, serverSettings={
        "admin.serverPort": "8080", "admin.serverAddress": "0.0.0.0", "conclave.consoleFrom": "any"})
    expect(service.leader() in service.tool("inspect", "/billing"), "the tool lists the leading replica")
    expect(status("/metrics") == status("/console") == 200, "the admin port serves the metrics and the console")
    found = [status("/console/node?path=/ledger", password) for password in (service.secret, "wrong", "")]
    expect(found == [200, 401, 401], f"the console shows a node only with the secret, but the statuses are {found}")
    start = time.monotonic()
    service.tool("backup", service.volume(HOSTS[0]), "backup")
    service.restart(service.server_leader())
    service.kill(*HOSTS)
    service.lose_volumes(*HOSTS)
    service.history.allow_loss(start)
    highest = service.history.reports("began")[-1].value
    service.tool("restore", "backup", "restored", "--servers", "3", "--above", highest)
    install_restored(service)
    service.start(*HOSTS)
    service.check_history()


def lose_majority(service: Service, survivor: str) -> None:
    """Lets the other members hold elections and lose their volumes, and expects that the ensemble then waits."""
    lost = others(survivor)
    for host in lost * 2:
        service.kill(host)
        service.start(host)
        service.leader()
    service.kill(*lost)
    service.lose_volumes(*lost)
    service.launch(*lost)
    service.expect_waiting(*lost)
    service.launch(survivor)
    service.expect_waiting(*HOSTS)
    service.stop(*HOSTS)


def two_volumes(service: Service) -> None:
    """Two volumes are lost after the survivor has missed several elections."""
    survivor = HOSTS[0]
    service.start(*HOSTS)
    service.leader()
    start = time.monotonic()
    service.check_history()
    service.stop(survivor)
    lose_majority(service, survivor)
    service.history.allow_loss(start)
    rebuild(service, [survivor])
    service.start(*HOSTS)

    # The second time, the regular backup is newer than the survivor's data, so the restore uses it as it is.
    service.stop(survivor)
    service.leader()
    start = time.monotonic()
    service.tool("backup", service.volume(service.server_leader()), "backup")
    lose_majority(service, survivor)
    service.history.allow_loss(start)
    expect(service.try_tool("backup", service.volume(survivor), "backup", "--offline").returncode == 1,
           "the backup refuses older data")
    service.tool("restore", "backup", "restored", "--unconfirmed", "--servers", "3")
    install_restored(service)
    service.start(*HOSTS)
    service.check_history()


def all_volumes(service: Service) -> None:
    """All volumes are lost without a backup, and a restore lifts the tokens above the old ones."""
    # A first restore raises the tokens so far that the margin of the second would not be enough without --above.
    service.start(*HOSTS)
    service.kill(*HOSTS)
    rebuild(service, HOSTS, "--above", str(50_000 << 32))
    service.start(*HOSTS)
    highest = current_token(service)
    service.kill(*HOSTS)
    service.lose_volumes(*HOSTS)
    shutil.rmtree(service.folder / "backup")
    service.history = History()
    service.start(*HOSTS)
    restarted = current_token(service)
    service.stop(*HOSTS)
    rebuild(service, HOSTS, "--above", str(highest))
    service.start(*HOSTS)
    restored = current_token(service)
    print(f"  token before the loss: {highest:#x}; after it: {restarted:#x}; after the restore: {restored:#x}")
    expect(restarted < highest < restored, "tokens start again, and the restore lifts them above the old ones")
    service.check_history()


def current_token(service: Service) -> int:
    return int(service[service.leader()].reports("began")[-1].value)


def change_members(service: Service) -> None:
    """The ensemble grows from three members to five, and shrinks to three again."""
    service.start(*HOSTS)
    for members in ((*HOSTS, "shop-3", "shop-4"), HOSTS):
        service.leader()
        previous, service.members = service.members, members
        service.stop(*previous)
        service.launch(HOSTS[0])
        refused = service.running.pop(HOSTS[0])
        refused.expect_exit(1)
        expect(refused.next("threw").value == "badConfiguration", "a replica refuses a changed member list")
        rebuild(service, previous)
        for host in previous:
            (service.volume(host) / "conclave.servers").unlink()
        service.start(*members)
        service.check_history()


def move_out(service: Service) -> None:
    """The data moves to dedicated servers, and the leader writes until it is stopped."""
    service.start(*HOSTS)
    service.restart(service.server_leader())
    service.leader()
    start = time.monotonic()
    service.stop(*HOSTS)
    stopped = time.monotonic()
    # The page allows any assignment, so every folder goes to a server with another id.
    for host, server in zip(HOSTS, SERVERS[1:] + SERVERS[:1], strict=True):
        service.volume(server).mkdir()
        shutil.move(service.volume(host) / "version-2", service.volume(server))
    with dedicated_servers(service):
        service.start(*HOSTS, usesDedicatedServers=True)
        print(f"  outage: {stopped - start + service.seconds_to_next_term(stopped):.2f} s")
        service.check_history()


CASES = [tools, two_volumes, all_volumes, change_members, move_out]
