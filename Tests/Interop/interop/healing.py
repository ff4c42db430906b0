"""Servers whose files are damaged, and an ensemble that grows and shrinks as the manual says."""

import glob
import shutil

from .ensemble import *
from .traits import Trait


def write(ensemble, id_):
    session = ensemble.session(id_)
    for name in "abcd":
        expect_equal(session.ask(CREATE, create_(f"/{name}", f"value of {name}".encode()))[0], 0, f"create /{name}")
    session.close_session()
    for server in ensemble.running:
        wait_until(lambda: log_with(ensemble[server], "d"), f"server {server} has logged it", PATIENCE)


def log_with(server, name):
    """The log that has a node's value, and where."""
    for path in glob.glob(os.path.join(server.data, "version-2", "log.*")):
        with open(path, "rb") as file:
            if (offset := file.read(1 << 20).find(f"value of {name}".encode())) >= 0:
                return path, offset
    return None


def spoil(server, name):
    path, offset = log_with(server, name)
    with open(path, "r+b") as file:
        file.seek(offset)
        file.write(b"V")


def expect_nodes(ensemble, names):
    ensemble.wait_serving(*ensemble.running)
    for id_, tree in ensemble.trees().items():
        expect_equal("".join(name for name in "abcd" if f"/{name}" in tree), names, f"nodes at server {id_}")


def only_ours():
    if harness.proving:
        raise Skipped("Apache's servers do not do this")


def from_leader(kinds):
    def check():
        only_ours()
        with Ensemble(kinds) as ensemble:
            write(ensemble, ensemble.start())
            folder = os.path.join(ensemble[1].data, "version-2")
            ensemble.kill(1)
            damaged = log_with(ensemble[1], "b")
            spoil(ensemble[1], "b")
            ensemble.start(1)
            expect(glob.glob(os.path.join(folder, "conclave.damaged", "log.*"))
                   or log_with(ensemble[1], "b") == damaged, "the damaged log is neither kept nor mended")
            ensemble.kill(1)
            shutil.rmtree(folder)
            ensemble.start(1)
            # Now it is needed.
            ensemble.kill(2)
            ensemble.wait_leader(1, 3)
            expect_nodes(ensemble, "abcd")
    return check


def from_each_other():
    only_ours()
    with Ensemble("cca") as ensemble:
        write(ensemble, ensemble.start())
        ensemble.kill(1, 2)
        spoil(ensemble[1], "b")
        spoil(ensemble[2], "c")
        ensemble.start(1, 2)
        expect_nodes(ensemble, "abcd")
        ensemble.agree()


def person():
    only_ours()
    with Ensemble("ccc", settings={"tickTime": "200"}) as ensemble:
        write(ensemble, ensemble.start())
        ensemble.kill(1, 2, 3)
        for id_ in ensemble.ids:
            spoil(ensemble[id_], "c")
        ensemble.launch()
        for id_ in ensemble.ids:
            alerts = wait_until(lambda: ensemble[id_].events("cannotHeal"), f"server {id_} calls for a person", PATIENCE)
            expect((ensemble[3].data if id_ == 3 else "on server 3") in alerts[0]["message"],
                   f"the alert does not name the copy of server 3: {alerts[0]}")
        expect(not any(map(ensemble.role, ensemble.ids)), "a server serves although a write is lost")
        for id_ in ensemble.ids:
            expect_equal(ensemble[id_].stop(), 0, "the status of a damaged server that is stopped")
        for id_, action, status in ((3, "accept-loss", 1), (3, "recover", 0), (1, "give-up", 0), (2, "give-up", 0)):
            decided = subprocess.run([conclave_tool(), "data", action, ensemble[id_].data], capture_output=True)
            expect_equal(decided.returncode, status, f"the status of {action} on server {id_}")
        ensemble.start()
        expect_nodes(ensemble, "ab")


def resize():
    only_ours()
    with Ensemble("ccccc", settings={"reconfigEnabled": "true", "standaloneEnabled": "false"}) as ensemble:
        lines = {id_: f"{ensemble[id_].settings[f'server.{id_}']}:participant;{ensemble[id_].hosts}" for id_ in ensemble.ids}

        def start(id_, present):
            server = ensemble[id_]
            server.settings.update({f"server.{other}": line if other in (*present, id_) else None for other, line in lines.items()})
            # From now on the server writes the file.
            server.write_configuration = lambda path=server.write_configuration(): path
            ensemble.start(id_)

        def change(id_, *words):
            return subprocess.run([conclave_tool(), "shell", "--server", ensemble[id_].hosts, *words], text=True, timeout=PATIENCE,
                                  capture_output=True, env={**os.environ, "CONCLAVE_AUTH": f"digest:{SUPER_PASSWORD}"})

        start(1, [])
        load = Load(ensemble, writers=2, depth=1)
        for present, joining in (([1], [2, 3]), ([1, 2, 3], [4, 5])):
            for id_ in joining:
                start(id_, present)
            ensemble.kill(joining[0])
            ensemble.start(joining[0])
            result = change(1, "reconfig", "-add", ",".join(f"server.{id_}={lines[id_]}" for id_ in joining))
            expect_equal(result.returncode, 0, f"adding {joining}: {result.stderr}")
            load.wait_more(50)
        # The answer may be lost with the leader.
        change(3, "reconfig", "-remove", "1,2")
        ensemble.wait_leader(3, 4, 5)
        expect_equal(re.findall(r"server\.(\d)", change(4, "config").stdout), ["3", "4", "5"], "the members")
        ensemble.kill(*ensemble.ids)
        ensemble.start(3, 4)
        load.wait_more(50)
        load.finish()
        return f"{load.verify()} writes"


CHECKS = [
    ("healing-leader", "a server with a flipped bit, then with an empty disk, gets its data back", from_leader("ccc")),
    ("healing-apache", "the same from Apache's servers", from_leader("caa"), Trait.SLOW),
    ("healing-entries", "two damaged servers mend each other's logs beside one of Apache's", from_each_other),
    ("healing-person", "an entry is damaged everywhere: nobody serves until the operator recovers a copy", person),
    ("resize", "1, 3, 5 and 3 servers under load, with restarts in between", resize),
]
