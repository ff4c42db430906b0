"""Runs the shipped manifests and the procedures of docs/operations/Kubernetes.md on a real control plane, under load.

Each scenario is a process in its own network, mount and PID namespaces, so nothing outlives it. That needs root.
"""

import atexit
import itertools
import json
import logging
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from .harness import (
    Failure,
    Skipped,
    clean_up,
    end_process,
    expect,
    expect_equal,
    spawn,
    temporary_folder,
)
from .kube_control_plane import BUDGET, CORE, STATEFUL_SET, install
from .kube_node import SPEEDUP, Node, status
from .kube_terminal import DEFINITIONS, procedures

ISOLATED = ["unshare", "-npf", "--kill-child", "--mount-proc"]
SERVER_LIST = r"server\.1=\S+(\s+server\.\d=\S+)*"
ADD_4_AND_5 = 'zk reconfig -add "$(line 4),$(line 5)"'
#: The manual promises that a replaced pod serves for this long before the next server stops.
ROLLOUT_PAUSE_SECONDS = 30


def start_alone(cluster):
    """Starts a single server, and returns the shipped list of three."""
    three = cluster.terminal.edit(SERVER_LIST, "server.1=conclave-0.conclave:2888:3888;2181")
    cluster.terminal.edit("replicas: 3", "replicas: 1")
    cluster.follow("Start the ensemble.")
    return three


def roll(cluster, commands, what):
    """Runs commands that must replace all three pods, one at a time and with a pause between them."""
    old = [cluster.container(ordinal) for ordinal in range(3)]
    cluster.terminal.run(commands)
    cluster.settle(what)
    expect(all(container.stopped_at for container in old), f"{what}: a pod was not replaced")
    for earlier, later in itertools.pairwise((2, 1, 0)):
        pause = (old[later].stopped_at - cluster.container(earlier).first_ready_at) * SPEEDUP
        expect(pause >= ROLLOUT_PAUSE_SECONDS, f"{what}: pod {later} stopped {pause:.0f} s after pod {earlier} was ready")


def evict(cluster, ordinal):
    """Asks for an eviction as `kubectl drain` does, and returns the HTTP status."""
    name = f"conclave-{ordinal}"
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
    return cluster.api.request("POST", f"{CORE}/pods/{name}/eviction", eviction)[0]


def life(cluster):
    cluster.follow("Start the ensemble.")
    for ordinal in range(3):
        # A server names a variable only to complain about it.
        expect(not re.search(r"\b(ZOO|CONCLAVE)_[A-Z]", cluster.container(ordinal).log.read_text()),
               "a server complains about a variable")
    roll(cluster, procedures()["Restart all servers."], "a rolling restart")
    cluster.terminal.edit(r"value: 127\.0\.0\.1", "value: 0.0.0.0")
    roll(cluster, "deploy", "a changed variable")
    cluster.terminal.run("kubectl exec conclave-1 -- conclave backup http://conclave-0.conclave:8080 /datalog/backup "
                         '--auth "digest:super:$password"')
    volumes = cluster.container(1).volumes
    cluster.follow("Replace the volume of pod 1.")
    expect(cluster.container(1).volumes != volumes, "pod 1 still has its old volume")
    cluster.lose_volumes(0)
    cluster.power_on(0)
    cluster.settle("the first pod loses its machine and its volume")
    cluster.power_off(0, 1, 2)
    cluster.delete(0, 1, 2)
    cluster.power_on(0, 1, 2)
    cluster.settle("all pods are killed and get new addresses")


def scaling(cluster):
    cluster.terminal.edit(SERVER_LIST, start_alone(cluster))
    cluster.reconfigure(procedures()["Grow from one server to three."], voters=3)
    cluster.reconfigure(procedures()["Grow from three servers to five."], voters=5)
    # Only the server list on their volumes lets the last three pods elect a leader.
    cluster.power_off(0, 1, 2, 3, 4)
    cluster.power_on(2, 3, 4)
    rest = [cluster.container(ordinal) for ordinal in (2, 3, 4)]
    cluster.wait(lambda: all(status(item.address, 7000, "/readyz") == 200 for item in rest), "three of five pods serve")
    cluster.power_on(0, 1)
    cluster.settle("five voters restart")
    cluster.reconfigure(procedures()["Shrink from five servers to three."], voters=3)


