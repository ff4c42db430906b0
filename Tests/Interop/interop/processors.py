"""An arm64 server under emulation forms an ensemble with two x86-64 servers, and each kind opens the other's files."""

import os

from . import harness
from .ensemble import Ensemble, Load, snapshot_files
from .harness import ROOT, expect_equal, wait_until
from .rolling import runs

EMULATED = os.path.join(ROOT, ".build", "debian-swift", "conclave-arm64")


def write_until_all_have_snapshots(ensemble, load):
    before = {id_: snapshot_files(ensemble[id_]) for id_ in ensemble.ids}
    load.wait_more(200)
    wait_until(lambda: all(snapshot_files(ensemble[id_]) - before[id_] for id_ in ensemble.ids),
               "every server writes a snapshot", 120)


def check_arm64():
    if not os.path.exists(EMULATED):
        raise harness.Skipped(f"{EMULATED} is missing; `.ci/debian-swift arm64` builds it")
    with Ensemble("ccc", settings={"snapCount": "100"}) as ensemble:
        runs(ensemble[3], EMULATED)
        # Of two servers with equal logs, the one with the higher id wins.
        ensemble.start()
        ensemble.wait_equal()
        ensemble.kill(*ensemble.ids)
        expect_equal(ensemble.start(2, 3), 3, "the leader of the first round")
        ensemble.start(1)
        load = Load(ensemble, depth=1)
        write_until_all_have_snapshots(ensemble, load)
        ensemble.kill(3)
        load.wait_more(200)
        ensemble.start(3)
        expect_equal(ensemble.role(3), "follower", "the role of the arm64 server in the second round")
        write_until_all_have_snapshots(ensemble, load)
        load.finish()
        load.verify()
        ensemble.agree()

        # Servers 2 and 3 swap programs. Server 1 stays down, so it cannot repair files that the others fail to read.
        ensemble.wait_equal()
        for id_ in ensemble.ids:
            ensemble[id_].stop()
        runs(ensemble[2], EMULATED)
        runs(ensemble[3], harness.conclave_tool())
        ensemble.start(2, 3)
        expect_equal(ensemble.snapshots_sent(), 0, "snapshots sent to a server that could not use its own files")
        ensemble.agree()
        return f"{load.verify()} acknowledged writes"


CHECKS = []
LONG_CHECKS = [("arm64", "an emulated arm64 server leads, follows and exchanges files with x86-64 servers", check_arm64)]
