"""Cases that follow the operator's procedures in docs/library/Embedding.md and docs/operations/Recovery.md step by step."""

import re
import shutil
import time
from collections.abc import Sequence
from contextlib import closing
from http.client import HTTPConnection

from .dedicated import SERVERS, dedicated_servers
from .expectations import expect
from .history import History
from .network import domain_name
from .service import HOSTS, Service, others


def install_restored(service: Service) -> None:
    for number, host in enumerate(service.members, 1):
        target = service.volume(host) / "version-2"
        shutil.rmtree(target, ignore_errors=True)
        shutil.copytree(service.folder / "restored" / str(number) / "version-2", target)
    shutil.rmtree(service.folder / "restored")


def newest(service: Service, hosts: Sequence[str]) -> str:
    """Returns the stopped member with the highest zxid."""
    def last_zxid(host: str) -> int:
        return int(re.findall(r"last zxid\W+(0x\w+)", service.tool("data", "show", service.volume(host)))[0], 16)

    return max(hosts, key=last_zxid)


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
    """Two volumes are lost after the survivor has missed several elections, and one command recovers the data."""
    survivor = HOSTS[0]
    service.start(*HOSTS)
    service.tool("counter", "set", "/stock", "7")
    service.tool("id", "/ids", "--block", "10")
    start = time.monotonic()
    service.check_history()
    service.stop(survivor)
    service.leader()
    service.tool("counter", "add", "/stock")
    last_id = int(service.tool("id", "/ids", "--block", "10"))
    lose_majority(service, survivor)
    service.history.allow_loss(start)
    refused = service.try_tool("data", "recover", service.volume(survivor))
    expect(refused.returncode == 1 and "/stock" in refused.stderr, "the command asks which counters give out ids")
    service.tool("data", "recover", service.volume(survivor), "--ids", "/ids")
    launched = time.monotonic()
    service.start(*HOSTS)
    service.goals.at_most("from the start to the next term", service.seconds_to_next_term(launched), 5, "s")
    expect(int(service.tool("counter", "get", "/stock")) == 7, "the shared counter has the survivor's value")
    expect(int(service.tool("id", "/ids", "--block", "10")) > last_id, "no id is given out again")
    service.check_history()


def newer_backup(service: Service) -> None:
    """Two volumes are lost, and a backup that is newer than the survivor's data is restored."""
    survivor = HOSTS[0]
    service.start(*HOSTS)
    service.check_history()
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
    """All volumes are lost while the tokens are ahead of the clock, and --above lifts the new tokens above the old."""
    def recover_above(token: int) -> int:
        service.stop(*HOSTS)
        recovered = newest(service, HOSTS)
        service.tool("data", "recover", service.volume(recovered), "--above", str(token))
        # The other two still have their data, so together they could go on with the old history.
        service.launch(recovered)
        for host in others(recovered):
            service.start(host)
        return current_token(service)

    # A first recovery raises the tokens so far that the margin of the second would not be enough without --above.
    service.start(*HOSTS)
    highest = recover_above(current_token(service) + (50_000 << 32))
    service.kill(*HOSTS)
    service.lose_volumes(*HOSTS)
    service.history = History()
    service.start(*HOSTS)
    restarted = current_token(service)
    lifted = recover_above(highest)
    print(f"  token before the loss: {highest:#x}; after it: {restarted:#x}; after the recovery: {lifted:#x}")
    expect(restarted < highest < lifted, "tokens fall back to the clock, and --above lifts them above the old ones")
    service.check_history()


def current_token(service: Service) -> int:
    return int(service[service.leader()].reports("began")[-1].value)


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


CASES = [tools, two_volumes, newer_backup, all_volumes, move_out]
