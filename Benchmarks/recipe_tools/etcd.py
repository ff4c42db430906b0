"""Debian's etcd on loopback with its defaults, and the Go program that takes its locks."""

import http.client
import os
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager

SOURCE = os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "Rivals", "etcd_load.go")
PACKAGES = "etcd-server golang-go golang-etcd-server-dev"
GO_SOURCES = "/usr/share/gocode"
START_SECONDS = 60


def is_installed() -> bool:
    client = os.path.join(GO_SOURCES, "src", "go.etcd.io", "etcd", "clientv3")
    return bool(shutil.which("etcd") and shutil.which("go")) and os.path.isdir(client)


def compiled_load(folder: str) -> str:
    """Builds `etcd_load.go` from Debian's Go sources alone."""
    tool = os.path.join(folder, "etcd_load")
    environment = {**os.environ, "GO111MODULE": "off", "GOPATH": GO_SOURCES, "GOFLAGS": "", "CGO_ENABLED": "0"}
    subprocess.run(["go", "build", "-o", tool, SOURCE], env=environment, check=True)
    return tool


def shows(host: str, metric: str) -> bool:
    """Whether the member answers, and has this metric at 1."""
    connection = http.client.HTTPConnection(host, timeout=5)
    try:
        connection.request("GET", "/metrics")
        return f"\n{metric} 1\n".encode() in connection.getresponse().read()
    except OSError:
        return False
    finally:
        connection.close()


@contextmanager
def cluster(size: int, free_port: Callable[[], int]) -> Iterator[list[str]]:
    """The addresses for clients of so many members, the leader's first."""
    hosts = [f"127.0.0.1:{free_port()}" for _ in range(size)]
    peers = [f"http://127.0.0.1:{free_port()}" for _ in range(size)]
    members = ",".join(f"m{index}={peer}" for index, peer in enumerate(peers))
    # Variables could send etcd to a proxy or change its defaults.
    environment = {"PATH": os.environ["PATH"]}
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        log = stack.enter_context(open(os.path.join(folder, "etcd.out"), "a+"))
        for index, (host, peer) in enumerate(zip(hosts, peers, strict=True)):
            words = ["etcd", "--name", f"m{index}", "--data-dir", os.path.join(folder, f"m{index}"),
                     "--listen-client-urls", f"http://{host}", "--advertise-client-urls", f"http://{host}",
                     "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", members]
            member = stack.enter_context(subprocess.Popen(words, env=environment, stdout=log, stderr=log))
            stack.callback(member.kill)
        deadline = time.monotonic() + START_SECONDS
        while not all(shows(host, "etcd_server_has_leader") for host in hosts):
            if time.monotonic() > deadline:
                log.seek(0)
                raise RuntimeError(f"etcd has no leader after {START_SECONDS} s: {log.read()[-2000:]}")
            time.sleep(0.1)
        yield sorted(hosts, key=lambda host: not shows(host, "etcd_server_is_leader"))
