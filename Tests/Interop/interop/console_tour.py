"""A browser searches and changes the tree, ends sessions, and watches an ensemble fall apart."""

import contextlib
import json
import pathlib

from .admin import CONSOLE, SUPER, fetch, watched, with_admin
from .browser import Browser
from .console import MARKUP, SHOWN, judge, sign_in
from .console_search import create_all
from .harness import (
    SUPER_PASSWORD,
    Conclave,
    Failure,
    expect,
    expect_equal,
    temporary_folder,
    wait_until,
)
from .jute import CREATE, EXISTS, GET_DATA, create_, open_session, path_watch_
from .recipe_scene import staged

DOCUMENT = '{"id":9007199254740993,"tags":[],"note":"<b>a, {b}\\"</b>"}'


def go(browser, path, *texts):
    browser.type("path", path)
    browser.click("Go")
    browser.sees(*texts)


def search_tree(browser, client):
    go(browser, " users//x/../ ", "Children, 251", "1 to 100 of 251", SHOWN, "UTC+5:30")
    browser.click("Next page")
    browser.sees("101 to 200 of 251", "user-099")
    browser.click("First page")
    browser.sees("1 to 100 of 251")
    browser.click("Name")
    browser.sees("user-249")
    browser.type("find", "ER-04")
    browser.sees("1 to 10 of 10")
    browser.type("path", "/half typed")
    create_all(client, ["/users/user-04-late"])
    browser.sees("1 to 11 of 11")
    expect_equal(browser.value("document.activeElement.value"), "/half typed", "the field after a refresh")
    judge(browser, "search")
    browser.type("find", MARKUP + "!")
    browser.sees(f"Nothing matches “{SHOWN}!”")
    go(browser, "onerror", "There is no node /onerror", "/users/" + SHOWN)
    judge(browser, "missing")


def change_tree(browser, client):
    go(browser, "json", '"id": 9007199254740993,\n  "tags": [],', "Sign in to change")
    browser.click("Show as stored")
    browser.sees(DOCUMENT)
    sign_in(browser, "anna", "secret")
    browser.click("Edit data")
    browser.type("data", "{" + MARKUP)
    browser.click("Save")
    browser.sees("Not JSON", "Save again")
    judge(browser, "json")
    browser.type("data", "[1.0,{}]")
    browser.click("Indent")
    browser.click("Save")
    browser.sees("Data, 15 B")
    expect_equal(client.ask(GET_DATA, path_watch_("/json"))[1][0], b"[\n  1.0,\n  {}\n]", "what was saved")
    browser.click("Edit ACL")
    for entries, text in (("world:anyone:rx", "Each line must be"), ("world:anyone:r\nauth::a", "does not let you edit")):
        browser.type("entries", entries)
        browser.click("Save")
        browser.sees(text)
    go(browser, "crlf", "carriage returns")
    go(browser, "counter", "4711 as a 64-bit integer")
    go(browser, "large", "too large to edit")
    file = pathlib.Path(temporary_folder(), "large")
    browser.call("Page.setDownloadBehavior", behavior="allow", downloadPath=str(file.parent))
    browser.click("Download")
    wait_until(lambda: file.exists() and file.read_bytes() == bytes(range(256)) * 900, "the download is whole")
    go(browser, "wide", "Children, 1,000")
    browser.click("Delete")
    browser.sees("at most 1,000 nodes")
    browser.click("Close")
    go(browser, "old", "Children, 2")
    browser.click("Delete")
    browser.click("Delete 4 nodes")
    wait_until(lambda: client.ask(EXISTS, path_watch_("/old"))[0] != 0, "the subtree is deleted")


def check_tree():
    browser = Browser()
    with with_admin(Conclave(settings={"maxSessionTimeout": 600_000})) as server:
        client = open_session(server.port, timeout=600_000)
        create_all(client, ["/users", "/users/" + MARKUP, "/old", "/old/a", "/old/<b>", "/old/<b>/c", "/wide"]
                   + [f"/users/user-{number:03}" for number in range(250)] + [f"/wide/{number}" for number in range(1_000)])
        for path, data in (("/json", DOCUMENT.encode()), ("/crlf", b"a\r\nb"), ("/large", bytes(range(256)) * 900),
                           ("/counter", (4711).to_bytes(8, "big"))):
            client.ask(CREATE, create_(path, data))
        browser.call("Emulation.setTimezoneOverride", timezoneId="Asia/Kolkata")
        browser.open(f"http://127.0.0.1:{server.admin}/")
        browser.sees(f"Nodes\n{int(server.metrics()['zk_znode_count']):,}")
        browser.click("Tree")
        search_tree(browser, client)
        change_tree(browser, client)
    expect_equal(browser.heard("Runtime.exceptionThrown"), [], "errors of the script")


