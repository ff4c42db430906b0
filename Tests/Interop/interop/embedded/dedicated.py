"""Processes of `conclave server`, configured as in docs/operations/Ensembles.md."""

import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from .expectations import WAIT_SECONDS, expect
from .network import domain_name
from .service import HOSTS, Service

SERVERS = ("zk-1", "zk-2", "zk-3")
SETTINGS = ["tickTime=2000", "initLimit=10", "syncLimit=5", "clientPort=2181", "clientPortAddress=0.0.0.0"]


@contextmanager
def running_server(service: Service, host: str, number: int, volume: Path, settings: list[str]) -> Iterator[None]:
    volume.mkdir(exist_ok=True)
    (volume / "myid").write_text(f"{number}\n")
    configuration = volume.with_suffix(".cfg")
    configuration.write_text("\n".join([*SETTINGS, *settings, f"dataDir={volume}", ""]))
    command = [*service.network.enter(host), str(service.programs / "conclave"), "server", str(configuration)]
    with volume.with_suffix(".log").open("ab") as log:
        process = subprocess.Popen(command, stdout=log, stderr=log)
    yield
    expect(process.poll() is None, f"the server on {host} keeps running")
    process.kill()
    process.wait(WAIT_SECONDS)


@contextmanager
def dedicated_servers(service: Service, requires_login: bool = True) -> Iterator[None]:
    """Runs three servers on hosts of their own, and makes them the service's members meanwhile."""
    users = service.folder / "users"
    users.write_text(f"embedded:{service.secret}\n")
    settings = [f"conclave.users={users}", f"sessionRequireClientSASLAuth={str(requires_login).lower()}",
                *(f"server.{number}={domain_name(host)}:2888:3888" for number, host in enumerate(SERVERS, 1))]
    with ExitStack() as servers:
        for number, host in enumerate(SERVERS, 1):
            servers.enter_context(running_server(service, host, number, service.volume(host), settings))
        for host in SERVERS:
            service.tool("shell", "sync", "/", CONCLAVE_SERVER=domain_name(host))
        service.members = SERVERS
        yield
        service.members = HOSTS
