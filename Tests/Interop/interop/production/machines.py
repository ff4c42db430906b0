"""Machines for the production page: each has its own address, `/etc` and `/var/lib`.

The caller must already run in private network, mount and process namespaces, and becomes the admin machine.
"""

import os
import re
import shutil
import subprocess
from pathlib import Path

from ..harness import conclave_tool, end_process, expect, spawn, wait_until
from ..releases import ROOT

IDS = (1, 2, 3)
SUBNET = "10.99.0"
#: No systemd runs here, so `Server.start` does its work.
PRELUDE = "systemctl() { :; }\n"


def host(id_: int) -> str:
    return f"zk{id_}.example.com"


def run(script: str, folder: Path, enter: tuple[str, ...] = ()) -> str:
    """Runs commands that must succeed, and returns their output."""
    done = subprocess.run([*enter, "bash", "-euo", "pipefail", "-c", f"cd '{folder}'\n{PRELUDE}{script}"], check=False,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120)
    expect(done.returncode == 0, f"these commands exited with status {done.returncode}:\n{script}\n{done.stdout}")
    return done.stdout


def make_etc(folder: Path) -> Path:
    """Creates a small `/etc`, so that no command of the page can change the real one."""
    etc = folder / "etc"
    (etc / "conclave").mkdir(parents=True)
    shutil.copy("/etc/ld.so.cache", etc)
    (etc / "passwd").write_text("root:x:0:0::/:/bin/sh\n")
    (etc / "group").write_text("root:x:0:\n")
    (etc / "nsswitch.conf").write_text("hosts: files\n")
    (etc / "hosts").write_text("127.0.0.1 localhost\n" + "".join(f"{SUBNET}.{id_} {host(id_)}\n" for id_ in IDS))
    return etc


def become_admin_machine(home: Path) -> None:
    """Creates the network, and puts the tool on the path."""
    (home / "bin").mkdir()
    (home / "bin/conclave").symlink_to(os.path.abspath(conclave_tool()))
    os.environ["PATH"] = f"{home / 'bin'}:{os.environ['PATH']}:/usr/sbin"
    run(f"""mount --bind '{make_etc(home)}' /etc
        ip link set lo up
        ip link add switch type bridge
        ip address add {SUBNET}.100/24 dev switch
        ip link set switch up""", home)


class Server:
    """A machine on which the package is installed."""

    def __init__(self, id_: int, folder: Path) -> None:
        self.id, self.home = id_, folder / host(id_)
        self.etc, self.log = make_etc(self.home), self.home / "log"
        self.data = self.home / "lib/conclave"
        self.data.parent.mkdir()
        self._process: subprocess.Popen[bytes] | None = None
        self._sandbox = spawn(["unshare", "-nm", "sleep", "infinity"])
        wait_until(lambda: Path(f"/proc/{self._sandbox.pid}/comm").read_text() == "sleep\n", "the namespaces exist")
        self._enter = ("nsenter", f"--target={self._sandbox.pid}", "--net", "--mount")
        run(f"ip link add port{id_} type veth peer name eth0 netns {self._sandbox.pid}\n"
            f"ip link set port{id_} master switch up", folder)
        self.run(f"""mount --bind etc /etc
            mount --bind lib /var/lib
            ip link set lo up
            ip address add {SUBNET}.{id_}/24 dev eth0
            ip link set eth0 up""")

    def run(self, script: str) -> str:
        return run(script, self.home, self._enter)

    def start(self) -> None:
        """Runs the command of the shipped systemd unit."""
        unit = Path(ROOT, "Sources/Deployment/conclave.service").read_text(encoding="utf-8")
        command = re.findall(r"^ExecStart=/usr/bin/(.*)", unit, re.MULTILINE)[0].split()
        with self.log.open("w") as log:
            self._process = spawn([*self._enter, *command], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def kill(self) -> None:
        end_process(self._process)

    def has_logged(self, text: str) -> bool:
        output = self.log.read_text()
        expect(self._process is not None and self._process.poll() is None, f"server {self.id} has exited:\n{output}")
        return text in output

    def ports(self) -> set[int]:
        """Returns the TCP ports on which anything listens on this machine."""
        rows = [line.split() for name in ("tcp", "tcp6") if (table := Path(f"/proc/{self._sandbox.pid}/net/{name}")).exists()
                for line in table.read_text().splitlines()[1:]]
        return {int(row[1].rpartition(":")[2], 16) for row in rows if row[3] == "0A"}
