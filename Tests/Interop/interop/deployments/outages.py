"""Cases in which the leading server stops while no host name can be resolved."""

import socket
import struct
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from ..embedded.dedicated import SERVERS, running_server
from ..embedded.expectations import expect, wait
from ..embedded.network import domain_name, run
from ..embedded.service import HOSTS, SESSION_SECONDS, Service

#: The address of the bridge between the hosts, which is in the case's own namespace.
BRIDGE = "10.78.0.254"


def use_name_server(service: Service, last_source: str = "") -> None:
    """Makes the hosts ask a name server on the bridge for every name that the hosts file lacks."""
    # With a source behind `dns`, such as Red Hat's `myhostname`, glibc reports an outage as an unknown name.
    (service.network.folder / "nsswitch.conf").write_text(f"hosts: files dns {last_source}\n")
    settings = service.network.folder / "resolv.conf"
    settings.write_text(f"nameserver {BRIDGE}\n")
    run("mount", "--bind", settings, "/etc/resolv.conf")


@contextmanager
def outage(service: Service, hangs: bool) -> Iterator[None]:
    """Removes all names. The name server either ignores every query or is not running."""
    hosts = service.network.folder / "hosts"
    names = hosts.read_text()
    with socket.socket(type=socket.SOCK_DGRAM) as name_server:
        if hangs:
            name_server.bind((BRIDGE, 53))
        hosts.write_text("127.0.0.1 localhost\n")
        yield
        hosts.write_text(names)


def embedded_names(service: Service) -> None:
    """The remaining members form a quorum, keep their locks, and warn."""
    use_name_server(service)
    service.start(*HOSTS)
    for hangs in (False, True):
        service.leader()
        gone, start = service.server_leader(), time.monotonic()
        with outage(service, hangs):
            service.stop(gone)
            for replica in service.running.values():
                replica.next("serving", start)
            service.leader()
            print(f"  writes resume {time.monotonic() - start:.2f} s after SIGTERM, with lookups that "
                  + ("hang" if hangs else "fail"))
            service.expect_locks_kept(list(service.running), start)
        expect(any(event.value == "warning" and "last known address" in event.details
                   for event in service.history.reports("other", start)), "a member warns of the failed lookup")
        service.start(gone)
        # A lookup can time out in both outages, and a running member repeats a warning only after a minute.
        for host in HOSTS:
            if host != gone:
                service.restart(host)
    service.check_history()


def dedicated_names(service: Service) -> None:
    """Two dedicated servers elect a leader, and every client keeps its lock."""
    use_name_server(service, last_source="files")
    users = service.folder / "users"
    users.write_text(f"embedded:{service.secret}\n")
    settings = [f"conclave.users={users}", "4lw.commands.whitelist=srvr,isro",
                *(f"server.{number}={domain_name(host)}:2888:3888" for number, host in enumerate(SERVERS, 1))]
    servers = {host: ExitStack() for host in SERVERS}

    def start_server(host: str) -> None:
        number = SERVERS.index(host) + 1
        servers[host].enter_context(running_server(service, host, number, service.volume(host), settings))

    def is_leader(host: str) -> bool:
        with socket.create_connection((service.network.addresses[host], 2181), timeout=10) as connection:
            connection.sendall(b"srvr")
            return b"Mode: leader" in connection.makefile("rb").read()

    for host in SERVERS:
        start_server(host)
    service.members = SERVERS
    for hangs in (False, True):
        for host in SERVERS:
            service.tool("shell", "sync", "/", CONCLAVE_SERVER=domain_name(host))
        if not service.running:
            service.start(*HOSTS, usesDedicatedServers=True)
        gone, start = next(filter(is_leader, SERVERS)), time.monotonic()
        with outage(service, hangs):
            servers[gone].close()
            wait(lambda gone=gone: any(is_leader(host) for host in SERVERS if host != gone), "another server leads")
            service.leader()
            print(f"  writes resume {time.monotonic() - start:.2f} s after SIGKILL, with lookups that "
                  + ("hang" if hangs else "fail"))
            # A client that had not reconnected would lose its lock within the session timeout.
            time.sleep(SESSION_SECONDS)
            service.expect_locks_kept(HOSTS, start)
        start_server(gone)
    expect(any("last known address" in service.volume(host).with_suffix(".log").read_text() for host in SERVERS),
           "a server warns of the failed lookup")
    service.check_history()


class ClusterDNS:
    """A name server that completes the hosts' short names in one zone, and denies all other names."""

    ZONE = "default.svc.cluster.local"

    def __init__(self, service: Service) -> None:
        self.addresses = {f"{domain_name(host)}.{self.ZONE}": address for host, address in service.network.addresses.items()}
        #: While the zone is silent, this lists the names that got no answer.
        self.unanswered: list[str] | None = None
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind((BRIDGE, 53))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self) -> None:
        while True:
            query, sender = self.socket.recvfrom(512)
            labels, end = [], 12
            while query[end]:
                labels.append(query[end + 1:end + 1 + query[end]].decode())
                end += 1 + query[end]
            name = ".".join(labels)
            if self.unanswered is not None and name.endswith(self.ZONE):
                self.unanswered.append(name)
                continue
            address, record = self.addresses.get(name), b""
            if address and query[end + 1:end + 3] == b"\0\1":
                record = struct.pack(">HHHIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(address)
            header = struct.pack(">5H", 0x8180 if address else 0x8183, 1, bool(record), 0, 0)
            self.socket.sendto(query[:2] + header + query[12:end + 5] + record, sender)


def searched_names(service: Service) -> None:
    """Short names survive a silent zone, although the bare name is denied. A name that the zone denies is forgotten."""
    use_name_server(service)
    with (service.network.folder / "resolv.conf").open("a") as settings:
        settings.write(f"search {ClusterDNS.ZONE}\noptions ndots:5 timeout:1 attempts:1\n")
    # The tool runs beside the name server, and reaches it through the loopback interface.
    run("ip", "link", "set", "lo", "up")
    for host in HOSTS:
        service.network.add(host, resolves=False)
    names = ClusterDNS(service)
    service.start(*HOSTS)
    service.leader()
    names.unanswered = unanswered = []
    # The members look each other up every 30 s. Each lookup asks the zone for two kinds of address, and then once more.
    wait(lambda: all(unanswered.count(name) >= 3 for name in names.addresses if name.split(".")[0] in HOSTS),
         "each name is looked up in vain", 90)
    gone, start = service.server_leader(), time.monotonic()
    service.stop(gone)
    for replica in service.running.values():
        replica.next("serving", start)
    service.leader()
    expect(is_dialled(service, gone), "a member dials the last known address")

    name = f"{domain_name(gone)}.{ClusterDNS.ZONE}"
    address = names.addresses.pop(name)
    names.unanswered = None
    wait(lambda: not is_dialled(service, gone), "no member dials the address of a name that is denied", 120)
    names.addresses[name] = address
    service.start(gone)
    service.check_history()


def is_dialled(service: Service, host: str) -> bool:
    """Whether anybody connects to a stopped host's election port within 35 s."""
    script = "import socket; s = socket.create_server(('', 2183)); s.settimeout(35); s.accept()"
    return subprocess.run([*service.network.enter(host), sys.executable, "-c", script], capture_output=True,
                          check=False).returncode == 0