def holder(ensemble, id_):
    """A session at a server, with an identity, a node and a watch."""
    client = ensemble.session(id_, timeout=600_000)
    client.authenticate(credential=f"<i>user-{id_}:x".encode())
    client.ask(CREATE, create_(f"/held-{id_}-{MARKUP}", f"<b>worker-{id_}".encode(), flags=1))
    client.ask(EXISTS, path_watch_("/awaited" + MARKUP, True))
    return client


def end_sessions(browser, clients):
    """At the console of server 1."""
    browser.click("Sessions")
    browser.sees("4 sessions", "\t1 here\t127.0.0.1:", *(f"worker-{id_}\n\t{id_}\t127.0.0.1:" for id_ in (2, 3, 4)))
    sign_in(browser, "super", "invented")
    browser.click(f"0x{clients[1].session:x}")
    browser.sees("Watches, 1", "/awaited" + SHOWN, "Only the super user")
    browser.click("Sign out")
    sign_in(browser, *SUPER_PASSWORD.split(":"))
    judge(browser, "session")
    clients[4].close()
    browser.click("Sessions")
    browser.sees("digest:<i>user-1", "see server 2", "no connection seen")
    judge(browser, "session-table")
    browser.type("find", "WORKER-2")
    browser.sees("1 to 1 of 1")
    browser.click(f"0x{clients[2].session:x}")
    browser.sees("Watches, 1", "Last contact")
    browser.click("End session")
    browser.sees("two holders", "up to 10 min")
    judge(browser, "end-session")
    browser.click("End it now")
    browser.sees("3 sessions")
    expect(clients[2].closed_by_server() and "held-2" not in browser.text, "the session lives on")


def check_ensemble():
    browser = Browser()
    with watched("cccc", observers=1, settings={"maxSessionTimeout": 600_000}) as ensemble:
        ensemble.start()
        clients = {id_: holder(ensemble, id_) for id_ in ensemble.ids}
        browser.open(f"http://127.0.0.1:{ensemble[2].admin}/console")
        browser.click(str(ensemble[1].admin))
        browser.sees(f"{ensemble[1].hosts} this server", "Writes go on if any one server fails", "no vote")
        end_sessions(browser, clients)
        browser.click("Ensemble")
        browser.sees("s ago\nnow")
        judge(browser, "healthy")
        ensemble.kill(2)
        browser.sees("One more failure stops writes", "without server 1 or 3")
        judge(browser, "at-risk")
        browser.click("Sessions")
        browser.sees("Server 2 does not answer", "unknown")
        judge(browser, "sessions-unknown")
        ensemble.kill(3)
        browser.click("Ensemble")
        browser.sees("Writes have stopped")
        ensemble.kill(1)
        browser.sees("The server does not answer")
        judge(browser, "dead")
        browser.click("Try server 4")
        browser.sees(f"{ensemble[4].hosts} this server")
    expect_equal(browser.heard("Runtime.exceptionThrown"), [], "errors of the script")


def expect_sessions(browser, wanted):
    """Waits until the table has exactly these rows. Each is a client's name, followed by the lines about its nodes."""
    def rows():
        return sorted(browser.value("""[...document.querySelectorAll('tbody tr')].map(row =>
            [row.innerText.trim().split('\\n')[0].replace(/:\\d+$/, ''),
             ...[...row.querySelectorAll('.owned')].map(line => line.innerText)].join(' | '))"""))
    with contextlib.suppress(Failure):  # The comparison below gives the better message.
        wait_until(lambda: rows() == sorted(wanted), "the sessions are listed", pause=0.1)
    expect_equal(rows(), sorted(wanted), "the sessions")


