"""A leader whose disk has no room for a snapshot sends the tree to a new member from memory."""

from pathlib import Path

from ..ensemble import Ensemble
from ..full_disk import MEGABYTE, SmallDisk
from ..harness import expect, expect_equal
from ..healing import only_ours
from ..jute import CREATE, create_
from .steps import create, has_node


def check_full_leader():
    only_ours()
    with Ensemble("ccc") as ensemble:
        leader = ensemble[3]
        disk, plain = SmallDisk(leader.data, 64), leader.command
        leader.command = lambda configuration: disk.run(plain(configuration))
        Path(disk.view, "myid").write_text("3\n")
        # The first start lacks server 1, and the small disk hides what the ensemble writes into the leader's folder.
        Path(disk.view, "initialize").touch()
        # Without the first log, only a snapshot holds the first write, as after any purge.
        for path in ("/first", "/second"):
            ensemble.start(3, 2)
            create(leader, path)
            ensemble.wait_equal(2, 3)
            for id_ in (2, 3):
                ensemble[id_].stop()
        min(Path(disk.view, "version-2").glob("log.*")).unlink()
        expect_equal(ensemble.start(3, 2), 3, "the leader")
        session = ensemble.session(3)
        for number in range(6):
            expect_equal(session.ask(CREATE, create_(f"/large{number}", bytes(MEGABYTE // 2)))[0], 0, "the error of a write")
        disk.leave(2 * MEGABYTE)
        snapshots = set(Path(disk.view, "version-2").glob("snapshot.*"))
        ensemble.launch(1)
        ensemble.wait_serving()
        expect(has_node(ensemble[1], "/first"), "the new member lacks the first write")
        expect_equal(set(Path(disk.view, "version-2").glob("snapshot.*")), snapshots, "the leader's snapshots")


CHECKS = [("files-full-leader", "a leader without room for a snapshot brings up a new member", check_full_leader)]
