"""Runs the code blocks of the production page as they are printed, and then tests the ensemble that they leave."""

import os
import re
import shutil
import socket
import ssl
import subprocess
import sys
from pathlib import Path

from .. import harness
from ..harness import Skipped, expect, expect_equal, spawn, temporary_folder, wait_until
from ..prometheus import Prometheus, debian_program
from ..releases import ROOT
from ..traits import Trait
from .machines import IDS, Server, become_admin_machine, host, run

#: Each port, with its name in the audit log and a first message that it would accept.
PORTS = {2281: ("client", b"srvr"), 8080: ("admin", b"GET /metrics HTTP/1.0\r\n\r\n"),
         2888: ("quorum", bytes(32)), 3888: ("election", (1).to_bytes(8, "big"))}
SERVING = "serving clients on"
PATIENCE = 60


def blocks() -> dict[str, str]:
    """Returns the code blocks that begin with a comment, by that comment."""
    page = Path(ROOT, "docs/operations/Production.md").read_text(encoding="utf-8")
    return {name: block for block, name in re.findall(r"^```\w*\n(# ([^\n]*)\n.*?)^```", page, re.MULTILINE | re.DOTALL)}


def as_client(name: str, command: str, home: Path) -> str:
    return run(f". ./admin.env\nexport CONCLAVE_TLS_CERT=keys/client-{name}.pem\n{command}", home)


def wait_for_log(servers: list[Server], text: str) -> None:
    wait_until(lambda: all(server.has_logged(text) for server in servers), f'the servers log "{text}"', PATIENCE, 0.1)


def set_up(page: dict[str, str], home: Path) -> list[Server]:
    run(page.pop("On the admin machine: create the certificates."), home)
    configuration = page.pop("The configuration of every server.")
    commands = page.pop("On each server: install the keys and start.")
    servers = [Server(id_, home) for id_ in IDS]
    for server in servers:
        for name in ("ca-crl.pem", f"server-{host(server.id)}.pem"):
            shutil.copy(home / "keys" / name, server.home)
        (server.etc / "conclave/zoo.cfg").write_text(configuration)
        server.run(commands.replace("id=1\n", f"id={server.id}\n"))
        server.start()
    wait_for_log(servers, SERVING)
    for server in servers:
        warnings = [line for line in server.log.read_text().splitlines() if re.search(" (warning|error): ", line)]
        # The servers start one after the other, and their disks may be busy.
        unexpected = [line for line in warnings if not re.search("new history|cannot reach|initialize|sync", line)]
        expect_equal(unexpected, [], f"the warnings of server {server.id}")
    roles = re.findall("leader|follower", run(page.pop("On the admin machine: restrict the tree."), home))
    expect_equal(sorted(roles), ["follower", "follower", "leader"], "the roles that `conclave top` shows")
    return servers


def expect_private_subtree(home: Path) -> None:
    as_client("shop", 'conclave lock /locks/a -s "$CONCLAVE_SERVER/shop" -- conclave config set /shop/kept value', home)
    as_client("admin", "conclave config set /shop/config/rate 200", home)
    expect_equal(as_client("shop", "conclave config get /shop/config/rate", home), "200", "the value that the admin has set")
    for name, command in (("monitor", "get /shop/kept"), ("monitor", "create /shop/a"), ("shop", "create /other")):
        output = as_client(name, f"conclave shell {command} || true", home)
        expect("Insufficient permission" in output, f"{name} was not refused `{command}`: {output}")


def answer(id_: int, port: int, context: ssl.SSLContext | None) -> bytes:
    """Returns the beginning of a port's answer, or nothing if the server has closed the connection."""
    try:
        with socket.create_connection((host(id_), port), PATIENCE) as plain:
            connection = context.wrap_socket(plain, server_hostname=host(id_)) if context else plain
            with connection:
                connection.sendall(PORTS[port][1])
                return connection.recv(64)
    except (ssl.SSLError, ConnectionError):
        return b""


