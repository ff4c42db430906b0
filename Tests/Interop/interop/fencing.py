"""Runs the SQL statements of docs/library/Fencing.md on PostgreSQL and SQLite, in every order in which holders can pause."""

import contextlib
import glob
import os
import re
import shutil
import signal
import sqlite3
import subprocess
from pathlib import Path

from . import harness
from .harness import expect, expect_equal, wait_until
from .releases import ROOT

#: Three holders' tokens, each with the amount that the holder adds. The last token is the largest possible one.
HOLDERS = {(1 << 32) + 7: 1, (2 << 32) + 3: 10, (1 << 63) - 1: 100}
#: A fence that only writes pass. The check must find that it loses updates.
WRITE_ONLY_FENCE = "UPDATE account SET balance = :balance, token = :token WHERE id = :id AND token <= :token"


def statements_of_page():
    page = Path(ROOT, "docs", "library", "Fencing.md").read_text(encoding="utf-8")
    table, = re.findall(r"```sql\n(.*?)```", page, re.DOTALL)
    steps = re.findall(r'"((?:UPDATE|SELECT) [^"]*)"', page)
    expect_equal([step.split()[0] for step in steps], ["UPDATE", "SELECT", "UPDATE"], "the statements of the page")
    return table, steps


def interleavings(steps_left):
    """Every order of the holders' steps, as a list of tokens."""
    if not any(steps_left.values()):
        yield []
    for token, count in steps_left.items():
        if count:
            for rest in interleavings({**steps_left, token: count - 1}):
                yield [token, *rest]


def hold(execute, steps, row, token, accepted):
    """Does what the page's code does, and pauses after each statement."""
    values = {"id": row, "token": token}
    for step in steps:
        cursor = execute(step, values)
        if step.startswith("SELECT"):
            values["balance"] = cursor.fetchall()[0][0] + HOLDERS[token]
        elif cursor.rowcount == 0:
            return
        elif step is steps[-1]:
            accepted.append(token)
        yield


def count_lost_updates(sessions, table, steps):
    """Plays each order on a row of its own. Returns how many orders have lost an update, and how many there are."""
    execute = sessions[0]
    execute("DROP TABLE IF EXISTS account", {})
    execute(table, {})
    expected = {}
    for row, order in enumerate(interleavings(dict.fromkeys(HOLDERS, len(steps)))):
        execute("INSERT INTO account (id, balance) VALUES (:id, 0)", {"id": row})
        accepted = []
        holders = {token: hold(session, steps, row, token, accepted) for token, session in zip(HOLDERS, sessions)}
        for token in order:
            next(holders[token], None)
        expect(max(HOLDERS) in accepted, f"the newest holder was refused in the order {order}")
        expected[row] = sum(HOLDERS[token] for token in accepted)
    # The rows are read only now, so that a statement which changes other rows is noticed too.
    found = dict(execute("SELECT id, balance FROM account", {}).fetchall())
    return sum(found[row] != balance for row, balance in expected.items()), len(expected)


def judge(sessions):
    table, steps = statements_of_page()
    lost, orders = count_lost_updates(sessions, table, steps)
    expect_equal(lost, 0, f"of {orders} orders, those that have lost an accepted update")
    control, control_orders = count_lost_updates(sessions, table, [steps[1], WRITE_ONLY_FENCE])
    expect(control > 0, "the check does not notice a fence that only writes pass")
    return f"0 of {orders} orders lose an update; with a fence on writes only, {control} of {control_orders} do"


def check_sqlite():
    path = os.path.join(harness.temporary_folder(), "accounts")
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(contextlib.closing(sqlite3.connect(path, isolation_level=None)))
                       for _ in HOLDERS]
        for connection in connections:
            connection.execute("PRAGMA synchronous = OFF")
        return judge([connection.execute for connection in connections])


@contextlib.contextmanager
def postgres():
    """Starts Debian's PostgreSQL without a TCP port, and yields the folder of its socket."""
    programs, folder = max(glob.glob("/usr/lib/postgresql/*/bin")), harness.temporary_folder()
    options = {"cwd": folder, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    if os.geteuid() == 0:
        # PostgreSQL refuses to run as root.
        options["user"] = "nobody"
        shutil.chown(folder, "nobody")
    subprocess.run([f"{programs}/initdb", "-D", "data", "-U", "holder", "--no-sync"], check=True, timeout=120, **options)
    server = harness.spawn([f"{programs}/postgres", "-D", "data", "-k", folder, "-h", "", "-F"], **options)
    try:
        wait_until(lambda: subprocess.run([f"{programs}/pg_isready", "-q", "-h", folder], check=False).returncode == 0,
                   "PostgreSQL accepts connections", 60, 0.1)
        yield folder
    finally:
        harness.end_process(server, signal.SIGINT)


def check_postgres():
    import psycopg

    def session(connection):
        return lambda statement, values: connection.execute(re.sub(r":(\w+)", r"%(\1)s", statement), values)
    with postgres() as folder, contextlib.ExitStack() as stack:
        connections = [stack.enter_context(psycopg.connect(host=folder, user="holder", dbname="postgres", autocommit=True))
                       for _ in HOLDERS]
        return judge([session(connection) for connection in connections])


CHECKS = [
    ("fencing-sqlite", "the manual's fence loses no update on SQLite, wherever holders pause", check_sqlite),
    ("fencing-postgres", "the manual's fence loses no update on PostgreSQL, wherever holders pause", check_postgres),
]
