"""Reads the shipped Dockerfile and manifests, as an image builder and `kubectl apply -k` would."""

import json
import re
import shlex
from pathlib import Path

from .harness import ROOT, expect_equal

DEPLOYMENT = Path(ROOT, "Sources", "Deployment")


class Image:
    """The last stage of the Dockerfile."""

    def __init__(self):
        stage = (DEPLOYMENT / "Dockerfile").read_text().replace("\\\n", " ").split("\nFROM ")[-1]
        lines = re.findall(r"^([A-Z]+) (.*)", stage, re.MULTILINE)
        last = dict(lines)
        self.environment = dict(
            word.split("=", 1) for verb, rest in lines if verb == "ENV" for word in shlex.split(rest))
        self.entrypoint, self.arguments, self.volumes = (json.loads(last[verb]) for verb in ("ENTRYPOINT", "CMD", "VOLUME"))
        self.user, self.group = (int(number) for number in last["USER"].split(":"))
        self.tool = last["COPY"].split()[-1]


def resources(folder):
    """The objects of a kustomization, with its patches applied."""
    import yaml
    folder = DEPLOYMENT / "Kubernetes" / folder
    kustomization, found = yaml.safe_load((folder / "kustomization.yaml").read_text()), []
    for path in (folder / name for name in kustomization["resources"]):
        found += resources(path) if path.is_dir() else yaml.safe_load_all(path.read_text())
    for patch in kustomization.get("patches", []):
        for step in yaml.safe_load(patch["patch"]):
            expect_equal(step["op"], "replace", "the only operation that is acted out")
            (place,) = of_kind(found, patch["target"]["kind"])
            *way, key = step["path"].split("/")[1:]
            for part in way:
                place = place[int(part) if part.isdigit() else part]
            del place[key]
            place[key] = step["value"]
    return found


def of_kind(objects, kind):
    return [item for item in objects if item["kind"] == kind]


def service_links(services):
    """The variables that the kubelet sets for each Service with an address."""
    links, address = {}, "10.77.255.1"
    for service in services:
        if service["spec"].get("clusterIP") == "None":
            continue
        name, port = service["metadata"]["name"].upper().replace("-", "_"), str(service["spec"]["ports"][0]["port"])
        link, url = f"{name}_PORT_{port}_TCP", f"tcp://{address}:{port}"
        links |= {f"{name}_SERVICE_HOST": address, f"{name}_SERVICE_PORT": port, f"{name}_PORT": url, link: url,
                  f"{link}_PROTO": "tcp", f"{link}_PORT": port, f"{link}_ADDR": address}
    return links
