"""A model of a node's network, DNS, volumes, containers and probes. It must run in namespaces of its own."""

import http.client
import itertools
import json
import os
import re
import shutil
import signal
import socket
import struct
import subprocess
import threading
import time
from pathlib import Path

from .harness import conclave_tool, end_process, spawn, wait_until
from .kube_files import Image

GATEWAY = "10.77.0.1"
DOMAIN = "default.svc.cluster.local"
#: Probe periods and minReadySeconds pass this many times faster. Timeouts and thresholds are unchanged.
SPEEDUP = 10
#: The manual's restore procedure runs these programs of Debian's base image in a pod.
UTILITIES = ("ls", "mktemp", "mv", "sh", "sleep", "tar", "xargs")
#: DNS keeps its old answer for this long: no address for a new pod, and the previous address for a replaced pod.
DNS_LAG_SECONDS = 1.0


def shell(script, *before):
    subprocess.run([*before, "sh", "-ec", script], check=True, timeout=60)


def status(address, port, path, seconds=10):
    """Asks as the kubelet does, with the address as Host. None if no answer comes."""
    connection = http.client.HTTPConnection(address, port, timeout=seconds)
    try:
        connection.request("GET", path, headers={"User-Agent": "kube-probe/1.34", "Accept": "*/*", "Connection": "close"})
        return connection.getresponse().status
    except (OSError, http.client.HTTPException):
        return None
    finally:
        connection.close()


