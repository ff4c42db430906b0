"""A model of the kubelet, which runs the pods of the real API server and reports their status to it."""

import base64
import threading
import time
import traceback

from .harness import expect, expect_equal
from .kube_control_plane import CORE
from .kube_node import SPEEDUP, Container

POLL_SECONDS = 0.25
#: The API server answers with one of these codes if a pod has been deleted or replaced since it was listed.
STALE = (404, 409)


def service_links(services):
    """Returns the variables that the kubelet sets for each Service that has an address."""
    links = {}
    for service in services:
        address, port = service["spec"]["clusterIP"], str(service["spec"]["ports"][0]["port"])
        if address != "None":
            name = service["metadata"]["name"].upper().replace("-", "_")
            link, url = f"{name}_PORT_{port}_TCP", f"tcp://{address}:{port}"
            links |= {f"{name}_SERVICE_HOST": address, f"{name}_SERVICE_PORT": port, f"{name}_PORT": url, link: url,
                      f"{link}_PROTO": "tcp", f"{link}_PORT": port, f"{link}_ADDR": address}
    return links


class Kubelet:
    """Also stands in for the scheduler. It never restarts a container that exits, so that no crash goes unnoticed."""

    def __init__(self, api, node, on_start):
        self.api, self.node, self.on_start = api, node, on_start
        #: The current container of each pod, by the pod's name.
        self.containers = {}
        self._powered_off, self._reported, self._terminating, self._errors = set(), {}, set(), []
        self._lock = threading.Lock()
        api.change("POST", "/api/v1/nodes", {"metadata": {"name": "node"}})
        self._in_background("kubelet", self._run)

    def power_off(self, *names):
        """Kills pods as if their machines had failed. No pod with one of these names runs until `power_on`."""
        with self._lock:
            self._powered_off.update(names)
            for name in names:
                if container := self.containers.pop(name, None):
                    container.stop(abruptly=True)

    def power_on(self, *names):
        with self._lock:
            self._powered_off.difference_update(names)

    def expect_no_errors(self):
        expect(not self._errors, "\n".join(self._errors))

    def _in_background(self, name, function, *arguments):
        def run():
            try:
                function(*arguments)
            except Exception:
                self._errors.append(traceback.format_exc())
                raise
        threading.Thread(target=run, name=name, daemon=True).start()

    def _run(self):
        while True:
            with self._lock:
                for pod in self.api.get(f"{CORE}/pods")["items"]:
                    self._sync(pod)
            self.node.publish({f"{endpoint['hostname']}.conclave": endpoint["addresses"][0]
                               for endpoint in self.api.endpoints("conclave") if "hostname" in endpoint})
            time.sleep(POLL_SECONDS)

    def _sync(self, pod):
        name, uid, spec = pod["metadata"]["name"], pod["metadata"]["uid"], pod["spec"]
        if "nodeName" not in spec:
            if all(claim and "deletionTimestamp" not in claim for claim in self._claims(spec).values()):
                binding = {"metadata": {"name": name, "uid": uid}, "target": {"name": "node"}}
                self.api.change("POST", f"{CORE}/pods/{name}/binding", binding, STALE)
        elif "deletionTimestamp" in pod["metadata"]:
            if uid not in self._terminating:
                self._terminating.add(uid)
                self._in_background(name, self._terminate, name, uid, self.containers.pop(name, None))
        else:
            if name not in self.containers and name not in self._powered_off:
                volumes = {volume: claim["uid"] for volume, claim in self._claims(spec).items()}
                container = Container(self.node, name, spec, self._environment(spec), volumes)
                self.on_start(container)
                self.containers[name] = container
            self._report(name, uid)

    def _claims(self, spec):
        """Returns the metadata of each volume's claim, or None where the claim does not exist."""
        claims = {}
        for volume in spec["volumes"]:
            claim = self.api.get(f"{CORE}/persistentvolumeclaims/{volume['persistentVolumeClaim']['claimName']}")
            claims[volume["name"]] = claim and claim["metadata"]
        return claims

    def _environment(self, spec):
        environment = service_links(self.api.get(f"{CORE}/services")["items"])
        for entry in spec["containers"][0].get("env", []):
            if "value" in entry:
                environment[entry["name"]] = entry["value"]
                continue
            reference = entry["valueFrom"]["secretKeyRef"]
            if secret := self.api.get(f"{CORE}/secrets/{reference['name']}"):
                environment[entry["name"]] = base64.b64decode(secret["data"][reference["key"]]).decode()
            else:
                expect(reference.get("optional"), f"the secret {reference['name']} is missing")
        return environment

    def _report(self, name, uid):
        container = self.containers.get(name)
        is_ready = bool(container and container.is_running and container.is_ready)
        # The controller compares minReadySeconds with the time of the transition to Ready. That time is moved into
        # the past in steps, up to a minute, so that this wait is shortened like all others.
        age = min(int(time.monotonic() - container.ready_since) * SPEEDUP, 60) if is_ready else 0
        if self._reported.get(uid) == (container, is_ready, age):
            return
        self._reported[uid] = (container, is_ready, age)
        since = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - age))
        status = {"conditions": [{"type": "Ready", "status": str(is_ready), "lastTransitionTime": since}]}
        if container:
            status |= {"phase": "Running", "podIP": container.address, "podIPs": [{"ip": container.address}]}
        self.api.change("PATCH", f"{CORE}/pods/{name}/status", {"status": status})

    def _terminate(self, name, uid, container):
        if container and container.is_running:
            expect_equal(container.stop(), 0, f"the exit status of {name} after SIGTERM")
        elif container:
            expect(container.may_fail, f"{name} has crashed, or a probe has killed it")
            container.stop(abruptly=True)
        self.api.change("DELETE", f"{CORE}/pods/{name}", {"gracePeriodSeconds": 0, "preconditions": {"uid": uid}})
