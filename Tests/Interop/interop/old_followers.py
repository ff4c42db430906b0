"""A leader's first synchronisation of a follower that stores its epoch before its history (ZOOKEEPER-4643)."""

from .ensemble import Ensemble
from .harness import expect_equal, wait_until
from .jute import CREATE, EXISTS, create_, path_watch_


def check_old_follower():
    with Ensemble("occ") as ensemble:
        ensemble.start(2, 3)
        ensemble.launch(1)
        ensemble.wait_serving(1, 2, 3)
        ensemble.session(1).ask(CREATE, create_("/early"))
        ensemble.kill(1)
        ensemble.session(3).ask(CREATE, create_("/acknowledged"))
        # The leader stays up, so that it has the missing transactions in memory and could send them as a DIFF.
        ensemble.kill(2)
        wait_until(lambda: ensemble.role(3) is None, "server 3 has lost its quorum")
        before = ensemble.before_return(1)
        ensemble.launch(1)
        expect_equal(ensemble.wait_serving(1, 3), 3, "the leader")
        expect_equal(ensemble.method(1, before), "SNAP", "how Apache's follower caught up")
        # Apache's server now has the latest epoch, and wins the election against a server that has missed that epoch.
        ensemble.kill(1, 3)
        expect_equal(ensemble.start(1, 2), 1, "the next leader")
        expect_equal(ensemble.session(2).call(EXISTS, path_watch_("/acknowledged")).error, 0, "the acknowledged write")


CHECKS = [
    ("quorum-old-follower", "Apache 3.8.0 gets a snapshot if a new leader needs it for a quorum", check_old_follower),
]