class Node:
    def __init__(self, folder):
        self.folder, self.image, self.root = Path(folder), Image(), Path(folder, "image")
        self.numbers, self.records = itertools.count(2), [(0, {})]
        shell(f"ip link set lo up; ip link add name pods address 02:00:00:00:00:01 type bridge;"
              f"ip addr add {GATEWAY}/16 dev pods; ip link set pods up")
        self._unpack()
        listener = socket.socket(type=socket.SOCK_DGRAM)
        listener.bind((GATEWAY, 53))
        threading.Thread(target=self._answer, args=(listener,), daemon=True).start()

    def publish(self, addresses):
        """Replaces all DNS records. Their names are relative to the namespace's domain."""
        if addresses != self.records[-1][1]:
            self.records.append((time.monotonic() + DNS_LAG_SECONDS, addresses))

    def resolve(self, name):
        return next(addresses for since, addresses in reversed(self.records) if since <= time.monotonic()).get(name)

    def _unpack(self):
        """Makes the root file system of all containers from the tool, a few utilities and their libraries."""
        os.umask(0o022)
        files = {f"/bin/{name}": shutil.which(name) for name in UTILITIES} | {self.image.tool: conclave_tool()}
        listed = subprocess.run(["ldd", *files.values()], capture_output=True, text=True, check=False).stdout
        files |= {path: path for path in re.findall(r"(/\S+) \(0x", listed)}
        for inside, source in files.items():
            (self.root / inside[1:]).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(source, self.root / inside[1:])
        for name in ["/dev", "/etc", "/proc", *self.image.volumes]:
            (self.root / name[1:]).mkdir()
        (self.root / "dev/null").touch()
        (self.root / "etc/resolv.conf").write_text(f"nameserver {GATEWAY}\nsearch {DOMAIN}\noptions ndots:5\n")
        (self.root / "etc/hosts").write_text("127.0.0.1 localhost\n")
        (self.root / "etc/nsswitch.conf").write_text("hosts: files dns\n")

    def _answer(self, listener):
        while True:
            query, peer = listener.recvfrom(512)
            labels, at = [], 12
            while length := query[at]:
                labels.append(query[at + 1:at + 1 + length].decode())
                at += 1 + length
            name, _, rest = ".".join(labels).rpartition("." + DOMAIN)
            address, record = None if rest else self.resolve(name), b""
            if address and query[at + 1:at + 3] == b"\0\1":
                record = struct.pack(">HHHIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(address)
            head = struct.pack(">5H", 0x8580 if address else 0x8583, 1, bool(record), 0, 0)
            listener.sendto(query[:2] + head + query[12:at + 5] + record, peer)


class Container:
    """The only container of a pod. It runs as process 1, with an address that no pod has had before."""

    def __init__(self, node, name, spec, environment, claims):
        """`claims` maps the name of each volume to the UID of its claim."""
        self.node, self.name, self.spec, self.log = node, name, spec, node.folder / f"{name}.log"
        (self.container,) = spec["containers"]
        self.is_ready, self.ready_since, self.first_ready_at, self.stopped_at = False, None, None, None
        #: Whether the scenario expects the process to exit by itself.
        self.may_fail = False
        self._started = threading.Event()
        security = spec.get("securityContext", {})
        self.volumes = {volume: self._volume(uid, security.get("fsGroup")) for volume, uid in claims.items()}
        user, group = security.get("runAsUser", node.image.user), security.get("runAsGroup", node.image.group)
        chroot = ["chroot", f"--userspec={user}:{group}", f"--groups={security.get('fsGroup', group)}", str(node.root)]
        environment = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOSTNAME": name,
                       **node.image.environment, **environment}
        self._connect(next(node.numbers))
        with self.log.open("a") as log:
            self.process = spawn(self._command(chroot), env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        # This file tells kube_kubectl.py how to enter the container.
        spaces = f"/proc/{self.process.pid}/ns"
        enter = [*self.enter, f"--mount={spaces}/mnt", f"--uts={spaces}/uts", f"--pid={spaces}/pid_for_children", *chroot]
        (node.folder / f"{name}.json").write_text(
            json.dumps({"enter": enter, "environment": environment, "network": f"{spaces}/net"}))
        threading.Thread(target=self._watch, daemon=True).start()

    @property
    def is_running(self):
        return self.process.poll() is None

    def probe(self, kind):
        probe = self.container[kind + "Probe"]
        ports, port = {port["name"]: port["containerPort"] for port in self.container["ports"]}, probe["httpGet"]["port"]
        return status(self.address, ports.get(port, port), probe["httpGet"]["path"], probe.get("timeoutSeconds", 1))

    def stop(self, abruptly=False):
        """Returns the exit status. An abrupt stop closes no connection, as if the machine had lost power."""
        grace = self.spec.get("terminationGracePeriodSeconds", 30)
        if abruptly:
            shell(f"ip link set {self.link} down")
        else:
            # Process 1 ignores a SIGTERM that arrives before it has installed its handler.
            self._started.wait(60)
        self.stopped_at = time.monotonic()
        ending = end_process(self.process, signal.SIGKILL if abruptly else signal.SIGTERM, grace)
        shell(f"ip link del {self.link}")
        end_process(self.sandbox)
        self.is_ready = False
        return ending

    def _connect(self, number):
        self.address, self.link = f"10.77.0.{number}", f"pod{number}"
        self._mounted = self.node.folder / f"{self.link}.mounted"
        self.sandbox = spawn(["unshare", "-n", "sleep", "infinity"])
        network = f"/proc/{self.sandbox.pid}/ns/net"
        wait_until(lambda: os.readlink(network) != os.readlink("/proc/self/ns/net"), "the pod's network")
        self.enter = ["nsenter", f"--net={network}"]
        shell(f"ip link add {self.link} type veth peer name eth0 netns {self.sandbox.pid};"
              f"ip link set {self.link} master pods up")
        shell(f"ip link set lo up; ip addr add {self.address}/16 dev eth0; ip link set eth0 up", *self.enter)

    def _command(self, chroot):
        image, root = self.node.image, self.node.root
        steps = [f"hostname {self.name}", f"mount --bind {root} {root}", f"mount -t proc proc {root}/proc",
                 f"mount --bind /dev/null {root}/dev/null"]
        if self.container.get("securityContext", {}).get("readOnlyRootFilesystem"):
            steps.append(f"mount -o remount,bind,ro {root}")
        # What the image declares as a volume ends with the container, unless the pod mounts something there.
        steps += [f"mount -t tmpfs -o uid={image.user},mode=770 tmpfs {root}{path}" for path in image.volumes]
        for mount in self.container.get("volumeMounts", []):
            steps.append(f"mount --bind {self.volumes[mount['name']]} {root}{mount['mountPath']}")
        steps += [f"touch {self._mounted}", 'exec "$@"']
        words = self.container.get("command", image.entrypoint) + self.container.get(
            "args", [] if "command" in self.container else image.arguments)
        return [*self.enter, "unshare", "-mupf", "sh", "-ec", "\n".join(steps), "sh", *chroot, *words]

    def _volume(self, claim, group):
        """A new file system belongs to root, and has lost+found."""
        folder = self.node.folder / f"volume-{claim}"
        if not folder.exists():
            (folder / "lost+found").mkdir(0o700, parents=True)
            if group is not None:
                os.chown(folder, 0, group)
                folder.chmod(0o2775)
        return folder

    def _results(self, kind):
        """True for each success, False when the failures in a row have reached the threshold."""
        probe, failures = self.container.get(kind + "Probe"), 0
        while probe and self.is_running:
            failures = 0 if 200 <= (self.probe(kind) or 0) < 400 else failures + 1
            if failures == 0 or failures >= probe.get("failureThreshold", 3):
                yield failures == 0
            time.sleep(probe.get("periodSeconds", 10) / SPEEDUP)

    def _watch(self):
        wait_until(self._mounted.exists, f"the volumes of {self.name} are mounted", 60)
        if next(self._results("startup"), True):
            self._started.set()
            threading.Thread(target=self._watch_readiness, daemon=True).start()
            if all(self._results("liveness")):
                return
        end_process(self.process)

    def _watch_readiness(self):
        for result in self._results("readiness") if "readinessProbe" in self.container else [True]:
            if result and not self.is_ready:
                self.ready_since = time.monotonic()
                self.first_ready_at = self.first_ready_at or self.ready_since
            self.is_ready = result
