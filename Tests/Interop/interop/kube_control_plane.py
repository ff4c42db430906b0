"""Runs etcd, the Kubernetes API server and its controllers on the loopback interface of a private network namespace."""

import fcntl
import http.client
import json
import os
import secrets
import shutil
import ssl
import subprocess
import threading
from pathlib import Path

from .harness import Failure, expect, spawn, wait_until

VERSION = "1.34.3"
PACKAGES = [f"kubernetes-server=={VERSION}", f"kubernetes-client=={VERSION}", "etcd==3.4.16"]
PREFIX = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "conclave", f"kubernetes-{VERSION}")
CONTROLLERS = "statefulset,disruption,endpointslice,pvc-protection,garbagecollector,serviceaccount"
ETCD = "http://127.0.0.1:2379"
PORT = 6443

CORE = "/api/v1/namespaces/default"
STATEFUL_SET = "/apis/apps/v1/namespaces/default/statefulsets/conclave"
BUDGET = "/apis/policy/v1/namespaces/default/poddisruptionbudgets/conclave"
ENDPOINT_SLICES = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"


def install():
    """Installs the programs from conda-forge once. Checks that run at the same time wait for each other."""
    PREFIX.parent.mkdir(parents=True, exist_ok=True)
    with open(f"{PREFIX}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (PREFIX / "installed").exists():
            expect(shutil.which("micromamba"), "micromamba is needed to install Kubernetes")
            shutil.rmtree(PREFIX, ignore_errors=True)
            subprocess.run(["micromamba", "create", "--quiet", "--yes", "--prefix", PREFIX, "--channel", "conda-forge",
                            *PACKAGES], check=True, timeout=900)
            (PREFIX / "installed").touch()


class ControlPlane:
    """A cluster without nodes, whose default namespace enforces the Pod Security Standard "restricted"."""

    def __init__(self, folder):
        self.folder, self.kubeconfig = folder, folder / "kubeconfig"
        self._token, self._lock, self._processes = secrets.token_hex(), threading.Lock(), {}
        folder.mkdir()
        self._write_credentials()
        context = ssl.create_default_context(cafile=folder / "certificate")
        self._connection = http.client.HTTPSConnection("127.0.0.1", PORT, timeout=60, context=context)
        self._start("etcd", "--data-dir=etcd", "--unsafe-no-fsync", f"--listen-client-urls={ETCD}",
                    f"--advertise-client-urls={ETCD}", "--listen-peer-urls=http://127.0.0.1:2380")
        self._start("kube-apiserver", f"--etcd-servers={ETCD}", f"--secure-port={PORT}", "--bind-address=127.0.0.1",
                    "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--tls-cert-file=certificate",
                    "--tls-private-key-file=key", "--token-auth-file=tokens", "--authorization-mode=RBAC",
                    "--service-account-key-file=key", "--service-account-signing-key-file=key",
                    "--service-account-issuer=https://localhost", "--service-cluster-ip-range=10.96.0.0/24")
        self._wait_for("/readyz")
        self._start("kube-controller-manager", "--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0",
                    f"--controllers={CONTROLLERS}")
        self._wait_for(f"{CORE}/serviceaccounts/default")
        self.change("PATCH", CORE, {"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})

    def request(self, method, path, body=None):
        """Returns the status and the text of the response. All threads share one connection."""
        headers = {"Authorization": f"Bearer {self._token}",
                   "Content-Type": "application/merge-patch+json" if method == "PATCH" else "application/json"}
        with self._lock:
            try:
                self._connection.request(method, path, body and json.dumps(body), headers)
                response = self._connection.getresponse()
                return response.status, response.read().decode()
            except OSError:
                self._connection.close()
                raise

    def get(self, path):
        """Returns the object, or None if it does not exist."""
        code, text = self.request("GET", path)
        expect(code in (200, 404), f"GET {path}: {text}")
        return json.loads(text) if code == 200 else None

    def change(self, method, path, body, tolerated=()):
        code, text = self.request(method, path, body)
        expect(code < 300 or code in tolerated, f"{method} {path}: {text}")

    def endpoints(self, service):
        """Returns the endpoints of a Service that DNS and kube-proxy would use."""
        slices = self.get(f"{ENDPOINT_SLICES}?labelSelector=kubernetes.io/service-name={service}")["items"]
        return [endpoint for item in slices for endpoint in item["endpoints"] or [] if endpoint["conditions"]["ready"]]

    def _write_credentials(self):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", "key", "-out",
                        "certificate", "-subj", "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1"],
                       cwd=self.folder, check=True, capture_output=True, timeout=60)
        (self.folder / "tokens").write_text(f"{self._token},admin,1,system:masters\n")
        cluster = {"server": f"https://127.0.0.1:{PORT}", "certificate-authority": "certificate"}
        self.kubeconfig.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": {"token": self._token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))

    def _start(self, program, *arguments):
        # The empty environment hides any real cluster that the caller's variables name.
        with (self.folder / f"{program}.log").open("w") as log:
            self._processes[program] = spawn([PREFIX / "bin" / program, *arguments], cwd=self.folder, env={},
                                             stdout=log, stderr=log)

    def _wait_for(self, path):
        def answers():
            for program, process in self._processes.items():
                if process.poll() is not None:
                    raise Failure(f"{program} has exited: {(self.folder / f'{program}.log').read_text()[-2000:]}")
            try:
                return self.request("GET", path)[0] == 200
            except OSError:
                return False
        wait_until(answers, f"the API server has {path}", 180, pause=0.5)
