"""The shipped alert rules and dashboard, in a real Prometheus that scrapes several ensembles."""

import contextlib
import json
import re
import resource
import string
import time
import urllib.parse
from pathlib import Path

from . import jute
from . import metric_scenes as scenes
from .admin import fetch, watched
from .authority import DAY
from .harness import (
    ROOT,
    Failure,
    expect,
    expect_equal,
    free_port,
    spawn,
    temporary_folder,
    wait_until,
)
from .metric_scenes import PATIENCE, TOLERANT, session, standalone, write

FOLDER = Path(ROOT, "Sources/Deployment/Monitoring")
RULES = (FOLDER / "alerts.yml").read_text()
LONG_WAIT = "15 * 60"


def quickened(rules):
    """Only times change: a minute is 100 ms in `for` and 4 s in a range, and a long wait takes 2 s."""
    rules = re.sub(r"for: (\d+)m", r"for: \g<1>00ms", rules).replace(LONG_WAIT, "2")
    return re.sub(r"\[(\d+)m\]", lambda found: f"[{4 * int(found[1])}s]", rules)


class Prometheus:
    def __init__(self, rules, ensembles):
        """`ensembles`: servers by the value of their label."""
        folder, self.port, self.ensembles = Path(temporary_folder()), free_port(), ensembles
        targets = [{"targets": [self.instance(one) for one in servers], "labels": {"ensemble": name}}
                   for name, servers in ensembles.items()]
        (folder / "alerts.yml").write_text(rules)
        (folder / "prometheus.yml").write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "500ms"}, "rule_files": ["alerts.yml"],
            "scrape_configs": [{"job_name": "conclave", "static_configs": targets}]}))
        self.log = folder / "log"
        with self.log.open("w") as log:
            self.process = spawn(["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data",
                                  f"--web.listen-address=127.0.0.1:{self.port}"], cwd=folder, stdout=log, stderr=log)
        wait_until(self._is_ready, "Prometheus starts", PATIENCE, 0.1)
        wait_until(lambda: len(self.query("up")) == sum(map(len, ensembles.values())), "all are scraped", PATIENCE, 0.2)

    @staticmethod
    def instance(server):
        return f"127.0.0.1:{server.admin}"

    def _is_ready(self):
        expect(self.process.poll() is None, f"Prometheus has ended: {self.log.read_text()[-2000:]}")
        with contextlib.suppress(OSError):
            return fetch(self.port, "/-/ready")[0] == 200

    def ask(self, path, **parameters):
        answer = json.loads(fetch(self.port, f"/api/v1/{path}?{urllib.parse.urlencode(parameters)}")[1])
        expect(answer["status"] == "success", f"{parameters}: {answer}")
        return answer["data"]

    def query(self, expression):
        return self.ask("query", query=expression)["result"]

    def alerts(self, expression='ALERTS{alertstate="firing"}'):
        """(name, ensemble, instance or None) of each."""
        labels = [one["metric"] for one in self.query(expression)]
        return {(one["alertname"].removeprefix("Conclave"), one["ensemble"], one.get("instance")) for one in labels}

    def fired(self):
        return self.alerts('count_over_time(ALERTS{alertstate="firing"}[1h])')

    def expect_firing(self, wanted, meanwhile=lambda: None):
        """`wanted`: for each alert a server, or the name of an ensemble."""
        missing = {(alert, where, None) if isinstance(where, str) else
                   (alert, next(name for name, servers in self.ensembles.items() if where in servers), self.instance(where))
                   for alert, where in wanted.items()}

        def have_fired():
            meanwhile()
            missing.difference_update(self.alerts())
            return not missing
        try:
            wait_until(have_fired, "alerts fire", 2 * PATIENCE, 0.1)
        except Failure as failure:
            raise Failure(f"{failure}: {missing}") from None
        return set(wanted)

    def expect_sound_rules(self):
        for rule in self.ask("rules")["groups"][0]["rules"]:
            expect_equal((rule["health"], rule.get("lastError")), ("ok", None), rule["name"])
        expect_equal(re.findall(r".*(?:Evaluating rule|Expanding alert template) failed.*", self.log.read_text()), [], "the log")


