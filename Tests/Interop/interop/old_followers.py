"""What a leader does for followers of older releases, both Apache's and Conclave's."""

import time
from concurrent.futures import ThreadPoolExecutor

from .ensemble import Ensemble
from .harness import expect, expect_equal, program_before, wait_until
from .jute import CREATE, EXISTS, create_, open_session, path_watch_
from .rolling import runs
from .traits import Trait

EPHEMERAL = 1


def check_expiry():
    with Ensemble("ccc") as ensemble:
        runs(ensemble[2], program_before("conclave"))
        expect_equal(ensemble.start(3, 2), 3, "the leader")

        def lifetime(number):
            holder, watcher = open_session(ensemble[2].port, 4000), ensemble.session(2)
            holder.ask(CREATE, create_(f"/{number}", flags=EPHEMERAL))
            for _ in range(20 + 2 * number):
                time.sleep(0.1)
                sent = time.monotonic()
                holder.call(EXISTS, path_watch_("/"))
            wait_until(lambda: watcher.call(EXISTS, path_watch_(f"/{number}")).error, "the session ends", pause=0.05)
            return time.monotonic() - sent

        with ThreadPoolExecutor(10) as pool:
            times = sorted(pool.map(lifetime, range(10)))
        text = f"sessions of 4 s ended {times[0]:.2f} to {times[-1]:.2f} s after their last read"
        expect(times[0] >= 4, text)
        return text


def check_old_follower():
    """Apache's follower stores its epoch before its history (ZOOKEEPER-4643)."""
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
LONG_CHECKS = [
    ("earlier-expiry", "no session at a follower of the last release ends before its timeout", check_expiry,
     Trait.SLOW | Trait.ALONE),
]
