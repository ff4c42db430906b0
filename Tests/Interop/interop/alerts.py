"""The checks of the shipped monitoring files. In this file, a real Prometheus scrapes two healthy ensembles."""

import json
import re
import string
import time

from . import alert_discovery, alert_rules
from . import metric_scenes as scenes
from .admin import watched
from .authority import DAY
from .harness import Failure, expect, expect_equal, wait_until
from .metric_scenes import PATIENCE, standalone
from .prometheus import RULES, SHIPPED, Prometheus, debian_program


def scraping(ensembles):
    """Starts Prometheus with static targets. `ensembles` has the servers for each value of the label `ensemble`."""
    targets = [{"targets": [f"127.0.0.1:{one.admin}" for one in servers], "labels": {"ensemble": name}}
               for name, servers in ensembles.items()]
    job = json.dumps({"job_name": "conclave", "static_configs": targets})
    prometheus = Prometheus(debian_program("prometheus"), f"rule_files: [{RULES.name}]\nscrape_configs: [{job}]\n")
    wait_until(lambda: len(prometheus.query("up")) == sum(map(len, ensembles.values())), "all are scraped", PATIENCE, 0.2)
    return prometheus


def expect_realistic_cases(prometheus):
    """Real servers export every metric that promtool's cases supply, with the same label names."""
    for name in sorted({name for case in alert_rules.CASES for name, _, _ in case.series}):
        for series in wait_until(lambda name=name: prometheus.query(name), f"a server exports {name}", PATIENCE):
            expect_equal(set(series["metric"]) - {"__name__", "job", "ensemble", "instance"},
                         set(alert_rules.OWN_LABELS.get(name, {})), f"the labels of {name}")


def expect_dashboard(prometheus, name):
    """Fills in the variables as Grafana does. Returns the number of expressions."""
    dashboard = json.loads((SHIPPED / "dashboard.json").read_text())

    def query(text, ensemble=name):
        return prometheus.query(string.Template(text).substitute(job="conclave", namespace="", ensemble=ensemble, __rate_interval="1m"))
    offered = {}
    for variable in dashboard["templating"]["list"][1:]:
        selector, label = re.fullmatch(r"label_values\((.*), (\w+)\)", variable["query"]).groups()
        offered[variable["name"]] = {one["metric"].get(label, "") for one in query(selector)}
    expect_equal(offered, {"job": {"conclave"}, "namespace": {""}, "ensemble": {name, "other"}}, "the variables")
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
    prometheus = scraping({"main": ensemble.servers.values(), "other": [other.start()]})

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
    expect_equal(prometheus.query('count_over_time(ALERTS{alertstate="firing"}[1h])'), [], "alerts that have fired")
    prometheus.expect_sound_rules()
    expect_realistic_cases(prometheus)
    return f"no alert in {seconds} s; {expect_dashboard(prometheus, 'main')} expressions of the dashboard have data"


CHECKS = [
    ("alerts-healthy", "no alert stays pending in a healthy scene, and the dashboard has data", lambda: healthy(6)),
]
LONG_CHECKS = [
    ("alerts-rules", "in promtool, each alert fires at the right minute for its cause, and for nothing else", alert_rules.check_rules),
    ("alerts-discovery", "Prometheus finds the pods in Kubernetes, and alerts when they vanish", alert_discovery.check_discovery),
    ("alerts-ten-minutes", "no alert fires in ten minutes of the healthy scene", lambda: healthy(600)),
]
