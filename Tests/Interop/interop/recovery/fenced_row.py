"""A PostgreSQL row that is fenced as docs/library/Fencing.md teaches accepts the next holder after each kind of recovery.

Wherever it can, a case lets the row see a token that the surviving data does not know.
"""

import datetime
import glob
import re
import shutil
import time
from pathlib import Path

from ..fencing import postgres, statements_of_page
from ..harness import (
    Conclave,
    Failure,
    expect,
    expect_equal,
    release_since,
    resources,
    temporary_folder,
)
from ..healing import only_ours, spoil
from ..metric_scenes import prefix
from ..traits import Trait
from .steps import (
    IDS,
    OTHERS,
    SURVIVOR,
    create,
    draw_token,
    has_node,
    leave_survivor_behind,
    lose_volumes,
    new_ensemble,
    recover,
    tool,
    wait_for_one_history,
)

#: A new history's epoch is at least the number of these steps since this moment.
CLOCK_ORIGIN = datetime.datetime(2026, 1, 1, tzinfo=datetime.UTC).timestamp()
CLOCK_STEP_SECONDS = 600


class FencedRow:
    """One row of the page's table, to which each holder of the lock adds 1."""

    def __init__(self, connection, steps, number):
        self._connection, self._steps, self._number = connection, steps, number
        self.tokens = []
        self._execute("INSERT INTO account (id, balance) VALUES (:id, 0)")

    def _execute(self, statement, **values):
        return self._connection.execute(re.sub(r":(\w+)", r"%(\1)s", statement), {"id": self._number, **values})

    def _accepts(self, token):
        claim, read, write = self._steps
        if not self._execute(claim, token=token).rowcount:
            return False
        balance = self._execute(read, token=token).fetchone()[0]
        return self._execute(write, token=token, balance=balance + 1).rowcount == 1

    def update_under_lock(self, server):
        """Expects that the row accepts the server's next token, and from then on refuses all earlier ones."""
        token = draw_token(server)
        expect(self._accepts(token), f"the row refuses the token {token:#x} after {list(map(hex, self.tokens))}")
        for stale in self.tokens:
            expect(not self._accepts(stale), f"the row accepts the stale token {stale:#x} after {token:#x}")
        self.tokens.append(token)


def with_stale_survivor(row, creates_database=True):
    """Returns a stopped ensemble in which only the survivor has data. The row has a token of the lost members."""
    ensemble = new_ensemble(creates_database)
    leave_survivor_behind(ensemble)
    row.update_under_lock(ensemble[OTHERS[0]])
    lose_volumes(ensemble, *OTHERS)
    return ensemble


def standalone_server(row):
    """Returns a stopped server whose log has the nodes /a and /b, and after them the row's token."""
    server = Conclave().start()
    for path in ("/a", "/b"):
        create(server, path)
    row.update_under_lock(server)
    server.stop()
    return server


# Each case ends with a server that serves again, and returns it.

def after_recover(row):
    ensemble = with_stale_survivor(row)
    recover(ensemble[SURVIVOR], ids="none")
    ensemble.launch()
    wait_for_one_history(ensemble)
    return ensemble[SURVIVOR]


def after_continue_alone(row):
    ensemble = with_stale_survivor(row)
    server = ensemble[SURVIVOR]
    tool("data", "continue-alone", server.data)
    server.settings.update({f"server.{id_}": None for id_ in ensemble.ids})
    return server.start()


def after_accept_loss_in_ensemble(row):
    ensemble = with_stale_survivor(row, creates_database=False)
    shutil.rmtree(Path(ensemble[SURVIVOR].data, "version-2"))
    for id_ in ensemble.ids:
        tool("data", "accept-loss", ensemble[id_].data)
    ensemble.start()
    expect(not has_node(ensemble[SURVIVOR], "/kept"), "the ensemble has not begun with an empty tree")
    return ensemble[SURVIVOR]


def after_recover_standalone(row):
    server = standalone_server(row)
    spoil(server, "b")
    recover(server, ids="none")
    server.start()
    expect_equal([has_node(server, path) for path in ("/a", "/b")], [True, False], "whether the server has /a and /b")
    return server


def after_give_up_standalone(row):
    server = standalone_server(row)
    tool("data", "give-up", server.data)
    expect(not has_node(server.start(), "/a"), "the server still has the data that it has given up")
    return server


def after_restore(row):
    ensemble, backup, restored = new_ensemble(), temporary_folder(), temporary_folder()
    tool("backup", ensemble[SURVIVOR].data, backup, "-s", ensemble[SURVIVOR].hosts)
    leave_survivor_behind(ensemble)
    row.update_under_lock(ensemble[OTHERS[0]])
    lose_volumes(ensemble, *ensemble.ids)
    tool("restore", backup, restored, "--servers", "3", "--ids", IDS)
    for id_ in ensemble.ids:
        shutil.copytree(Path(restored, str(id_)), ensemble[id_].data, dirs_exist_ok=True)
    ensemble.start()
    return ensemble[SURVIVOR]


def after_loss_of_every_version_2(row):
    ensemble = new_ensemble()
    leave_survivor_behind(ensemble)
    row.update_under_lock(ensemble[OTHERS[0]])
    ensemble.kill(*OTHERS)
    for server in ensemble.servers.values():
        shutil.rmtree(Path(server.data, "version-2"))
    ensemble.start()
    return ensemble[SURVIVOR]


def after_total_loss(row):
    ensemble = with_stale_survivor(row)
    lose_volumes(ensemble, SURVIVOR)
    # No file is left, so the manual assumes that the clock has passed the last epoch. It moves just that far.
    last_epoch = row.tokens[-1] >> 32
    offset = int(CLOCK_ORIGIN + (last_epoch + 1) * CLOCK_STEP_SECONDS - time.time()) + 1
    library, = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
    for server in ensemble.servers.values():
        prefix(server, "env", f"LD_PRELOAD={library}", f"FAKETIME={offset:+}", "FAKETIME_DONT_FAKE_MONOTONIC=1")
    ensemble.start()
    return ensemble[SURVIVOR]


CASES = (after_recover, after_continue_alone, after_accept_loss_in_ensemble, after_recover_standalone,
         after_give_up_standalone, after_restore, after_loss_of_every_version_2, after_total_loss)


def check_fenced_row():
    # Listing the checks must work without this package.
    import psycopg

    only_ours()
    table, steps = statements_of_page()
    lines = []
    with postgres() as folder, psycopg.connect(host=folder, user="holder", dbname="postgres", autocommit=True) as connection:
        connection.execute(table)
        for number, case in enumerate(CASES):
            mark, row, title = resources(), FencedRow(connection, steps, number), case.__name__.replace("_", " ")
            try:
                row.update_under_lock(case(row))
            except Failure as failure:
                raise type(failure)(f"{title}: {failure}") from failure
            release_since(mark)
            lines.append(f"{title}: epoch {row.tokens[-1] >> 32} follows {row.tokens[-2] >> 32}")
    return "\n".join(lines)


CHECKS = [
    ("recovery-fenced-row", "a fenced row in PostgreSQL accepts the next holder after each kind of recovery",
     check_fenced_row, Trait.SLOW),
]