def check_roles():
    from kazoo.security import make_digest_acl
    browser = Browser()
    with staged() as scene:
        wanted = []
        for kind, path, words, roles in (
            ("lock", "/locks/orders", ["lock"], {"billing-1": "holds", "billing-2": "waits"}),
            ("semaphore", "/imports", ["semaphore", "--limit", "1"], {"import-1": "holds", "import-2": "waits"}),
            ("election", "/" + MARKUP, ["elect"], {MARKUP: "leads", "long" * 20: "stands by"}),
            ("schedule", "/jobs/report", ["schedule", "@yearly"], {"cron-1": "on duty", "cron-2": "stands by"}),
        ):
            for waiters, (name, role) in enumerate(roles.items()):
                scene.running(*words, path, "--identity", name, "--", "sleep", "600")
                scene.card(path, holders=1, waiters=waiters)
                wanted.append(f"{name} | {role} {path} {kind}".replace(MARKUP, SHOWN))
        # A stranger may not read the first reader's node, but must still see that the writer has to wait.
        private = scene.kazoo()
        private.create("/prices")
        reader = private.create("/prices/__rlock__", b"private-reader", [make_digest_acl("anna", "x", all=True)],
                                ephemeral=True, sequence=True)
        # kazoo's locks must read their predecessor, so these contenders are created directly.
        for mark, name in (("__lock__", b"writer"), ("__rlock__", b"late-reader")):
            scene.kazoo().create("/prices/" + mark, name, ephemeral=True, sequence=True)
        wanted.append("late-reader | waits, shared /prices lock")

        browser.open(f"http://127.0.0.1:{scene.server.admin}/console#sessions")
        expect_sessions(browser, [*wanted, "127.0.0.1", "writer | waits /prices lock"])
        sign_in(browser, *SUPER_PASSWORD.split(":"))
        expect_sessions(browser, [*wanted, "private-reader | holds, shared /prices lock", "writer | waits /prices lock"])
        judge(browser, "roles")
        private.delete(reader)
        expect_sessions(browser, [*wanted, "127.0.0.1", "writer | holds /prices lock"])
        browser.click("<img")
        browser.sees(f"{SHOWN}\n\nSession 0x", f"leads /{SHOWN} election")
        judge(browser, "role-details")
        browser.click("End session")
        browser.sees(f"End the session of {SHOWN}?")
        judge(browser, "role-end")
        browser.click("Cancel")
        browser.click("/<img")
        browser.sees("1 leading, 1 standing by")
    expect_equal(browser.heard("Runtime.exceptionThrown"), [], "errors of the script")


def check_mixed():
    with watched("cca", settings={"maxSessionTimeout": 600_000}) as ensemble:
        ensemble[2].settings.update({"conclave.console": "off", "4lw.commands.whitelist": "srvr,mntr,ruok"})
        expect_equal(ensemble.start(1, 3), 3, "the leader")
        ensemble.start(2)
        clients = {id_: holder(ensemble, id_) for id_ in ensemble.ids}

        def listed():
            answer = json.loads(fetch(ensemble[1].admin, "/console/sessions?sort=id&find=held", CONSOLE)[1])
            return [one["state"] for one in answer["servers"]], [(one["server"], one["watches"]) for one in answer["sessions"]]

        wait_until(lambda: listed() == (["refused", "brief"], [("1", 1), (None, None), ("3", None)]),
                   "each server has told what its rules allow", pause=0.1)
        for id_, client in clients.items():
            status, body = fetch(ensemble[1].admin, f"/console/end-session?id={client.session:x}", {**CONSOLE, **SUPER}, b"")
            expect(status == 200 and client.closed_by_server(), f"the session at server {id_}: {body}")
        wait_until(lambda: int(ensemble[3].metrics()["zk_ephemerals_count"]) == 0, "the leader has deleted their nodes")


CHECKS = [
    ("console-tree", "a browser searches, sorts, edits, downloads and deletes", check_tree),
    ("console-ensemble", "a browser finds and ends sessions of other servers, and is warned of failures", check_ensemble),
    ("console-roles", "a browser sees each session's name, and whether it holds or waits", check_roles),
    ("console-mixed", "sessions are listed and ended under Apache's leader, and beside a server that tells nothing", check_mixed),
]
