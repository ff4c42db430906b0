"""A history that Conclave has begun in a high epoch never replaces the data of Apache's servers."""

import shutil

from ..ensemble import PATIENCE, ConclaveMember, Ensemble
from ..harness import Conclave, expect, expect_equal, wait_until
from ..healing import only_ours
from ..traits import Trait, having
from .other_servers import as_apache
from .steps import create, draw_token, has_node, lose_volumes, recover, tool

ERROR = "has no cluster id, and holds another history"


def wait_for_error(server):
    """Waits for the error about Apache's data, and returns the lines of the log that repeat it."""
    return wait_until(lambda: [line for line in server.log_tail(1 << 20).splitlines() if ERROR in line],
                      "the server names the mismatch", PATIENCE)


def give_up(ensemble, *ids):
    """Follows the advice of the error and of the manual, and checks that all members then serve Apache's data."""
    for id_ in ids:
        expect(f"conclave data give-up '{ensemble[id_].data}'" in wait_for_error(ensemble[id_])[0], "the error's remedy")
    for id_ in ids:
        ensemble[id_].stop()
        tool("data", "give-up", ensemble[id_].data)
    if len(ids) > 1:
        apache = ensemble[1]
        apache.stop()
        recover(apache, "none")
        ensemble.servers[1] = ConclaveMember(apache.folder, apache.port, apache.settings)
        ensemble.launch(1)
    ensemble.launch(*ids)
    ensemble.wait_serving()
    for id_ in ensemble.ids:
        expect(has_node(ensemble[id_], "/production"), f"server {id_} lacks Apache's data")


def check_trial():
    only_ours()
    with Ensemble("aac") as ensemble:
        with Conclave() as trial:
            trial_token = draw_token(trial)
        shutil.copytree(trial.data, ensemble[3].data, dirs_exist_ok=True)
        leader = ensemble.start(1, 2)
        create(ensemble[1], "/production")
        ensemble.launch(3)
        expect_equal(len(wait_for_error(ensemble[3])), 1, "the number of errors")
        ensemble.kill(leader)
        wait_until(lambda: ensemble.role(3 - leader) is None, "the follower has lost its leader", PATIENCE)
        ensemble.launch(leader)
        ensemble.wait_serving(1, 2)
        expect_equal(ensemble.role(3), None, "the role of the server that was tried alone")
        # In this election, Apache's members get the trial server's vote before it has heard their data.
        ensemble.kill(1, 2, 3)
        ensemble.launch(3)
        ensemble.start(1, 2)
        expect(draw_token(ensemble[1]) < trial_token, "Apache's servers have taken over the trial's epoch")
        ensemble.wait_equal(1, 2)
        lose_volumes(ensemble, 2)
        ensemble.launch(2)
        ensemble.wait_serving(1, 2)
        give_up(ensemble, 3)


def check_emptied():
    only_ours()
    with Ensemble("acc") as ensemble:
        ours, ensemble.servers[2] = ensemble[2], as_apache(ensemble[2])
        ensemble.start(1, 2)
        create(ensemble[1], "/production")
        ensemble.kill(1)
        lose_volumes(ensemble, 2)
        ensemble.servers[2] = ours
        # The operator takes the ensemble for a new one. Otherwise the emptied members would wait for server 1.
        ensemble.permit_first_start(2, 3)
        ensemble.start(2, 3)
        token = draw_token(ensemble[2])
        ensemble.launch(1)
        give_up(ensemble, 2, 3)
        expect(draw_token(ensemble[1]) > token, "a token has fallen")


CHECKS = having(Trait.SLOW | Trait.BOTH_RELEASES, [
    ("apache-data-trial", "a server that was tried alone stays out of Apache's ensemble until it gives up its data",
     check_trial),
    ("apache-data-emptied", "an Apache member keeps the only copy beside two emptied members, and tokens rise",
     check_emptied),
])
