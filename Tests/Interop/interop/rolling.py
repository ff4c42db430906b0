"""An ensemble of the last release is updated server by server under load, taken back, and updated again."""

import glob
import re

from . import harness
from .ensemble import Ensemble, Load
from .harness import expect, expect_equal, wait_until, word
from .traits import Trait


def runs(server, program):
    """From its next start on."""
    server.command = lambda configuration: [program, "server", configuration, "--verbose"]


def histories(ensemble):
    """The ids that the servers show; None for those that show none."""
    found = (re.search(r"History: (\w+)", word(port, "srvr", 2) or "") for port in ensemble.ports())
    return {match and match.group(1) for match in found}


def roll(ensemble, load, program, leader_first):
    leader = ensemble.wait_leader()
    for id_ in sorted(ensemble.ids, key=lambda id_: (id_ == leader) != leader_first):
        ensemble[id_].stop()
        load.wait_more(50)
        runs(ensemble[id_], program)
        ensemble.launch(id_)
        ensemble.wait_serving()
        load.wait_more(50)


def check_rolling():
    earlier, present = harness.program_before("conclave"), harness.conclave_tool()
    with Ensemble("ccc") as ensemble:
        for id_ in ensemble.ids:
            runs(ensemble[id_], earlier)
        ensemble.start()
        load = Load(ensemble, depth=1)
        load.wait_more(50)
        named = wait_until(lambda: (ids := histories(ensemble)) != {None} and len(ids) == 1 and ids, "all show one id")
        roll(ensemble, load, present, leader_first=False)
        roll(ensemble, load, earlier, leader_first=False)
        roll(ensemble, load, present, leader_first=True)
        expect_equal(histories(ensemble), named, "the id after the way back and forth")
        load.finish()
        for writer in load.writers:
            expect_equal(len({session for session, _, _ in writer.sessions}), 1, f"sessions of {writer.label}")
        for id_ in ensemble.ids:
            set_aside = glob.glob(f"{ensemble[id_].data}/**/conclave.replaced*", recursive=True)
            expect(not set_aside, f"server {id_} has set its files aside")
        return f"{load.verify()} acknowledged writes through 9 restarts"


CHECKS = []
LONG_CHECKS = [("earlier-rolling", "a rolling update from the last release, back and forth, loses no write and no session",
                check_rolling, Trait.SLOW | Trait.ALONE)]