def hasty_growth(cluster):
    three = start_alone(cluster)
    cluster.scale(3)
    for ordinal in (1, 2):
        cluster.expect_refusal(ordinal, "list all servers before you scale up")
    cluster.terminal.edit(SERVER_LIST, three)
    for what in ("two empty pods start without the first", "two pods that have no vote start without the first"):
        cluster.power_off(0, 1, 2)
        cluster.terminal.apply()
        cluster.delete(1, 2)
        cluster.power_on(1, 2)
        cluster.expect_no_service((1, 2), what)
        cluster.power_on(0)
        cluster.settle(what)


def mere_scaling(cluster):
    cluster.terminal.edit("replicas: 3", "replicas: 5")
    cluster.follow("Start the ensemble.")
    cluster.scale(1)
    cluster.expect_no_service([0], "one pod is left")
    cluster.scale(5)
    cluster.settle("the other four pods return")
    cluster.reconfigure(ADD_4_AND_5, voters=5)
    cluster.scale(3)
    cluster.settle("three of five voters are left")
    cluster.reconfigure("zk reconfig -remove 4,5", voters=3)
    cluster.scale(5)
    cluster.settle("removed servers return with their volumes")
    cluster.reconfigure(ADD_4_AND_5, voters=5)
    cluster.lose_volumes(4)
    cluster.power_on(4)
    cluster.settle("a later member loses its volume")
    cluster.power_off(2)
    cluster.lose_volumes(0, 1)
    cluster.power_on(0, 1)
    cluster.expect_no_service((0, 1, 3, 4), "two of the first members are empty")
    cluster.power_on(2)
    cluster.settle("two of five volumes are lost while a third pod is down")
    cluster.reconfigure("zk reconfig -remove 2,3,4,5 && replicas 1", voters=1)
    cluster.delete(0)
    cluster.settle("the last server restarts")


def restore(cluster):
    terminal, script = cluster.terminal, procedures()["Stop the servers and restore three volumes."]
    code, output = terminal.attempt(script)
    expect(code and '"data-conclave-0" not found' in output, f"a restore should name the missing claims:\n{output}")
    cluster.follow("Start the ensemble.")
    cluster.reconfigure(procedures()["Grow from three servers to five."], voters=5)
    saved = dict(cluster.acknowledged)
    cluster.wait(cluster.writers["conclave-0"].nodes, "pod 0 has every acknowledged write")
    forwarding = terminal.start(procedures()["Keep this running in a second terminal."])
    cluster.wait(lambda: status("127.0.0.1", 8080, "/console") == 200, "the console answers on the forwarded port")
    cluster.follow("Take a backup.")
    end_process(forwarding)
    terminal.run("zk create /after-the-backup")

    # One volume is new, and the others hold data that are newer than the backup.
    cluster.lose_volumes(1)
    cluster.wait(lambda: (cluster.api.get(f"{CORE}/pods/conclave-1") or {"spec": {}})["spec"].get("nodeName"),
                 "pod 1 has a new volume")
    volumes = [cluster.container(ordinal).volumes["data"] for ordinal in (0, 2)]
    # The first attempt fails while it copies the files, and leaves its pod and its folder behind.
    expect(terminal.attempt("tar() { false; }\n" + script)[0], "the restore ignores a failed copy")
    terminal.run("kubectl get pod conclave-restore")
    terminal.run(script)
    cluster.expect_apply_changes_nothing("the volumes are restored")
    expect(all(any(volume.glob(".old-*/version-2/log.*")) for volume in volumes), "the old files were not kept")
    cluster.acknowledged.clear()
    cluster.acknowledged.update(saved)

    def swap_volumes():
        spare = volumes[0].rename(cluster.node.folder / "spare")
        volumes[1].rename(volumes[0])
        spare.rename(volumes[1])
    swap_volumes()
    cluster.scale(1)
    cluster.expect_refusal(0, "the volume of another server")
    cluster.power_off(0)
    swap_volumes()
    cluster.power_on(0, 1)
    cluster.reconfigure("replicas 3", voters=3)
    expect("after-the-backup" not in cluster.wait(cluster.writers["conclave-0"].nodes, "a read succeeds"),
           "a write from after the backup has survived the restore")
    cluster.reconfigure(procedures()["Grow from three servers to five."], voters=5)


