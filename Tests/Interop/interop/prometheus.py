"""Installs the programs of Prometheus into the cache folder, and runs its server."""

import contextlib
import fcntl
import http.client
import json
import os
import re
import shutil
import subprocess
import urllib.parse
from pathlib import Path

from .harness import (
    ROOT,
    expect,
    expect_equal,
    free_port,
    spawn,
    temporary_folder,
    wait_until,
)

SHIPPED = Path(ROOT, "Sources/Deployment/Monitoring")
RULES = SHIPPED / "alerts.yml"
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "conclave")


def run_checked(*words, **options):
    done = subprocess.run(words, capture_output=True, text=True, timeout=600, check=False, **options)
    expect(done.returncode == 0, f"{words} ended with status {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


def installed(name, script):
    """Returns a folder of the cache. The first caller fills it with the shell script, and concurrent checks wait."""
    folder = CACHE / name
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / "installed").exists():
            shutil.rmtree(folder, ignore_errors=True)
            folder.mkdir()
            run_checked("sh", "-ec", script, cwd=folder)
            (folder / "installed").touch()
    return folder


def debian_program(name):
    """Returns the path of `prometheus` or `promtool`. Installing the package would start a service, so it is unpacked."""
    script = """
        mkdir -p lists/partial
        apt-get download prometheus || for step in update 'download prometheus'; do
            apt-get -o Dir::State::Lists="$PWD/lists" -o Dir::Cache="$PWD/lists" $step
        done
        dpkg -x prometheus_*.deb .
        rm -r lists prometheus_*.deb"""
    return str(installed("prometheus-debian", script) / "usr/bin" / name)


def conda_program(name):
    """Returns the path of a program in conda-forge's build, which has the Kubernetes discovery that Debian's omits."""
    script = 'micromamba create --quiet --yes --prefix "$PWD/env" --channel conda-forge prometheus==2.34.0'
    return str(installed("prometheus-2.34.0", script) / "env/bin" / name)


class Prometheus:
    """A server that finds the shipped rules next to its YAML configuration, and evaluates them twice a second."""

    def __init__(self, program, configuration):
        folder, self.port = Path(temporary_folder()), free_port()
        shutil.copy(RULES, folder)
        intervals = "global: {scrape_interval: 1s, evaluation_interval: 500ms}\n"
        (folder / "prometheus.yml").write_text(intervals + configuration)
        self.log = folder / "log"
        with self.log.open("w") as log:
            self.process = spawn([program, "--config.file=prometheus.yml", "--storage.tsdb.path=data",
                                  f"--web.listen-address=127.0.0.1:{self.port}"], cwd=folder, stdout=log, stderr=log)
        wait_until(self._is_ready, "Prometheus starts", 60, 0.1)

    def ask(self, path, **parameters):
        answer = json.loads(self._get(f"/api/v1/{path}?{urllib.parse.urlencode(parameters)}")[1])
        expect(answer["status"] == "success", f"{parameters}: {answer}")
        return answer["data"]

    def query(self, expression):
        return self.ask("query", query=expression)["result"]

    def expect_sound_rules(self):
        for rule in self.ask("rules")["groups"][0]["rules"]:
            expect_equal((rule["health"], rule.get("lastError")), ("ok", None), rule["name"])
        metrics = self._get("/metrics")[1].decode()
        for name in ("prometheus_rule_evaluation_failures_total", "prometheus_template_text_expansion_failures_total"):
            values = set(re.findall(rf"^{name}\b.* (\S+)$", metrics, re.MULTILINE))
            expect(values == {"0"}, f"{name} has the values {values}: {self.log.read_text()[-2000:]}")

    def _get(self, path):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)) as connection:
            connection.request("GET", path)
            answer = connection.getresponse()
            return answer.status, answer.read()

    def _is_ready(self):
        expect(self.process.poll() is None, f"Prometheus has ended: {self.log.read_text()[-2000:]}")
        with contextlib.suppress(OSError):
            return self._get("/-/ready")[0] == 200
