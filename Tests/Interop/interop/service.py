"""The server under a service manager: SIGHUP, notifications, probes and the JSON log."""

import contextlib
import datetime
import json
import os
import shutil
import signal
import socket
import subprocess
from pathlib import Path

from .harness import (
    conclave_tool,
    end_process,
    expect,
    expect_equal,
    free_port,
    spawn,
    temporary_folder,
    wait_until,
    word,
)
from .kube_node import status
from .slow_disk import held_disk


def run(*words, **environment):
    return subprocess.run(words, env=os.environ | environment, capture_output=True, text=True, timeout=300, check=False)


def succeed(*words):
    result = run(*words)
    expect_equal(result.returncode, 0, f"{words}: {result.stdout}{result.stderr}")


class Service:
    """A server with a JSON log, and a socket in the place of systemd's."""

    def __init__(self, is_abstract=False):
        self.folder, self.port, self.admin = Path(temporary_folder()), free_port(), free_port()
        self.file, self.log, self.held = self.folder / "zoo.cfg", self.folder / "log", self.folder / "held"
        self.file.write_text(f"dataDir={self.folder}/data\nclientPort={self.port}\nadmin.serverPort={self.admin}\n")
        self.address = ("@" if is_abstract else "") + str(self.folder / "notify")
        self.manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.manager.bind(self.address.replace("@", "\0"))
        self.manager.settimeout(60)

    def add(self, *lines):
        self.file.write_text(self.file.read_text() + "\n".join(lines) + "\n")

    def start(self, tool=None, **environment):
        with self.log.open("w") as log:
            self.process = spawn([tool or conclave_tool(), "server", self.file, "--log-format", "json"], stdout=log,
                                 stderr=log, env=os.environ | environment | {"NOTIFY_SOCKET": self.address})

    def hear(self, *states):
        for state in states:
            while (found := self.manager.recv(4096).decode()).startswith("STATUS="):
                pass
            expect_equal(found, state, "the next notification")

    def reload(self):
        self.process.send_signal(signal.SIGHUP)
        self.hear("RELOADING=1", "READY=1")

    def logged(self, text, field="message"):
        def find():
            lines = [json.loads(line) for line in self.log.read_text().split("\n")[:-1]]
            return next((line for line in lines if text in line[field]), None)
        return wait_until(find, f"the log says: {text}", 60)

    def probes(self):
        return [status("127.0.0.1", self.admin, path) for path in ("/livez", "/readyz")]

    def stop(self):
        expect_equal(end_process(self.process, signal.SIGTERM), 0, "the status after SIGTERM")
        with contextlib.closing(self.manager):
            self.hear("STOPPING=1")


def check_reload():
    tool, service, secure = conclave_tool(), Service(), free_port()
    keys, users = service.folder / "keys", service.folder / "users"
    certificates = [tool, "certificates", keys, "--host", "localhost", "--client", "admin"]
    succeed(*certificates)
    users.write_text("anna:first\n")
    service.add(f"secureClientPort={secure}", f"ssl.keyStore.location={keys}/server-localhost.pem",
                f"ssl.trustStore.location={keys}/ca.pem", f"conclave.users={users}", "conclave.certReloadIntervalMs=3600000")
    service.start()
    service.hear("READY=1")
    expect(word(service.port, "ruok") != "imok", "ruok is off")
    service.add("4lw.commands.whitelist=ruok", "tickTime=1234")
    service.reload()
    service.logged("need a restart: tickTime")
    expect_equal(word(service.port, "ruok"), "imok", "a reloaded key")

    service.add("4lw.commands.whitelist=srvr", "tickTime=soon")
    users.write_text("anna:second\n")
    shutil.rmtree(keys)
    succeed(*certificates)
    service.reload()
    expect_equal(service.logged("tickTime=soon")["level"], "error", "a broken file")
    expect_equal(word(service.port, "ruok"), "imok", "nothing of a broken file counts")
    service.logged("the changed users")
    wait_until(lambda: "certificateReloaded" in service.log.read_text(), "new certificates", 60)
    succeed(tool, "shell", "--server", f"localhost:{secure}", "--tls-ca", keys / "ca.pem", "--tls-cert",
            keys / "client-admin.pem", "--auth", "sasl:anna:second", "create", "/a")
    service.file.unlink()
    service.reload()
    service.logged("No such file")
    service.stop()


