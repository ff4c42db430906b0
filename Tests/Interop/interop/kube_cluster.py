"""A Kubernetes cluster with the shipped StatefulSet, and a client that writes to each of its pods."""

import itertools
import json
import threading
import time

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError

from .harness import expect, expect_equal, wait_until
from .kube_control_plane import CORE, STATEFUL_SET, ControlPlane
from .kube_kubelet import Kubelet
from .kube_node import status
from .kube_terminal import Terminal, procedures


def names(ordinals):
    return [f"conclave-{ordinal}" for ordinal in ordinals]


class Writer(threading.Thread):
    """Writes to one pod even while it is not ready, so that a second ensemble would show up as lost writes."""

    def __init__(self, container, acknowledged):
        super().__init__(daemon=True)
        self.container, self.acknowledged, self.count = container, acknowledged, 0
        self.client = KazooClient(f"{container.address}:2181", timeout=20,
                                  connection_retry={"max_tries": -1, "max_delay": 0.2})
        self.client.start_async()
        self.start()

    def run(self):
        for number in itertools.count():
            time.sleep(0.05)
            if not self.container.is_running:
                break
            name = f"{self.container.address}-{number}"
            try:
                self.client.create_async("/" + name).get(timeout=5)
            except (KazooException, KazooTimeoutError):
                continue  # The outcome is unknown, so the node may or may not exist.
            self.acknowledged[name] = time.monotonic()
            self.count += 1
        self.client.stop()

    def nodes(self):
        """Returns the names of the nodes that the server has, or None if it does not answer."""
        try:
            self.client.sync_async("/").get(timeout=5)
            return set(self.client.get_children_async("/").get(timeout=5))
        except (KazooException, KazooTimeoutError):
            return None


