"""The last release and Apache's server work with histories that begin in a high epoch, and with recovered ones."""

from pathlib import Path

from ..ensemble import ApacheMember, Load
from ..harness import Conclave, conclave_tool, expect, expect_equal, program_before
from ..healing import only_ours
from ..rolling import histories, roll, runs
from ..traits import Trait
from .steps import (
    OTHERS,
    SURVIVOR,
    create,
    draw_numbers,
    expect_higher_numbers,
    expect_survivors_data,
    has_node,
    lose_majority,
    new_ensemble,
    recover,
    wait_for_one_history,
)


def as_apache(server):
    """Returns Apache's server with the files and the configuration of a stopped server."""
    return ApacheMember(server.folder, server.port, server.settings)


def as_earlier(server):
    runs(server, program_before("conclave"))
    return server


def copies_set_aside(ensemble):
    return {path for server in ensemble.servers.values() for path in Path(server.data).glob("**/conclave.replaced/*")}


def roll_back_and_forth(ensemble):
    """Takes every member to the last release and back under load, and returns the number of writes."""
    named, set_aside, given = histories(ensemble), copies_set_aside(ensemble), draw_numbers(ensemble[SURVIVOR])
    load = Load(ensemble, depth=1)
    for program, leader_first in ((program_before("conclave"), False), (conclave_tool(), True)):
        roll(ensemble, load, program, leader_first)
        expect_equal(histories(ensemble), named, f"the cluster id with {program}")
        given = expect_higher_numbers(ensemble[SURVIVOR], given)
    load.finish()
    for writer in load.writers:
        expect_equal(len({session for session, _, _ in writer.sessions}), 1, f"the sessions of {writer.label}")
    expect_equal(copies_set_aside(ensemble), set_aside, "the copies that are set aside")
    return load.verify()


def check_rolling():
    with new_ensemble() as ensemble:
        begun = roll_back_and_forth(ensemble)
    with new_ensemble() as ensemble:
        lose_majority(ensemble)
        recover(ensemble[SURVIVOR])
        ensemble.launch()
        wait_for_one_history(ensemble)
        recovered = roll_back_and_forth(ensemble)
        expect_survivors_data(ensemble)
    return f"{begun} acknowledged writes in a new history, and {recovered} in a recovered one"


def check_joining(replace):
    """The first emptied member completes the survivor's quorum, and the second joins an ensemble that serves."""
    with new_ensemble() as ensemble:
        given = lose_majority(ensemble)
        recover(ensemble[SURVIVOR])
        for id_ in OTHERS:
            ensemble.servers[id_] = replace(ensemble[id_])
        ensemble.start(SURVIVOR, OTHERS[0])
        ensemble.start(OTHERS[1])
        expect_survivors_data(ensemble)
        given = expect_higher_numbers(ensemble[OTHERS[1]], given)
        ensemble.agree()
        ensemble.kill(SURVIVOR)
        ensemble.wait_leader(*OTHERS)
        ensemble.start(SURVIVOR)
        ensemble.wait_serving()
        expect_survivors_data(ensemble)
        expect_higher_numbers(ensemble[SURVIVOR], given)


def check_apache_opens_members():
    with new_ensemble() as ensemble:
        given = draw_numbers(ensemble[SURVIVOR])
        for id_ in ensemble.ids:
            ensemble[id_].stop()
            ensemble.servers[id_] = as_apache(ensemble[id_])
        ensemble.start()
        expect_survivors_data(ensemble)
        expect_higher_numbers(ensemble[SURVIVOR], given)
        ensemble.agree()


def check_apache_opens_standalone():
    """Apache's server takes turns with ours on a new history, and then on a recovered one."""
    only_ours()
    server = Conclave()
    with server:
        create(server, "/kept")
        given = draw_numbers(server)
    for is_recovered in (False, True):
        if is_recovered:
            recover(server)
            server.start().stop()
        for successor in (as_apache(server), server):
            with successor:
                expect(has_node(successor, "/kept"), f"the {successor.kind} server lacks the data")
                given = expect_higher_numbers(successor, given)
                expect_equal(successor.metrics()["zk_digest_mismatches_count"], "0", "digest mismatches")


CHECKS = [
    ("recovery-apache-joins", "emptied members of Apache's join a recovered ensemble, and lead it",
     lambda: check_joining(as_apache), Trait.SLOW | Trait.BOTH_RELEASES),
    ("recovery-apache-members", "Apache's servers open members' directories that begin in a high epoch",
     check_apache_opens_members, Trait.SLOW | Trait.BOTH_RELEASES),
    ("recovery-apache-standalone", "Apache's server opens a new and a recovered standalone directory",
     check_apache_opens_standalone, Trait.SLOW | Trait.BOTH_RELEASES),
]
LONG_CHECKS = [
    ("earlier-recovered-rolling", "a new and a recovered history lose nothing on the way to the last release and back",
     check_rolling, Trait.SLOW | Trait.ALONE),
    ("earlier-recovered-joins", "emptied members of the last release join a recovered ensemble, and lead it",
     lambda: check_joining(as_earlier), Trait.SLOW | Trait.ALONE),
]