def expect_strangers_refused(servers: list[Server], home: Path) -> None:
    """The strangers have no TLS, no certificate, or the certificate of a server or the super user from another CA."""
    def tls(certificate: str | None) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=home / "keys/ca.pem")
        if certificate:
            context.load_cert_chain(home / certificate)
        return context

    run(f"conclave certificates other --host {host(1)} --client admin", home)
    strangers = [None, tls(None), tls("other/client-admin.pem"), tls(f"other/server-{host(1)}.pem")]
    expect_equal(set().union(*(server.ports() for server in servers)), set(PORTS), "the open ports")
    for server in servers:
        for port in (2281, 8080):
            expect(answer(server.id, port, tls("keys/client-monitor.pem")), f"port {port} does not answer a known client")
        for port in server.ports():
            for number, stranger in enumerate(strangers):
                found = answer(server.id, port, stranger)
                # A plaintext client may get a TLS alert, or an HTTP error that tells it to use TLS.
                expect(re.match(rb"$|\x15\x03|HTTP/1\.1 4", found), f"stranger {number} gets {found!r} at port {port}")

    def refusing_ports() -> set[str]:
        logs = "".join((server.data / "audit.log").read_text() for server in servers)
        return set(re.findall(r"operation=login\tresult=failure\tport=(\w+)", logs))

    # A peer port would also close the connection for a wrong message, so only the audit log proves the reason.
    wanted = {name for name, _ in PORTS.values()}
    wait_until(lambda: refusing_ports() == wanted, f"the audit logs show refused logins at the ports {wanted}")


def expect_backup(page: dict[str, str], home: Path) -> None:
    run(page.pop("On the admin machine: take the first backup."), home)
    crontab_line = page.pop("On the admin machine: the line for the crontab.").splitlines()[1]
    expect_equal(run(crontab_line.split(maxsplit=5)[5], home), "", "the output that cron would mail")
    run("conclave backup --status backup --max-lag 5m", home)


def expect_monitoring(page: dict[str, str], home: Path, program: str) -> None:
    # Prometheus keeps its configuration in a folder of its own, so the names of the keys become paths.
    configuration = re.sub(r"[\w-]+\.pem", rf"{home}/keys/\g<0>", page.pop("The configuration of Prometheus."))
    prometheus = Prometheus(program, configuration)
    wait_until(lambda: len(prometheus.query("conclave_serving == 1")) == len(IDS), "all servers are scraped", PATIENCE, 0.5)
    prometheus.expect_sound_rules()


def expect_emptied_servers_wait(servers: list[Server], home: Path) -> None:
    """Two servers return without their data while the third is down. The page on recovery then brings the data back."""
    *emptied, survivor = servers
    wait_until(lambda: "value" in as_client("shop", f"conclave config get /shop/kept -s {host(survivor.id)}:2281", home),
               "the survivor has the data")
    for server in servers:
        server.kill()
    for server in emptied:
        shutil.rmtree(server.data)
        server.data.mkdir(mode=0o700)
        (server.data / "myid").write_text(f"{server.id}\n")
        server.start()
    # A server asks for an operator only after it has had ample time for an election.
    wait_until(lambda: all(any(map(server.has_logged, ("Recovery.md", "initialize", SERVING))) for server in emptied),
               "the emptied servers ask for an operator", PATIENCE, 0.1)
    expect(not any(server.has_logged(SERVING) for server in emptied), "an emptied server serves")
    survivor.run("conclave data recover /var/lib/conclave --ids none")
    survivor.start()
    wait_for_log(servers, SERVING)
    expect_equal(as_client("shop", "conclave config get /shop/kept", home), "value", "the recovered value")


def follow_page(prometheus: str) -> None:
    page, home = blocks(), Path(temporary_folder())
    become_admin_machine(home)
    servers = set_up(page, home)
    expect_private_subtree(home)
    expect_backup(page, home)
    expect_monitoring(page, home, prometheus)
    expect_equal(list(page), [], "the code blocks that were not run")
    expect_strangers_refused(servers, home)
    expect_emptied_servers_wait(servers, home)


def check_page() -> None:
    if harness.proving:
        raise Skipped("it is about Conclave's own")
    if os.geteuid() != 0 or not all(map(shutil.which, ("unshare", "nsenter", "ip"))):
        raise Skipped("needs root, unshare, nsenter and ip")
    namespaces = ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
    process = spawn([*namespaces, sys.executable, "-m", __name__, debian_program("prometheus")],
                    stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    output = process.communicate(timeout=600)[0]
    expect(process.returncode == 0, output)


CHECKS = [("production", "the production page as printed: strangers are refused, and emptied servers do not serve", check_page,
           Trait.SLOW)]

if __name__ == "__main__":
    follow_page(sys.argv[1])