class Cluster:
    def __init__(self, node, variant):
        self.node, self.writers, self.acknowledged = node, {}, {}
        self.api = ControlPlane(node.folder / "control-plane")
        self.kubelet = Kubelet(self.api, node, self._start_writer)
        self.terminal = Terminal(node, self.api.kubeconfig, variant)
        self._step_began = time.monotonic()

    def wait(self, condition, what):
        def holds():
            self.kubelet.expect_no_errors()
            return condition()
        return wait_until(holds, what, 120, pause=0.4)

    def container(self, ordinal):
        return self.wait(lambda: self.kubelet.containers.get(f"conclave-{ordinal}"), f"pod {ordinal} starts")

    def power_off(self, *ordinals):
        self.kubelet.power_off(*names(ordinals))

    def power_on(self, *ordinals):
        self.kubelet.power_on(*names(ordinals))

    def delete(self, *ordinals):
        def uids():
            pods = self.api.get(f"{CORE}/pods")["items"]
            return {pod["metadata"]["uid"] for pod in pods if pod["metadata"]["name"] in names(ordinals)}
        old = uids()
        # kubectl's own wait sometimes hangs if the controller immediately creates a pod with the same name.
        # During a rolling update, the controller may have deleted a pod already.
        self.terminal.run("kubectl delete pod --wait=false --ignore-not-found " + " ".join(names(ordinals)))
        self.wait(lambda: old.isdisjoint(uids()), f"pods {ordinals} are deleted")

    def lose_volumes(self, *ordinals):
        """Leaves the pods powered off."""
        self.power_off(*ordinals)
        self.terminal.run("kubectl delete pvc --wait=false " + " ".join(f"data-{name}" for name in names(ordinals)))
        self.delete(*ordinals)

    def scale(self, replicas):
        """Changes the number of pods without waiting for them."""
        self.terminal.edit(r"replicas: \d+", f"replicas: {replicas}")
        self.terminal.apply()

    def follow(self, title):
        """Runs a procedure of the manual, after which the ensemble must be healthy."""
        self.terminal.run(procedures()[title])
        self.settle(title)

    def reconfigure(self, commands, voters):
        """Runs commands that change the voters. As the manual says, they are repeated if they lose the connection."""
        def succeeds():
            code, output = self.terminal.attempt(commands)
            expect(code == 0 or "connection" in output.splitlines()[-1].lower(), f"{commands}\n{output}")
            if code:
                print(f"repeated after: {output.splitlines()[-1]}", flush=True)
            return code == 0
        self.wait(succeeds, commands)
        self.settle(commands.splitlines()[0].removeprefix("# "))
        expect_equal(self.terminal.run("zk config").count(":participant"), voters, "the number of voters")

    def expect_apply_changes_nothing(self, what):
        before = self.api.get(STATEFUL_SET)["spec"]
        self.terminal.apply()
        after = self.api.get(STATEFUL_SET)["spec"]
        changed = [key for key in before | after if before.get(key) != after.get(key)]
        expect_equal(changed, [], f"{what}: the fields that the next kubectl apply changes")

    def settle(self, what):
        """Waits for the controllers. Every pod must then accept writes and have every write that was acknowledged."""
        what = what.rstrip(".")
        self.expect_apply_changes_nothing(what)
        containers = self.wait(self._settled_containers, f"{what}: all pods are up to date and in the client Service")
        counts = {self.writers[item.name]: self.writers[item.name].count for item in containers}
        self.wait(lambda: all(writer.count > count + 5 for writer, count in counts.items()), f"{what}: writes succeed")
        wanted = dict(self.acknowledged)
        for writer in counts:
            lost = wanted.keys() - self.wait(writer.nodes, f"{what}: a read succeeds")
            expect_equal(lost, set(), f"{what}: the writes that {writer.container.name} has lost")
        begin, self._step_began = self._step_began, time.monotonic()
        moments = sorted([begin, *(moment for moment in wanted.values() if moment > begin)])
        pause = max(later - earlier for earlier, later in itertools.pairwise(moments))
        print(f"{what}: {moments[-1] - begin:.1f} s, longest pause {pause:.1f} s, none of {len(wanted)} writes lost",
              flush=True)

    def expect_no_service(self, ordinals, what):
        """The pods must stay alive without forming an ensemble for five seconds, which is enough for an election."""
        containers = [self.container(ordinal) for ordinal in ordinals]
        self.wait(lambda: all(status(item.address, 7000, "/readyz") == 503 for item in containers),
                  f"{what}: no pod is ready")
        self.wait(lambda: all(self.node.resolve(f"{item.name}.conclave") == item.address for item in containers),
                  f"{what}: the pods' names resolve")
        self.wait(lambda: not self.api.endpoints("conclave-client"), f"{what}: the client Service has no endpoints")
        end = time.monotonic() + 5
        while time.monotonic() < end:
            for item in containers:
                expect_equal((status(item.address, 7000, "/readyz"), item.probe("liveness")), (503, 200),
                             f"{what}: the readiness and liveness of {item.name}")
            time.sleep(0.1)

    def expect_refusal(self, ordinal, words):
        container = self.container(ordinal)
        container.may_fail = True
        expect_equal(container.process.wait(60), 1, f"the exit status of {container.name}")
        message = json.loads(container.log.read_text().splitlines()[-1])["message"]
        expect(words in message, f"{container.name} should say {words!r}, but says {message!r}")

    def _start_writer(self, container):
        if container.name != "conclave-restore":
            self.writers[container.name] = Writer(container, self.acknowledged)

    def _settled_containers(self):
        """Returns the containers if the controllers have nothing left to do."""
        wanted, pods = self.api.get(STATEFUL_SET), self.api.get(f"{CORE}/pods")["items"]
        containers = list(self.kubelet.containers.values())
        for item in containers:
            expect(item.is_running or item.may_fail or item.stopped_at, f"{item.name} has crashed or failed a probe")
        routed = {endpoint["addresses"][0] for endpoint in self.api.endpoints("conclave-client")}
        revisions = {pod["metadata"]["labels"]["controller-revision-hash"] for pod in pods}
        is_settled = (wanted["status"].get("observedGeneration") == wanted["metadata"]["generation"]
                      and len(pods) == len(containers) == wanted["spec"]["replicas"]
                      and revisions == {wanted["status"]["updateRevision"]}
                      and not any("deletionTimestamp" in pod["metadata"] for pod in pods)
                      and routed == {item.address for item in containers})
        return containers if is_settled else None