def check_first_member():
    service = Service(is_abstract=True)
    service.add("initLimit=5", "syncLimit=2", *(f"server.{id_}=127.0.0.1:{free_port()}:{free_port()}" for id_ in (1, 2, 3)))
    service.start(CONCLAVE_MY_ID="2", TZ="IST-5:30")
    service.hear("READY=1")
    expect_equal(service.probes(), [200, 503], "alive and not ready without a quorum")
    line = service.logged("looking", "kind")
    moment = datetime.datetime.fromisoformat(line["time"])
    expect_equal((line["server"], line["kind"], moment.strftime("%z")), (2, "looking", "+0530"), "a line of the log")
    expect(abs(moment.timestamp() - service.file.stat().st_mtime) < 600, f"{moment} is now")
    service.stop()


def check_stuck_disk():
    service = Service()
    service.add("tickTime=30", "maxSessionTimeout=60000")
    service.held.touch()
    service.start(LD_PRELOAD=held_disk(), HELD_DISK=str(service.held))
    wait_until((service.folder / "data").exists, "the start has come to the disk", 60)
    service.process.send_signal(signal.SIGHUP)
    service.held.unlink()
    service.hear("READY=1", "RELOADING=1", "READY=1")
    wait_until(lambda: service.probes() == [200, 200], "alive and ready")
    service.held.touch()
    spawn([conclave_tool(), "shell", "--server", f"127.0.0.1:{service.port}", "create", "/a"],
          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    wait_until(lambda: service.probes() == [503, 503], "both probes fail while the disk stands still", 60, pause=0.1)
    service.held.unlink()
    wait_until(lambda: service.probes() == [200, 200], "alive and ready again")
    service.stop()


def check_full_server():
    service, metrics = Service(), free_port()
    service.add("maxClientCnxns=0", "nio.sessionlessCnxnTimeout=600000", f"metricsProvider.httpPort={metrics}",
                "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider")
    limited = service.folder / "limited"
    limited.write_text('#!/bin/sh\nulimit -n 256 && exec "$TOOL" "$@"\n')
    limited.chmod(0o700)
    service.start(limited, TOOL=conclave_tool())
    service.hear("READY=1")
    with contextlib.ExitStack() as held:
        def crowd(port, count):
            for _ in range(count):
                held.enter_context(socket.create_connection(("127.0.0.1", port), timeout=60))
        crowd(service.port, 256)
        service.logged("reserved for storage and other servers")
        for idle in (0, 60):
            crowd(service.admin, idle)
            crowd(metrics, idle)
            expect_equal([*service.probes(), status("127.0.0.1", metrics, "/metrics")], [200] * 3,
                         f"probes and metrics beside {idle} idle connections at each HTTP port")
        free = 256 - len(os.listdir(f"/proc/{service.process.pid}/fd"))
        expect(free > 40, f"storage and other servers keep their descriptors ({free} are free)")
    service.stop()


def check_start_errors():
    data = {"CONCLAVE_CFG_DATA_DIR": temporary_folder(), "CONCLAVE_CFG_CLIENT_PORT": "0"}
    for words, environment, wanted, text in [
        (["--nothing"], {}, 2, "--nothing"), ([], {}, 2, "give a configuration file"),
        (['no\n"file'], {}, 1, "No such file"),
        ([], {"CONCLAVE_CFG_DATA_DRI": "x"}, 1, "did you mean CONCLAVE_CFG_DATA_DIR?"),
        ([], data | {"CONCLAVE_CFG_TICK_TIME": "soon"}, 1, "CONCLAVE_CFG_TICK_TIME: tickTime=soon"),
        ([], data | {"CONCLAVE_CFG_DATA_DIR": __file__ + "/data"}, 1, __file__),
    ]:
        for option, variable in ((["--log-format=json"], "text"), ([], "json")):
            result = run(conclave_tool(), "server", *words, *option, **environment, CONCLAVE_LOG_FORMAT=variable)
            lines = [json.loads(line) for line in result.stderr.splitlines()]
            expect_equal((result.returncode, lines[-1]["level"]), (wanted, "error"), result.stderr)
            expect(any(text in line["message"] for line in lines), f"{text} in {result.stderr}")


CHECKS = [
    ("service-reload", "SIGHUP: keys, certificates, passwords, a broken and a missing file", check_reload),
    ("service-first-member", "without a quorum: started for systemd, alive, not ready", check_first_member),
    ("service-stuck-disk", "SIGHUP during the start; liveness fails while the disk stands still", check_stuck_disk),
    ("service-full-server", "a server that is full of clients answers probes and metrics", check_full_server),
    ("service-start-errors", "errors of the start are JSON too", check_start_errors),
]
