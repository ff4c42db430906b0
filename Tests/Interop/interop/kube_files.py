"""Reads the defaults of a container from the shipped Dockerfile."""

import json
import re
import shlex
from pathlib import Path

from .harness import ROOT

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
        self.tool = next(rest for verb, rest in lines if verb == "COPY" and "--from" in rest).split()[-1]
