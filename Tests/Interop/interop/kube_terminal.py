"""The terminal of an operator who has a copy of the manifests and follows docs/operations/Kubernetes.md."""

import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

from .harness import (
    ROOT,
    Failure,
    conclave_tool,
    end_process,
    expect,
    expect_equal,
    spawn,
)
from .kube_control_plane import PREFIX
from .kube_files import DEPLOYMENT

DEFINITIONS = "Define the shell functions for this page."
#: The shell or printf would change this password if a command of the page did not quote it.
PASSWORD = "50%s of $HOME's"


def procedures():
    """Returns the code blocks of the page. Each is named by the comment in its first line."""
    blocks = re.findall(r"^```\w*\n(.*?)^```", Path(ROOT, "docs", "operations", "Kubernetes.md").read_text(), re.MULTILINE | re.DOTALL)
    named = {block.splitlines()[0].removeprefix("# "): block for block in blocks}
    expect_equal(len(named), len(blocks), "the number of different first lines in the code blocks")
    return named


class Terminal:
    def __init__(self, node, kubeconfig, variant):
        self.folder, self.variant = node.folder / "operator", variant
        manifests = shutil.copytree(DEPLOYMENT / "Kubernetes", self.folder / "Sources/Deployment/Kubernetes")
        self.manifest = manifests / "Parallel/conclave.yaml"
        programs = self.folder / "bin"
        programs.mkdir()
        (programs / "conclave").symlink_to(os.path.abspath(conclave_tool()))
        wrapper = [sys.executable, "-I", Path(__file__).with_name("kube_kubectl.py"), PREFIX / "bin/kubectl", node.folder]
        (programs / "kubectl").write_text(f'#!/bin/sh\nexec {shlex.join(map(str, wrapper))} "$@"\n')
        (programs / "kubectl").chmod(0o755)
        self._environment = {"PATH": f"{programs}:{os.environ['PATH']}", "HOME": self.folder, "KUBECONFIG": kubeconfig}

    def start(self, commands):
        script = f"{procedures()[DEFINITIONS]}variant={self.variant} password={shlex.quote(PASSWORD)}\n{commands}"
        return spawn(["bash", "-euo", "pipefail", "-c", script], cwd=self.folder, env=self._environment, text=True,
                     stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def attempt(self, commands):
        """Returns the exit status and the output."""
        process = self.start(commands)
        try:
            output = process.communicate(timeout=240)[0]
        except subprocess.TimeoutExpired:
            end_process(process)
            raise Failure(f"these commands did not finish:\n{commands}\n{process.communicate(timeout=10)[0]}") from None
        return process.returncode, output

    def run(self, commands):
        code, output = self.attempt(commands)
        expect(code == 0, f"these commands exited with status {code}:\n{commands}\n{output}")
        return output

    def apply(self):
        """Applies the manifests without waiting for the rollout."""
        self.run('kubectl apply --validate=strict --warnings-as-errors -k "$files/$variant"')

    def edit(self, pattern, replacement):
        """Replaces the only match in the manifest, and returns the old text."""
        text = self.manifest.read_text()
        (match,) = re.finditer(pattern, text)
        self.manifest.write_text(text[:match.start()] + replacement + text[match.end():])
        return match[0]
