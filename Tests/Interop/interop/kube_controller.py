"""The StatefulSet controller in small, and clients that write at each of its pods."""

import copy
import itertools
import shutil
import threading
import time

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError

from .harness import SUPER_DIGEST, expect, expect_equal, wait_until
from .kube_files import of_kind, resources, service_links
from .kube_node import HASTE, Pod

SECRETS = {("conclave", "superDigest"): SUPER_DIGEST}
PATIENCE = 120


class Writer(threading.Thread):
    """Writes at one pod, whether it is ready or not: what a second ensemble acknowledged would be missed later."""

    def __init__(self, address, acknowledged):
        super().__init__(daemon=True)
        self.address, self.acknowledged, self.count, self.ended = address, acknowledged, 0, threading.Event()
        self.client = KazooClient(f"{address}:2181", timeout=20, connection_retry={"max_tries": -1, "max_delay": 0.2})
        self.client.start_async()
        self.start()

    def run(self):
        for number in itertools.count():
            if self.ended.wait(0.02):
                break
            name = f"{self.address}-{number}"
            try:
                self.client.create_async("/" + name).get(timeout=5)
            except (KazooException, KazooTimeoutError):
                continue  # The outcome is unknown, and either is right.
            self.acknowledged[name] = time.monotonic()
            self.count += 1
        self.client.stop()

    def names(self):
        """What the server has; None if it does not answer now."""
        try:
            self.client.sync_async("/").get(timeout=5)
            return set(self.client.get_children_async("/").get(timeout=5))
        except (KazooException, KazooTimeoutError):
            return None


class StatefulSet:
    def __init__(self, node, kustomization):
        objects = resources(kustomization)
        (found,), self.services = of_kind(objects, "StatefulSet"), of_kind(objects, "Service")
        self.node, self.name, self.spec = node, found["metadata"]["name"], found["spec"]
        self.template = self.spec["template"]["spec"]
        (headless,) = (item["spec"] for item in self.services if item["metadata"]["name"] == self.spec["serviceName"])
        expect(headless["clusterIP"] == "None" and headless["publishNotReadyAddresses"], "pods get names before they are ready")
        self.pods, self.writers, self.acknowledged = {}, {}, {}

    def variable(self, name):
        """Its entry in the template, to be changed."""
        return next(entry for entry in self.template["containers"][0]["env"] if entry["name"] == name)

    def create(self, ordinal):
        environment = service_links(self.services)
        for entry in self.template["containers"][0]["env"]:
            secret = entry.get("valueFrom", {}).get("secretKeyRef")
            environment[entry["name"]] = SECRETS[secret["name"], secret["key"]] if secret else entry["value"]
        pod = self.pods[ordinal] = Pod(self.node, f"{self.name}-{ordinal}", copy.deepcopy(self.template), environment)
        self.node.publish(f"{pod.name}.{self.spec['serviceName']}", pod.address)
        self.writers[ordinal] = Writer(pod.address, self.acknowledged)
        return pod

    def delete(self, *ordinals, abruptly=False):
        for ordinal in ordinals:
            pod = self.pods.pop(ordinal)
            ending = pod.delete(abruptly)
            expect(abruptly or ending == 0, f"{pod.name} ended with status {ending} at SIGTERM")
            self.writers.pop(ordinal).ended.set()
            self.node.publish(f"{pod.name}.{self.spec['serviceName']}", None)

    def volume(self, ordinal):
        return self.node.folder / f"{self.spec['volumeClaimTemplates'][0]['metadata']['name']}-{self.name}-{ordinal}"

    def lose_volume(self, ordinal):
        self.delete(ordinal, abruptly=True)
        shutil.rmtree(self.volume(ordinal))

    def reconcile(self):
        """One step of the controller. True if nothing is left to do."""
        for pod in self.pods.values():
            expect(pod.process.poll() is None, f"{pod.name} has crashed, or a probe has ended it")
        is_ordered = self.spec.get("podManagementPolicy", "OrderedReady") == "OrderedReady"
        for ordinal in range(self.spec["replicas"]):
            if not (self.pods.get(ordinal) or self.create(ordinal)).is_ready and is_ordered:
                return False
        is_rolling = any(pod.spec != self.template for pod in self.pods.values())
        rest = self.spec.get("minReadySeconds", 0) / HASTE if is_rolling else 0
        for ordinal, pod in sorted(self.pods.items(), reverse=True):
            if ordinal >= self.spec["replicas"] or pod.spec != self.template:
                self.delete(ordinal)
                return False
            if not pod.is_ready or time.monotonic() < pod.ready_since + rest:
                return False
        return True

    def settle(self, what, replicas=None):
        """Lets the controller finish. Every pod then takes writes, and has all that any pod has ever acknowledged."""
        begin = time.monotonic()
        self.spec["replicas"] = replicas or self.spec["replicas"]
        wait_until(self.reconcile, f"{what}: all pods are ready", PATIENCE)
        before = {writer: writer.count for writer in self.writers.values()}
        wait_until(lambda: all(writer.count > count + 5 for writer, count in before.items()), f"{what}: writes", PATIENCE)
        wanted = set(self.acknowledged)
        for ordinal, writer in self.writers.items():
            expect_equal(wanted - wait_until(writer.names, f"{what}: a read", PATIENCE), set(), f"{what}: lost at pod {ordinal}")
        moments = sorted([begin, *(moment for moment in list(self.acknowledged.values()) if moment > begin)])
        pause = max(later - earlier for earlier, later in itertools.pairwise(moments))
        print(f"{what}: {moments[-1] - begin:.1f} s, longest pause {pause:.1f} s, none of {len(wanted)} writes lost", flush=True)
