"""Compares the processor time of holding 3,200 read locks with that of holding 320, in the client and the server.

The readers hold their locks together for 100 ms, so that every holder watches its node, and then release them. The two
sizes take turns, and the pair with the median ratio counts.
"""

from .. import harness
from ..goals import Goals
from ..traits import Trait
from . import generator

SHAPES = {"together": "at once, in one session", "sessions": "at once, in 32 sessions",
          "in-turn": "one by one, in 32 sessions"}
FEW, MANY, GOAL, PAIRS = 320, 3200, 12, 5


def parts(figure: generator.Figure) -> str:
    return f"{figure['details']['client_ms']:.1f} + {figure['details']['servers_ms']:.1f} ms"


def check() -> None:
    with harness.Ours() as server, Goals() as goals:
        if harness.proving:
            # Java's compiler would otherwise add its processor time to the first figure.
            generator.measure("rw-readers-32", [server], "--seconds", "10")
        for shape, text in SHAPES.items():
            pairs = [[generator.measure(f"hold-{shape}-{count}", [server], "--pid", str(server.pid))
                      for count in (FEW, MANY)] for _ in range(PAIRS)]
            few, many = sorted(pairs, key=lambda pair: pair[1]["value"] / pair[0]["value"])[PAIRS // 2]
            goals.at_most(f"{text}, client + server, from {parts(few)} to {parts(many)}", many["value"] / few["value"],
                          GOAL, "times")


CHECKS = []
LONG_CHECKS = [("many-readers", f"ten times as many read locks cost at most {GOAL} times as much", check,
                Trait.SLOW | Trait.ALONE)]
