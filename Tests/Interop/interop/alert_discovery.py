"""Runs the shipped scrape configuration in Prometheus, against a real Kubernetes API server and its controllers.

There is no kubelet. The check gives the pods loopback addresses in a private network namespace, where one standalone
server answers for all of them. No pod ever becomes ready.
"""

import json
import os
import subprocess
import sys
from pathlib import Path

from . import kube_control_plane
from .harness import (
    ROOT,
    Conclave,
    Skipped,
    expect,
    expect_equal,
    spawn,
    temporary_folder,
    wait_until,
)
from .prometheus import SHIPPED, Prometheus, conda_program, run_checked

PATIENCE = 180
NAMESPACES = ("shop", "billing")


def kubectl(api, *words):
    return run_checked(kube_control_plane.PREFIX / "bin/kubectl", f"--kubeconfig={api.kubeconfig}", *words,
                       env={"HOME": str(api.folder)})


def start_prometheus(api):
    """Adds the credentials that a pod would find mounted, with only the permissions that the shipped file asks for."""
    kubectl(api, "create", "clusterrole", "prometheus", "--verb=list,watch", "--resource=pods")
    kubectl(api, "create", "clusterrolebinding", "prometheus", "--clusterrole=prometheus", "--serviceaccount=default:default")
    access = {"api_server": f"https://127.0.0.1:{kube_control_plane.PORT}",
              "tls_config": {"ca_file": str(api.folder / "certificate")},
              "authorization": {"credentials": kubectl(api, "create", "token", "default").strip()}}
    before, role, after = (SHIPPED / "prometheus-kubernetes.yml").read_text().partition("      - role: pod\n")
    expect(role, "the shipped configuration does not discover pods")
    lines = "".join(f"        {key}: {json.dumps(value)}\n" for key, value in access.items())
    return Prometheus(conda_program("prometheus"), before + role + lines + after)


def give_address(api, namespace, pod, address):
    path = f"/api/v1/namespaces/{namespace}/pods/{pod}"
    wait_until(lambda: api.get(path), f"{path} exists", PATIENCE, 0.5)
    api.change("PATCH", path + "/status", {"status": {"phase": "Running", "podIP": address, "podIPs": [{"ip": address}]}})


def expect_targets(prometheus, addresses):
    """Waits until exactly these pods are scraped. `addresses` has an address for each namespace and pod name."""
    wanted = {f"http://{address}:7000/metrics": {"job": "conclave", "namespace": namespace, "ensemble": "conclave", "instance": pod}
              for (namespace, pod), address in addresses.items()}

    def settled_targets():
        targets = prometheus.ask("targets")["activeTargets"]
        return wanted.keys() <= {one["scrapeUrl"] for one in targets if one["health"] == "up"} and targets
    targets = wait_until(settled_targets, f"Prometheus scrapes {list(wanted)}", PATIENCE, 0.5)
    expect_equal({one["scrapeUrl"]: one["labels"] for one in targets}, wanted, "the targets")


def expect_alerts(prometheus, *wanted):
    """Waits until exactly these alerts are active. Each is a name, a namespace and a state.

    Alerts about single servers are ignored, because they depend on this machine's disk.
    """
    def active():
        return [(one["labels"]["alertname"], one["labels"].get("namespace"), one["state"])
                for one in prometheus.ask("alerts")["alerts"] if "instance" not in one["labels"]]
    wait_until(lambda: active() == list(wanted), f"the alerts about whole ensembles are {wanted}", PATIENCE, 0.5)


def scenario():
    run_checked("ip", "link", "set", "lo", "up")
    api = kube_control_plane.ControlPlane(Path(temporary_folder(), "control-plane"))
    Conclave(settings={"metricsProvider.className": "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
                       "metricsProvider.httpHost": "0.0.0.0"}).start()
    for namespace in NAMESPACES:
        kubectl(api, "create", "namespace", namespace)
        kubectl(api, "-n", namespace, "apply", "-k", Path(ROOT, "Sources/Deployment/Kubernetes/Parallel"))
    prometheus = start_prometheus(api)
    expect_alerts(prometheus, ("ConclaveNoTargets", None, "pending"))

    # The pod of another application also has a port named "metrics", and must not become a target.
    container = {"name": "other", "image": "other", "ports": [{"name": "metrics", "containerPort": 7000}]}
    api.change("POST", "/api/v1/namespaces/shop/pods", {"metadata": {"name": "other"}, "spec": {"containers": [container]}})
    give_address(api, "shop", "other", "127.0.8.1")
    addresses = {(namespace, f"conclave-{ordinal}"): f"127.0.{subnet}.{ordinal + 1}"
                 for subnet, namespace in enumerate(NAMESPACES, 1) for ordinal in range(3)}
    for pod, address in addresses.items():
        give_address(api, *pod, address)
    expect_targets(prometheus, addresses)
    expect_alerts(prometheus)

    replaced = ("shop", "conclave-1")
    kubectl(api, "-n", "shop", "delete", "pod", "conclave-1")
    addresses[replaced] = "127.0.9.1"
    give_address(api, *replaced, addresses[replaced])
    expect_targets(prometheus, addresses)

    # The controller replaces these pods, but the new ones stay pending and have no address.
    kubectl(api, "-n", "billing", "delete", "pods", "--all")
    expect_alerts(prometheus, ("ConclaveNoLeader", "billing", "firing"))
    expect_targets(prometheus, {pod: address for pod, address in addresses.items() if pod[0] == "shop"})
    prometheus.expect_sound_rules()


def check_discovery():
    if os.geteuid() != 0:
        raise Skipped("needs root for a network namespace")
    # The namespace has no route to a package registry.
    kube_control_plane.install()
    conda_program("prometheus")
    process = spawn(["unshare", "-npf", "--kill-child", "--mount-proc", sys.executable, "-m", __name__],
                    stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    output = process.communicate(timeout=900)[0]
    expect(process.returncode == 0, output)


if __name__ == "__main__":
    scenario()