def check_firing():
    main, flapping = watched("ccc", settings=TOLERANT), watched("cc", settings=TOLERANT)
    damaged, full = scenes.damaged_ensemble(), standalone({"snapCount": 100, "autopurge.purgeInterval": 0})
    crowded = standalone({"maxCnxns": 500, "nio.sessionlessCnxnTimeout": 600_000})
    guarded = standalone(scenes.guarded(certificate_days=3, crl_seconds=3600))
    scenes.with_stallable_disks(crowded, *main.servers.values())
    disk = scenes.on_small_disk(full)
    for one in (main, flapping, full, crowded, guarded):
        one.start()
    prometheus = Prometheus(quickened(RULES), {
        "main": main.servers.values(), "flapping": flapping.servers.values(), "damaged": damaged.servers.values(),
        "full": [full], "crowded": [crowded], "guarded": [guarded]})
    leader, follower, _ = scenes.roles(main)

    disk.leave(8 << 20)
    write(session(full), 110)
    scenes.hang_recipes(full)
    scenes.restart_with_wrong_digest(guarded)
    scenes.remove_audit_folder(guarded)
    client = session(crowded)
    crowd = [jute.Connection(crowded.port) for _ in range(499)]
    wait_until(lambda: prometheus.query(f"num_alive_connections > {len(crowd)}"), "the crowd is connected", PATIENCE, 0.1)
    resource.prlimit(crowded.pid, resource.RLIMIT_NOFILE, (len(crowd) + 180,) * 2)

    def trouble():
        jute.Connection(crowded.port).close()
        for _ in range(3):
            scenes.fail_login(guarded)
        flapping.kill(2)
        flapping.start(2)
    with scenes.stalled(crowded, follower):
        scenes.post_writes(client, 25)
        write(session(leader), 200)
        tested = prometheus.expect_firing({
            "NoLeader": "damaged", "ServerDown": damaged[2], "HealingStuck": damaged[1], "DiskFilling": full,
            "SnapshotPostponed": full, "LockWait": "full", "SemaphoreWait": "full", "QueueWait": "full",
            "DigestMismatch": guarded, "CertificateExpiring": guarded, "CRLExpiring": guarded, "AuditLinesLost": guarded,
            "LoginsFailing": guarded, "DescriptorsLow": crowded, "ConnectionsRejected": crowded, "RequestsQueued": crowded,
            "DiskStalled": crowded, "FollowerBehind": leader, "FrequentElections": flapping[1]}, meanwhile=trouble)
    follower.kill()
    flapping.kill(2)
    guarded.kill()
    tested |= prometheus.expect_firing({"DiskSlow": crowded, "VoterMissing": "main", "NotServing": flapping[1], "NoLeader": "guarded"})
    expect_equal({name for alert, name, _ in prometheus.fired() if alert.endswith("Wait")}, {"full"}, "ensembles with long waits")
    expect_equal(tested ^ set(re.findall(r"alert: Conclave(\w+)", RULES)), set(), "alerts without a cause")
    manual = Path(ROOT, "docs/Monitoring.md").read_text()
    expect_equal(tested ^ set(re.findall(r"^\| `Conclave(\w+)`", manual, re.MULTILINE)), set(), "alerts that the manual lacks")
    prometheus.expect_sound_rules()
    return f"{len(tested)} alerts"


def expect_dashboard(prometheus, name):
    """Fills in the variables as Grafana does. Returns the number of expressions."""
    dashboard = json.loads((FOLDER / "dashboard.json").read_text())

    def query(text, ensemble=name):
        return prometheus.query(string.Template(text).substitute(job="conclave", namespace="", ensemble=ensemble, __rate_interval="1m"))
    offered = {}
    for variable in dashboard["templating"]["list"][1:]:
        selector, label = re.fullmatch(r"label_values\((.*), (\w+)\)", variable["query"]).groups()
        offered[variable["name"]] = {one["metric"].get(label, "") for one in query(selector)}
    expect_equal(offered, {"job": {"conclave"}, "namespace": {""}, "ensemble": set(prometheus.ensembles)}, "the variables")
    targets = [target for panel in dashboard["panels"] for target in panel.get("targets", [])]
    for target in targets:
        text = target["expr"]
        series = wait_until(lambda text=text: [one for one in query(text) if one["value"][1] != "NaN"], f"data for {text}", PATIENCE)
        expect(set(re.findall(r"{{(\w+)}}", target["legendFormat"])) <= set(series[0]["metric"]), f"the legend of {text}")
        expect_equal(query(text, "absent"), [], f"data of other ensembles in {text}")
    return len(targets)


def healthy(seconds):
    """Schedules and an election with standbys, delayed items, a busy queue, short holds; half way, the leader restarts."""
    ensemble, other = watched("cccc", observers=1), standalone(scenes.guarded(certificate_days=30, crl_seconds=7 * DAY))
    for server in (*ensemble.servers.values(), other):
        scenes.on_small_disk(server)
    ensemble.start()
    hosts = ",".join(server.hosts for server in ensemble.servers.values())
    services = [scenes.background(hosts, *words) for words in 2 * (
        ["schedule", "@daily", "/jobs/nightly", "--", "true"], ["schedule", "@every 2s", "/jobs/poll", "--", "true"],
        ["elect", "/master", "--", "sleep", "3600"], ["queue", "consume", "/mail", "--", "true"])]
    scenes.tool(hosts, "queue", "put", "/reminders", "--delay", "24h", "tomorrow")
    prometheus = Prometheus(RULES, {"main": ensemble.servers.values(), "other": [other.start()]})

    def work(end):
        while time.monotonic() < end:
            scenes.tool(hosts, "queue", "put", "/mail", "--delay", "1s", "letter")
            holders = [scenes.background(hosts, *words, "--", "sleep", "0.5")
                       for words in 2 * (["lock", "/lock"], ["semaphore", "/semaphore", "--limit", "1"])]
            expect_equal({one.wait(PATIENCE) for one in holders}, {0}, "statuses of holders")
    work(time.monotonic() + seconds / 2)
    leader = ensemble.wait_leader()
    ensemble[leader].stop()
    ensemble.start(leader)
    work(time.monotonic() + seconds / 2)
    expect_equal({one.poll() for one in services}, {None}, "statuses of the services")
    # What would fire in a longer run is pending by now, or is a wait that grows.
    waits = '{__name__=~"conclave_(lock|semaphore|queue)_longest_wait_seconds"} > 0'
    try:
        wait_until(lambda: not prometheus.query(f"ALERTS or {waits}"), "nothing is pending", PATIENCE, 0.2)
    except Failure as failure:
        raise Failure(f"{failure}: {prometheus.query('ALERTS')} {prometheus.query(waits)}") from None
    expect_equal(prometheus.fired(), set(), "alerts that have fired")
    prometheus.expect_sound_rules()
    return f"no alert in {seconds} s; {expect_dashboard(prometheus, 'main')} expressions of the dashboard have data"


CHECKS = [
    ("alerts-firing", "each alert fires in Prometheus for its cause, and names the right ensemble", check_firing),
    ("alerts-healthy", "no alert stays pending in a healthy scene, and the dashboard has data", lambda: healthy(6)),
]
LONG_CHECKS = [("alerts-ten-minutes", "no alert fires in ten minutes of that scene", lambda: healthy(600))]
