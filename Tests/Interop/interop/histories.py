"""The tools of this release and of the two before 0.3.0, which store no limit, share the history of a value."""

import json
import random

from .earlier import Tool, built
from .harness import Conclave, conclave_tool, expect
from .healing import only_ours
from .traits import Trait

PATH = "/setting"
STEPS = 60


def check_histories():
    only_ours()
    with Conclave() as server:
        new = Tool("new", conclave_tool(), server)
        earlier = [Tool(commit, built(commit, "conclave"), server) for commit in ("3fe1dd86", "647d2a03")]

        def history(tool, path):
            return [json.loads(line)["value"] for line in tool.run("config", "history", path, "--json")]

        for seed, first in enumerate([new, *earlier]):
            chance, path = random.Random(seed), f"{PATH}-{seed}"
            first.run("config", "set", path, "0", "--history", 9)
            # A history that an earlier release has begun stores no limit.
            value, limit = "0", 9 if first is new else STEPS + 1
            for step in map(str, range(1, STEPS + 1)):
                tool, given = chance.choice([new, new, *earlier]), chance.choice([None, None, 2, 3, 6])
                if chance.random() < 0.2:
                    tool.run("shell", "set", path, step)
                else:
                    tool.run("config", "set", path, step, *(["--history", given] if given else []))
                    kept, where = history(tool, path), f"seed {seed}, step {step}, {tool.name}"
                    if tool is new:
                        limit = given or limit
                        expect(kept[:2] == [step, value] and len(kept) <= limit, f"{where}: the history is {kept}")
                    elif given or tool is earlier[-1]:
                        expect(kept[0] == step, f"{where}: the history is not continued: {kept}")
                value = step


CHECKS = [("earlier-histories", "the tools of three releases read and continue one history of a value", check_histories,
           Trait.SLOW | Trait.ALONE)]
