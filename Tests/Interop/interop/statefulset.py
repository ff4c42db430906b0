"""The shipped Dockerfile and StatefulSet, acted out in namespaces and under load. Needs root.

Each scene is a process with its own network and process ids, so nothing of it outlives it.
"""

import json
import logging
import os
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path

from .harness import (
    SUPER_PASSWORD,
    Failure,
    Skipped,
    expect,
    expect_equal,
    spawn,
    temporary_folder,
    wait_until,
)
from .kube_files import of_kind, resources
from .kube_node import GATEWAY, Node, Pod, status

ISOLATED = ["unshare", "-npf", "--kill-child", "--mount-proc"]
AS_SUPER = ["--auth", "digest:" + SUPER_PASSWORD]


def reconfigure(pods, voters, add=(), remove=()):
    lines = ",".join(f"server.{id_}=conclave-{id_ - 1}.conclave:2888:3888;2181" for id_ in add)
    change = ["-add", lines] if add else ["-remove", ",".join(map(str, remove))]

    def is_done():
        # The answer is lost if the leader changes, so the list tells how it has ended.
        pods.pods[0].tool("shell", *AS_SUPER, "reconfig", *change)
        return pods.pods[0].tool("shell", "config").stdout.count(":participant") == voters
    wait_until(is_done, f"reconfig {change}", 60, pause=0.5)


def expect_no_service(pods, what):
    """The pods that run are alive, and begin no ensemble. Elections take milliseconds once the names are known."""
    for pod in pods.pods.values():
        wait_until(lambda pod=pod: status(pod.address, 7000, "/readyz") == 503, f"{what}: {pod.name} is not ready", 60)
    end = time.monotonic() + 5
    while time.monotonic() < end:
        for pod in pods.pods.values():
            expect_equal((status(pod.address, 7000, "/readyz"), pod.probe("liveness")), (503, 200), f"{what}: {pod.name}")
        time.sleep(0.1)


def expect_refusal(pods, ordinal, words):
    pod = pods.create(ordinal)
    expect_equal(pod.process.wait(60), 1, f"the status of {pod.name}")
    expect(words in json.loads(pod.log.read_text().splitlines()[-1])["message"], f"{pod.name} says: {words}")
    pods.delete(ordinal, abruptly=True)


def begin_alone(pods):
    """Returns the shipped list."""
    servers = pods.variable("ZOO_SERVERS")
    three, servers["value"] = servers["value"], servers["value"].split()[0]
    pods.settle("one server", replicas=1)
    return three


def life(pods):
    pods.settle("first start")
    for pod in pods.pods.values():
        # A server names a variable only to complain about it.
        expect(not re.search(r"\b(ZOO|CONCLAVE)_[A-Z]", pod.log.read_text()), "every variable has an effect")
    pods.variable("ZOO_INIT_LIMIT")["value"] = "11"
    pods.settle("rolling restart")
    pods.lose_volume(0)
    pods.settle("lost volume")
    pods.delete(0, 1, 2, abruptly=True)
    pods.settle("all killed, all addresses changed")


def scaling(pods):
    pods.variable("ZOO_SERVERS")["value"] = begin_alone(pods)
    pods.settle("1 to 3", replicas=3)
    reconfigure(pods, 3, add=[2, 3])
    pods.settle("3 to 5", replicas=5)
    reconfigure(pods, 5, add=[4, 5])
    # Only the list on the volumes lets the other three elect a leader.
    pods.delete(0, 1, 2, 3, 4, abruptly=True)
    rest = [pods.create(ordinal) for ordinal in (2, 3, 4)]
    wait_until(lambda: all(status(pod.address, 7000, "/readyz") == 200 for pod in rest), "three of five serve", 120)
    pods.settle("five voters restarted")
    reconfigure(pods, 3, remove=[4, 5])
    pods.settle("5 to 3", replicas=3)


def hasty_growth(pods):
    three = begin_alone(pods)
    expect_refusal(pods, 1, "list all servers before you scale up")
    pods.variable("ZOO_SERVERS")["value"] = three
    for what in ("two empty pods without the first", "two pods that have no vote yet, without the first"):
        pods.delete(*pods.pods)
        pods.create(1)
        pods.create(2)
        expect_no_service(pods, what)
        pods.settle(what, replicas=3)


def mere_scaling(pods):
    pods.settle("first start with more pods than members", replicas=5)
    pods.delete(4, 3, 2, 1)
    expect_no_service(pods, "scaled to one")
    pods.settle("scaled to one and back")
    reconfigure(pods, 5, add=[4, 5])
    pods.settle("five voters on three pods", replicas=3)
    reconfigure(pods, 3, remove=[4, 5])
    pods.settle("removed servers return with their volumes", replicas=5)
    reconfigure(pods, 5, add=[4, 5])
    pods.lose_volume(4)
    pods.settle("a later member loses its volume")
    pods.delete(2)
    pods.lose_volume(0)
    pods.lose_volume(1)
    pods.create(0)
    pods.create(1)
    expect_no_service(pods, "two empty first members")
    pods.settle("two of five volumes lost while a third pod is away")
    reconfigure(pods, 1, remove=[2, 3, 4, 5])
    pods.settle("5 to 1", replicas=1)
    pods.delete(0)
    pods.settle("the last one restarted")


