"""A case in which the real Kubernetes controllers roll out a longer member list to a StatefulSet."""

import json
import time
from typing import Any

from ..embedded.expectations import expect, wait
from ..embedded.network import run
from ..embedded.service import HOSTS, Service
from ..kube_control_plane import CORE, ControlPlane
from ..kube_kubelet import STALE
from .rollout import FIVE, Rollout, entries, stored_ids

STATEFUL_SETS = "/apis/apps/v1/namespaces/default/statefulsets"


def specification(hosts: tuple[str, ...]) -> dict[str, Any]:
    """Describes a StatefulSet as the manual advises, with one pod for each member."""
    security = {"allowPrivilegeEscalation": False, "runAsNonRoot": True, "capabilities": {"drop": ["ALL"]},
                "seccompProfile": {"type": "RuntimeDefault"}}
    container = {"name": "shop", "image": "shop", "securityContext": security,
                 "env": [{"name": "MEMBERS", "value": json.dumps(entries(hosts))}]}
    labels = {"app": "shop"}
    return {"replicas": len(hosts), "podManagementPolicy": "Parallel", "serviceName": "shop",
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": {"containers": [container]}}}


def run_pods(api: ControlPlane, service: Service) -> None:
    """Does the work of the scheduler and the kubelet once: starts and stops replicas, and reports their readiness."""
    for pod in api.get(f"{CORE}/pods")["items"]:
        name, uid = pod["metadata"]["name"], pod["metadata"]["uid"]
        if "nodeName" not in pod["spec"]:
            binding = {"metadata": {"name": name, "uid": uid}, "target": {"name": "node"}}
            api.change("POST", f"{CORE}/pods/{name}/binding", binding, STALE)
        elif "deletionTimestamp" in pod["metadata"]:
            if name in service.running:
                service.stop(name)
            api.change("DELETE", f"{CORE}/pods/{name}", {"gracePeriodSeconds": 0, "preconditions": {"uid": uid}})
        else:
            if name not in service.running:
                service.launch(name, members=json.loads(pod["spec"]["containers"][0]["env"][0]["value"]))
            ready = {"type": "Ready", "status": str(service[name].is_ready())}
            if not any(ready.items() <= known.items() for known in pod["status"].get("conditions", [])):
                ready["lastTransitionTime"] = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
                api.change("PATCH", f"{CORE}/pods/{name}/status", {"status": {"phase": "Running", "conditions": [ready]}})


def await_rollout(api: ControlPlane, service: Service, count: int) -> None:
    def is_finished() -> bool:
        run_pods(api, service)
        found = api.get(f"{STATEFUL_SETS}/shop")
        status = found["status"]
        return bool(status.get("observedGeneration") == found["metadata"]["generation"]
                    and status.get("updatedReplicas") == status.get("readyReplicas") == count)

    wait(is_finished, f"the controller has {count} pods up to date and ready", 120)


def stateful_set(service: Service) -> None:
    """One change of the StatefulSet raises the number of pods and lists five members, and nobody intervenes."""
    run("ip", "link", "set", "lo", "up")
    api = ControlPlane(service.folder / "control-plane")
    api.change("POST", "/api/v1/nodes", {"metadata": {"name": "node"}})
    api.change("POST", STATEFUL_SETS, {"metadata": {"name": "shop"}, "spec": specification(HOSTS)})
    await_rollout(api, service, 3)
    rollout = Rollout(service, hosts=())
    expect(len(stored_ids(service, HOSTS[0])) == 3, "the ensemble begins with three members")
    api.change("PATCH", f"{STATEFUL_SETS}/shop", {"spec": specification(FIVE)})
    await_rollout(api, service, 5)
    rollout.expect_members(FIVE)
    rollout.finish("from three to five pods", limit_seconds=None)
