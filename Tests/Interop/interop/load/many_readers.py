"""Compares the processor time of holding 3,200 read locks with that of holding 320, in the client and the server.

The readers hold their locks together, and then release them. Each figure is the median of the rounds after a warm-up.
"""

from .. import harness
from ..goals import Goals
from ..traits import Trait
from . import generator

SHAPES = {"together": "at once, in one session", "sessions": "at once, in 32 sessions",
          "in-turn": "one by one, in 32 sessions"}
FEW, MANY, GOAL = 320, 3200, 12


def parts(figure: generator.Figure) -> str:
    return f"{figure['details']['client_ms']:.1f} + {figure['details']['servers_ms']:.1f} ms"


def check() -> None:
    with harness.Ours() as server, Goals() as goals:
        if harness.proving:
            # Java's compiler would otherwise add its processor time to the first figure.
            generator.measure("rw-readers-32", [server], "--seconds", "10")
        for shape, text in SHAPES.items():
            few, many = (generator.measure(f"hold-{shape}-{count}", [server], "--pid", str(server.pid))
                         for count in (FEW, MANY))
            goals.at_most(f"{text}, client + server, from {parts(few)} to {parts(many)}", many["value"] / few["value"],
                          GOAL, "times")


CHECKS = []
LONG_CHECKS = [("many-readers", f"ten times as many read locks cost at most {GOAL} times as much", check,
                Trait.SLOW | Trait.ALONE)]
