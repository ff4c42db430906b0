"""The accidents, the operator's steps and the questions that the recovery checks share."""

import re
import shutil
import subprocess
from pathlib import Path
from typing import NamedTuple

from ..ensemble import PATIENCE, Ensemble
from ..harness import conclave_tool, expect, expect_equal, wait_until
from ..healing import only_ours
from ..jute import CREATE, GET_DATA, SYNC, create_, open_session, path_watch_, string_
from ..releases import ROOT
from ..rolling import histories

SURVIVOR = 1
OTHERS = (2, 3)
PAGE_DIRECTORY = "/var/lib/conclave"
#: The counter from which the checks reserve blocks of ids.
IDS = "/ids"
PERSISTENT_SEQUENTIAL = 2


class Numbers(NamedTuple):
    """One of each kind of number that a recovery must never give out again."""

    token: int
    id: int
    sequence: int


def tool(*words):
    """Runs a command that must succeed, and returns its output."""
    result = subprocess.run([conclave_tool(), *words], capture_output=True, text=True, timeout=120, check=False)
    expect(result.returncode == 0, f"conclave {' '.join(words)} exited with {result.returncode}: {result.stderr}")
    return result.stdout


def create(server, path, flags=0):
    """Creates a node whose value names it, and returns its path."""
    session = open_session(server.port)
    error, created = session.ask(CREATE, create_(path, f"value of {path[1:]}".encode(), flags=flags))
    expect_equal(error, 0, f"the error of creating {path}")
    session.close_session()
    return created[0]


def has_node(server, path):
    """Tells whether a server has a node with the value that `create` gave it."""
    session = open_session(server.port)
    session.call(SYNC, string_("/"))
    error, found = session.ask(GET_DATA, path_watch_(path))
    session.close_session()
    return error == 0 and found[0] == f"value of {path[1:]}".encode()


def draw_token(server):
    return int(tool("lock", "/lock", "-s", server.hosts, "--", "sh", "-c", "echo $CONCLAVE_FENCING_TOKEN"))


def draw_numbers(server):
    return Numbers(draw_token(server), int(tool("id", IDS, "--block", "10", "-s", server.hosts)),
                   int(create(server, "/kept/item-", PERSISTENT_SEQUENTIAL)[-10:]))


def expect_higher_numbers(server, given):
    drawn = draw_numbers(server)
    expect(all(new > old for new, old in zip(drawn, given, strict=True)), f"{drawn} follows {given}")
    return drawn


def new_ensemble(creates_database=True):
    """Returns three serving members that have the node /kept and the counter `IDS`."""
    only_ours()
    ensemble = Ensemble("ccc", settings={} if creates_database else {"db.autocreate": "false"})
    if not creates_database:
        for server in ensemble.servers.values():
            Path(server.data, "initialize").touch()
    ensemble.start()
    create(ensemble[SURVIVOR], "/kept")
    draw_numbers(ensemble[SURVIVOR])
    return ensemble


def leave_survivor_behind(ensemble):
    """Stops the survivor. The others then hold elections and create /later, so they know higher numbers than it does."""
    ensemble.wait_equal()
    ensemble[SURVIVOR].stop()
    for id_ in OTHERS:
        ensemble.kill(id_)
        ensemble.launch(id_)
        ensemble.wait_serving(*OTHERS)
    create(ensemble[OTHERS[0]], "/later")


def lose_volumes(ensemble, *ids):
    """Kills these members if they run, and leaves them only the file with their id, which a deployment writes anew."""
    ensemble.kill(*(id_ for id_ in ids if ensemble[id_].alive()))
    for id_ in ids:
        shutil.rmtree(ensemble[id_].data)
        Path(ensemble[id_].data).mkdir()
        Path(ensemble[id_].data, "myid").write_text(f"{id_}\n")


def lose_majority(ensemble):
    """Leaves only the survivor's stale copy, and returns the last numbers that the lost members gave out."""
    leave_survivor_behind(ensemble)
    given = draw_numbers(ensemble[OTHERS[0]])
    lose_volumes(ensemble, *OTHERS)
    return given


def recover(server, ids=IDS):
    """Runs the page's commands on a stopped server. `ids` replaces the page's value of --ids."""
    page = Path(ROOT, "docs", "operations", "Recovery.md").read_text(encoding="utf-8")
    commands = re.findall(rf"^ +conclave (data \w+ {PAGE_DIRECTORY}.*)$", page, re.MULTILINE)
    expect_equal([command.split()[1] for command in commands], ["show", "recover"], "the commands of the page")
    replacements = {PAGE_DIRECTORY: server.data, "none": ids}
    for command in commands:
        tool(*(replacements.get(word, word) for word in command.split()))


def wait_for_one_history(ensemble):
    """Waits until all members serve the same history. Empty members may first serve one of their own."""
    def is_reached():
        ensemble.expect_alive()
        found = histories(ensemble)
        return len(found) == 1 and None not in found and all(map(ensemble.role, ensemble.ids))
    wait_until(is_reached, f"all members serve one history{ensemble.tails()}", PATIENCE)


def expect_survivors_data(ensemble):
    for id_ in ensemble.ids:
        found = [has_node(ensemble[id_], path) for path in ("/kept", "/later")]
        expect_equal(found, [True, False], f"whether server {id_} has /kept and /later")