def disruptions(cluster):
    terminal = cluster.terminal
    expect("violates PodSecurity" in terminal.attempt("kubectl run plain --image=conclave --dry-run=server")[1],
           "the namespace admits a pod without a security context")
    correct = terminal.edit('ZOO_INIT_LIMIT, value: "10"', 'ZOO_INIT_LIMIT, value: "ten"')
    terminal.apply()
    for ordinal in range(3):
        cluster.expect_refusal(ordinal, "ten")
    broken = cluster.container(0)
    cluster.wait(lambda: cluster.api.get(f"{CORE}/pods/conclave-0")["status"]["phase"] == "Running", "pod 0 has started")
    expect_equal(evict(cluster, 0), 201, "the status of an eviction while no pod is ready")
    cluster.wait(lambda: cluster.container(0) is not broken, "the evicted pod is replaced")
    cluster.expect_refusal(0, "ten")
    terminal.edit('ZOO_INIT_LIMIT, value: "ten"', correct)
    cluster.follow("Apply a correction while no pod is ready.")

    cluster.wait(lambda: cluster.api.get(BUDGET)["status"]["disruptionsAllowed"], "the budget allows an eviction")
    expect_equal([evict(cluster, 0), evict(cluster, 1)], [201, 429], "the statuses of two evictions in a row")
    cluster.settle("a pod is evicted")

    for variant in ("OrderedReady", "Parallel"):
        terminal.variant = variant
        expect("Forbidden" in terminal.attempt("deploy")[1], "the variant can be changed in place")
        roll(cluster, procedures()["Switch to the other variant."], f"a switch to {variant}")
        expect_equal(cluster.api.get(STATEFUL_SET)["spec"]["podManagementPolicy"], variant, "the policy")


def isolated(scenario, variant):
    def check():
        unused = [title for title in procedures() if f'"{title}"' not in Path(__file__).read_text()]
        expect_equal(unused, [DEFINITIONS], "the code blocks of the manual that no scenario names")
        if os.geteuid() != 0 or not all(map(shutil.which, ("unshare", "nsenter", "ip"))):
            raise Skipped("needs root, unshare, nsenter and ip")
        trial = "ip link add name pods type bridge; ip link add name one type veth peer name two; unshare -u chroot / true"
        result = subprocess.run([*ISOLATED, "sh", "-ec", trial], capture_output=True, text=True, check=False, timeout=60)
        if result.returncode:
            raise Skipped(f"cannot make namespaces with a bridge: {result.stderr.strip()}")
        install()
        folder = temporary_folder()
        process = spawn([*ISOLATED, sys.executable, "-m", __name__, scenario.__name__, folder, variant],
                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        output = process.communicate(timeout=900)[0]
        logs = {path.stem: path.read_text().splitlines() for path in sorted(Path(folder).glob("*.log"))}
        if process.returncode:
            raise Failure("\n".join([output, *(f"{name}: {line}" for name in logs for line in logs[name][-12:])]))
        expect(all(json.loads(line)["message"] for lines in logs.values() for line in lines), "all output is JSON")
        return output
    return check


def main(scenario, folder, variant):
    # Listing the checks must work without kazoo, which this module imports.
    from .kube_cluster import Cluster
    logging.disable()
    node = Node(folder)
    # The kernel kills the namespace's other processes after this one, so no thread sees the API server disappear.
    atexit.unregister(clean_up)
    cluster = Cluster(node, variant)
    try:
        globals()[scenario](cluster)
    except Failure:
        print(cluster.terminal.run("kubectl get statefulset,pod,pvc -o wide; kubectl events | tail"), flush=True)
        raise


CHECKS = []
LONG_CHECKS = [
    ("kube-life-parallel", "pods in parallel: start, rollouts, lost volumes, new addresses", isolated(life, "Parallel")),
    ("kube-life-ordered", "pods in order: start, rollouts, lost volumes, new addresses", isolated(life, "OrderedReady")),
    ("kube-scaling-parallel", "pods in parallel: 1, 3, 5 and 3 servers", isolated(scaling, "Parallel")),
    ("kube-scaling-ordered", "pods in order: 1, 3, 5 and 3 servers", isolated(scaling, "OrderedReady")),
    ("kube-hasty-growth", "new pods form no ensemble while the only server is down", isolated(hasty_growth, "Parallel")),
    ("kube-mere-scaling", "scaling without reconfiguration, old and lost volumes", isolated(mere_scaling, "Parallel")),
    ("kube-restore", "a backup is restored to new and used volumes; a wrong volume", isolated(restore, "Parallel")),
    ("kube-disruptions", "a bad variable, evictions, and a switch of the variant", isolated(disruptions, "Parallel")),
]

if __name__ == "__main__":
    main(*sys.argv[1:])
