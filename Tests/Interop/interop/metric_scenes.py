"""Servers in the situations that metrics and alerts tell of."""

import contextlib
import os
import re
import shutil
import struct
import subprocess
import time
import zlib
from pathlib import Path

from . import harness, healing, jute
from .admin import watched, with_admin
from .authority import Authority, replace
from .full_disk import SmallDisk
from .harness import (
    Conclave,
    conclave_tool,
    expect_equal,
    free_port,
    spawn,
    temporary_folder,
    wait_until,
)
from .keys import run
from .slow_disk import held_disk

PATIENCE = 60
#: Nobody loses a role because a server is slow or stands still.
TOLERANT = {"conclave.leaderTimeout": 0, "syncLimit": 300, "initLimit": 300, "maxSessionTimeout": 600_000}


def standalone(settings=None):
    if harness.proving:
        raise harness.Skipped("it is about Conclave's own")
    return with_admin(Conclave(settings={"maxSessionTimeout": 600_000, **(settings or {})}))


def session(server, **options):
    return jute.open_session(server.port, **{"timeout": 600_000, **options})


def post_writes(client, count):
    for _ in range(count):
        client.post(jute.SET_DATA, jute.set_data_("/", b""))


def write(client, count=1):
    post_writes(client, count)
    expect_equal({client.reply().error for _ in range(count)}, {0}, "errors of writes")


def prefix(server, *words):
    plain = server.command
    server.command = lambda configuration: [*words, *plain(configuration)]


def on_small_disk(server):
    """Before the start: gives it a fast disk of 256 MiB, whatever the machine has."""
    disk = SmallDisk(server.data, 256)
    shutil.copytree(server.data, disk.view, dirs_exist_ok=True)
    server.settings["preAllocSize"] = 1024
    prefix(server, *disk.run([]))
    return disk


def with_stallable_disks(*servers):
    """Before the start."""
    library = held_disk()
    for server in servers:
        prefix(server, "env", f"LD_PRELOAD={library}", f"HELD_DISK={server.folder}/held")


@contextlib.contextmanager
def stalled(*servers):
    for server in servers:
        Path(server.folder, "held").touch()
    yield
    for server in servers:
        Path(server.folder, "held").unlink()


def roles(ensemble):
    """The running servers when all serve: the leader first, observers last."""
    leader = wait_until(lambda: ensemble.wait_serving(*ensemble.running), "a leader", PATIENCE)
    return [ensemble[id_] for id_ in sorted(ensemble.running, key=lambda id_: id_ != leader)]


def damaged_ensemble():
    """Only server 1 runs, and has a corrupt log."""
    ensemble = watched("ccc", settings=TOLERANT)
    healing.write(ensemble, ensemble.start())
    for id_ in ensemble.ids:
        ensemble[id_].stop()
    healing.spoil(ensemble[1], "a")
    ensemble.launch(1)
    return ensemble


def restart_with_wrong_digest(server):
    """Changes the last transaction in the log, and gives it the right checksum."""
    session(server).call(jute.CREATE, jute.create_("/a", b"value of a"))
    server.kill()
    path, offset = healing.log_with(server, "a")
    healing.spoil(server, "a")
    with open(path, "r+b") as file:
        log, start = file.read(1 << 20), 16
        while (end := start + 12 + harness.number(log, start + 8)) < offset:
            start = end + 1
        file.seek(start)
        file.write(struct.pack(">q", zlib.adler32(log[start + 12:end])))
    server.start()


def guarded(certificate_days, crl_seconds):
    """Settings for TLS under a CA that ends in 90 days, and for an audit log."""
    root = Authority.root("metrics")
    trust = replace(root.path("trust.pem"), root.certificate + root.revocation_list(time.time() + crl_seconds))
    return {"secureClientPort": free_port(), "secureClientPortAddress": "127.0.0.1", "ssl.crl": "true",
            "ssl.keyStore.location": root.issue("server", ["127.0.0.1"], days=certificate_days),
            "ssl.trustStore.location": trust, "audit.enable": "true",
            "conclave.auditFile": os.path.join(temporary_folder(), "audit.log")}


def remove_audit_folder(server):
    os.rename(os.path.dirname(server.settings["conclave.auditFile"]), os.path.join(server.folder, "removed"))


def fail_login(server):
    client = session(server)
    client.authenticate(scheme="unknown")
    client.close()


def tool(hosts, *words):
    return run(conclave_tool(), *words, env={**os.environ, "CONCLAVE_SERVER": hosts})


def background(hosts, *words):
    return spawn([conclave_tool(), *words], env={**os.environ, "CONCLAVE_SERVER": hosts}, stdin=subprocess.DEVNULL,
                 stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def hang_recipes(server):
    """A lock, an election, a semaphore and a queue, each with one holder that hangs and two waiters."""
    tool(server.hosts, "queue", "put", "/queue", "a", "b", "c")
    contenders = [["lock", "/lock"], ["elect", "/election"], ["semaphore", "/semaphore", "--limit", "1"]] * 3
    for words in [*contenders, ["queue", "consume", "/queue"]]:
        background(server.hosts, *words, "--", "sleep", "600")


def release():
    return re.search(r"\d+\.\d+\.\d+", run(conclave_tool(), "--version")).group()