def restore(pods):
    pods.settle("first start")
    backup, restored, pod = pods.node.folder / "backup", pods.node.folder / "restored", pods.pods[0]
    saved = dict(pods.acknowledged)
    wait_until(pods.writers[0].names, "the pod has all that was acknowledged")
    for words in (["backup", "http://localhost:8080", backup, *AS_SUPER], ["restore", backup, restored, "--servers", "3"]):
        result = pod.tool(*words)
        expect_equal(result.returncode, 0, result.stderr)
    for ordinal in range(3):
        pods.lose_volume(ordinal)
    pods.acknowledged = saved

    def fill(ordinal, id_):
        shutil.rmtree(pods.volume(ordinal), ignore_errors=True)
        shutil.copytree(restored / str(id_), pods.volume(ordinal))
        subprocess.run(["chown", "-R", str(pods.node.image.user), pods.volume(ordinal)], check=True)
    fill(0, 2)
    expect_refusal(pods, 0, "the volume of another server")
    for ordinal in range(3):
        fill(ordinal, ordinal + 1)
    pods.settle("restored from a backup")


def image(pods):
    """`docker run` without any option."""
    pod = Pod(pods.node, "3f2a9c", {"containers": [{}]}, {"CONCLAVE_LOG_FORMAT": "json"})
    wait_until(lambda: status(pod.address, 8080, "/readyz") == 200, f"the admin port answers {GATEWAY}", 60)
    expect_equal(pod.tool("shell", "--server", pod.address + ":2181", "create", "/a").returncode, 0, "a write")
    expect_equal(pod.delete(), 0, "the status after SIGTERM")


def acted(scene, kustomization):
    def check():
        trial = "ip link add name pods type bridge && ip link add name one type veth peer name two && unshare -u chroot / true"
        if os.geteuid() != 0 or not all(map(shutil.which, ("unshare", "nsenter", "ip"))):
            raise Skipped("needs root, unshare, nsenter and ip")
        result = subprocess.run([*ISOLATED, "sh", "-c", trial], capture_output=True, text=True, check=False)
        if result.returncode:
            raise Skipped(f"cannot make namespaces with a bridge: {result.stderr.strip()}")
        folder = temporary_folder()
        process = spawn([*ISOLATED, sys.executable, "-m", __name__, scene.__name__, kustomization, folder],
                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        output = process.communicate(timeout=900)[0]
        logs = {path.stem: path.read_text().splitlines() for path in sorted(Path(folder).glob("*.log"))}
        if process.returncode:
            raise Failure("\n".join([output, *(f"{name}: {line}" for name in logs for line in logs[name][-12:])]))
        expect(all(json.loads(line)["message"] for lines in logs.values() for line in lines), "all output is JSON")
        return output
    return check


def check_schema():
    import kubernetes_validate
    for kustomization in ("Parallel", "OrderedReady"):
        objects = resources(kustomization)
        labels = of_kind(objects, "StatefulSet")[0]["spec"]["template"]["metadata"]["labels"]
        for item in objects:
            kubernetes_validate.validate(item, kubernetes_validate.utils.latest_version(), strict=True)
            selector = item["spec"]["selector"]
            expect_equal(selector.get("matchLabels", selector), labels, f"the selector of the {item['kind']}")


CHECKS = [
    ("kube-schema", "the manifests have the schema of Kubernetes, and select their pods", check_schema),
    ("kube-image", "the image's command and environment make a server", acted(image, "Parallel")),
    ("kube-life-ordered", "pods in order: start, rolling restart, lost volume, new addresses", acted(life, "OrderedReady")),
    ("kube-scaling-parallel", "pods in parallel: 1, 3, 5 and 3 servers", acted(scaling, "Parallel")),
    ("kube-hasty-growth", "new pods begin no ensemble while the only server is away", acted(hasty_growth, "Parallel")),
]
LONG_CHECKS = [
    ("kube-life-parallel", "pods in parallel: start, rolling restart, lost volume, new addresses", acted(life, "Parallel")),
    ("kube-scaling-ordered", "pods in order: 1, 3, 5 and 3 servers", acted(scaling, "OrderedReady")),
    ("kube-mere-scaling", "scaling without reconfiguration, old volumes, two lost ones", acted(mere_scaling, "Parallel")),
    ("kube-restore", "a backup over the admin port, restored to new volumes; a wrong volume", acted(restore, "Parallel")),
]

if __name__ == "__main__":
    from .kube_controller import StatefulSet
    logging.disable()
    globals()[sys.argv[1]](StatefulSet(Node(sys.argv[3]), sys.argv[2]))
