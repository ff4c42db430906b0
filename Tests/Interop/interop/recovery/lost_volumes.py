"""Two of three volumes are lost, and one command on the survivor brings the ensemble back."""

import itertools
import time

from ..ensemble import PATIENCE, logged_zxids
from ..harness import expect, expect_timely, wait_until
from ..traits import Trait
from .steps import (
    OTHERS,
    SURVIVOR,
    draw_numbers,
    expect_higher_numbers,
    expect_survivors_data,
    has_node,
    leave_survivor_behind,
    lose_majority,
    lose_volumes,
    new_ensemble,
    recover,
    wait_for_one_history,
)

LIMIT_SECONDS = 5


def wait_looking(ensemble, *ids):
    """Starts members, and waits until they have opened their data and look for a leader."""
    counts = {id_: len(ensemble[id_].events("looking")) for id_ in ids}
    ensemble.launch(*ids)
    wait_until(lambda: all(len(ensemble[id_].events("looking")) > count for id_, count in counts.items()),
               f"the servers {ids} look for a leader", PATIENCE)


def seconds_to_recover(creates_database, survivor_first):
    """Returns the time from the last start until every member has answered with the survivor's data."""
    with new_ensemble(creates_database) as ensemble:
        given = lose_majority(ensemble)
        recover(ensemble[SURVIVOR])
        first, last = ([SURVIVOR], OTHERS) if survivor_first else (OTHERS, [SURVIVOR])
        if creates_database and not survivor_first:
            # The operator lets the two empty members begin an empty history, which they must then give up.
            ensemble.permit_first_start(*first)
            ensemble.start(*first)
        else:
            wait_looking(ensemble, *first)
        begin = time.monotonic()
        ensemble.launch(*last)
        wait_for_one_history(ensemble)
        expect_survivors_data(ensemble)
        seconds = time.monotonic() - begin
        expect_higher_numbers(ensemble[OTHERS[0]], given)
        ensemble.agree()
        return seconds


def check_once():
    return f"the ensemble served after {seconds_to_recover(creates_database=True, survivor_first=False):.2f} s"


def check_every_order():
    times = {f"db.autocreate={str(creates).lower()}, the survivor starts {'first' if is_first else 'last'}":
             seconds_to_recover(creates, is_first) for creates, is_first in itertools.product((True, False), repeat=2)}
    report = "\n".join(f"{case}: {seconds:.2f} s" for case, seconds in times.items())
    expect_timely(max(times.values()) <= LIMIT_SECONDS, f"a recovery took more than {LIMIT_SECONDS} s:\n{report}")
    return report


def check_newer_member():
    newer, empty = OTHERS
    with new_ensemble() as ensemble:
        leave_survivor_behind(ensemble)
        given = draw_numbers(ensemble[newer])
        ensemble.kill(*OTHERS)
        lose_volumes(ensemble, empty)
        logged = logged_zxids(ensemble[newer])
        recover(ensemble[SURVIVOR])
        for id_ in (newer, SURVIVOR):
            wait_looking(ensemble, id_)
        refusal = wait_until(lambda: [event for event in ensemble[newer].events("cannotHeal")
                                      if "does not follow" in event["message"]],
                             "the member with newer writes says that it refuses", PATIENCE)[0]
        expect(refusal["level"] == "error" and "conclave data recover" in refusal["message"],
               f"the refusal is no error, or names no command: {refusal}")
        expect(not any(map(ensemble.role, ensemble.ids)), f"a member serves despite the refusal{ensemble.tails()}")
        expect(logged <= logged_zxids(ensemble[newer]), "the member that refuses has lost transactions")

        ensemble[newer].stop()
        recover(ensemble[newer])
        wait_looking(ensemble, newer)
        ensemble.launch(empty)
        wait_for_one_history(ensemble)
        for id_ in ensemble.ids:
            expect(has_node(ensemble[id_], "/later"), f"server {id_} lacks the newer write")
        expect_higher_numbers(ensemble[SURVIVOR], given)
        return refusal["message"]


CHECKS = [
    ("recovery", "after two lost volumes, one command brings back the survivor's data with higher numbers", check_once),
    ("recovery-volumes", f"the same within {LIMIT_SECONDS} s, in both orders, with and without db.autocreate",
     check_every_order, Trait.SLOW | Trait.ALONE),
    ("recovery-newer-member", "a member with newer writes refuses to follow, and its advice keeps them", check_newer_member,
     Trait.SLOW),
]
