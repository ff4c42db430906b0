"""Hosts with their own names and network namespaces, joined by a bridge in the namespace of the case."""

import subprocess
from pathlib import Path


def run(*command: str | Path) -> None:
    subprocess.run(command, check=True, timeout=30)


def domain_name(host: str) -> str:
    return f"{host}.shop"


class Network:
    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.addresses: dict[str, str] = {}
        folder.mkdir()
        for name, text in (("hosts", "127.0.0.1 localhost\n"), ("nsswitch.conf", "hosts: files\n")):
            (folder / name).write_text(text)
            run("mount", "--bind", folder / name, f"/etc/{name}")
        run("ip", "link", "add", "name", "switch", "address", "02:00:00:00:00:01", "up", "type", "bridge")
        run("ip", "address", "add", "10.78.0.254/24", "dev", "switch")

    def add(self, host: str, resolves: bool = True) -> None:
        address = self.addresses[host] = f"10.78.0.{len(self.addresses) + 1}"
        for kind in ("net", "uts"):
            (self.folder / f"{host}.{kind}").touch()
        # Process 1 is the case itself, whose namespace has the bridge.
        run("unshare", *self._namespaces(host), "sh", "-ec",
            f"hostname {host}; ip link set lo up; ip link add name eth0 type veth peer name {host} netns 1;"
            f"ip address add {address}/24 dev eth0; ip link set eth0 up")
        self.connect(host)
        if resolves:
            self.publish(host)

    def publish(self, host: str) -> None:
        """Makes the host's name resolve."""
        with (self.folder / "hosts").open("a") as hosts:
            hosts.write(f"{self.addresses[host]} {domain_name(host)}\n")

    def move_name(self, host: str, to: str) -> None:
        """Makes the host's name resolve to another host, which also takes it as its host name."""
        run(*self.enter(to), "hostname", host)
        hosts = self.folder / "hosts"
        hosts.write_text(hosts.read_text().replace(f"{self.addresses[host]} ", f"{self.addresses[to]} "))

    def enter(self, host: str) -> list[str]:
        """Returns the prefix that runs a command on the host. The host is created if necessary."""
        if host not in self.addresses:
            self.add(host)
        return ["nsenter", *self._namespaces(host)]

    def connect(self, host: str) -> None:
        run("ip", "link", "set", host, "master", "switch", "up")

    def disconnect(self, host: str) -> None:
        """Drops all packets from and to the host. Its link stays up, so it is not told."""
        run("ip", "link", "set", host, "nomaster")

    def _namespaces(self, host: str) -> list[str]:
        return [f"--{kind}={self.folder}/{host}.{kind}" for kind in ("net", "uts")]
