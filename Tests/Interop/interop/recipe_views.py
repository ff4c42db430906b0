"""Recipes in the console, the gauges and `conclave inspect`: Curator's, kazoo's and our own."""

import json
import os
import subprocess
import threading
import time
import uuid

from . import harness
from .browser import Browser
from .harness import compiled, expect, expect_equal, expect_timely, spawn, wait_until
from .recipe_scene import staged
from .traits import Trait

NAME = '<img src=x onerror="hit=1">&?#%'
FOREVER = ("--", "sleep", "600")


def check_curator():
    with staged() as scene:
        scene.kazoo().create("/curator/selector", b"election", makepath=True)
        spawn(["java", "-Xmx200m", "-cp", compiled("Scene"), "Scene", scene.server.hosts], stderr=subprocess.DEVNULL)
        holder = scene.contended("/curator/revocable", "lock", 1, 0)["rows"][0]
        wait_until(lambda: len(scene.clients[0].get_children("/curator/pool/leases")) == 3, "a waiter has a lease node")
        pool = scene.contended("/curator/pool", "semaphore", 2, 2)
        expect_equal(len({row["session"] for row in pool["rows"]}), 4, "sessions at the semaphore")
        scene.contended("/curator/rw", "lock", 2, 2)
        scene.contended("/curator/both", "lock", 2, 0)
        for path in ("/curator/latch", "/curator/selector"):
            scene.contended(path, "election", 1, 3)
            scene.card(path, longestWait=None)
        expect_equal([row["priority"] for row in scene.card("/curator/ranked", count=3)["rows"]], [-3, 1, 9], "the order")
        scene.card("/curator/later", count=1, waiters=0, longestWait=None)
        scene.card("/curator/barrier", kind="double-barrier")
        expect('"4711"' in json.dumps(scene.card("/curator/count", kind="counter")), "the counter has another value")
        scene.gauges(semaphores=1, semaphore_holders=2, semaphore_waiters=2, elections=2, locks=3, queue_waiters=3)
        expect_equal(scene.ask("revoke", b"", "sre", path=holder["path"], version=0)[0], 200, "the revocation")
        scene.gauges(locks=2)


def check_kazoo():
    with staged() as scene:
        for number in range(4):
            client, name = scene.kazoo(), f"k{number}"
            start = scene.waiting if number >= 2 else lambda call: call()
            start(client.Semaphore("/pool", name, max_leases=2).acquire)
            start((client.WriteLock if number == 2 else client.ReadLock)("/rw", name).acquire)
            scene.card("/rw", count=number + 1)
            client.Party("/party", name).join()
            client.ShallowParty("/shallow", name).join()
            scene.waiting(client.DoubleBarrier("/barrier", 4).enter)
        scene.contended("/pool", "semaphore", 2, 2)
        expect("LeaderSelector" in json.dumps(scene.contended("/rw", "lock", 2, 2)), "the card has no doubt")
        for path, kind in (("/party", "group"), ("/shallow", "group"), ("/barrier", "double-barrier")):
            scene.card(path, kind=kind)
            expect_equal(json.loads(scene.tool("inspect", path, "--json"))["kind"], kind, path)
        locking = client.LockingQueue("/locking")
        for priority in (9, 1, 5):
            locking.put(b"item", priority)
            client.Queue("/plain").put(b"item", priority)
        locking.get()
        for path in ("/locking", "/plain"):
            expect_equal([(row["priority"], row["holds"]) for row in scene.card(path)["rows"]],
                         [(1, path == "/locking"), (5, False), (9, False)], path)
        expect("3 items, 1 taken" in scene.tool("inspect", "/locking"), "inspect misses the item that is taken")
        scene.gauges(semaphores=1, semaphore_holders=2, semaphore_waiters=2, locks=1, queues=2, queue_holders=1)

        # A hold begins with the release before it, whoever has come and gone behind.
        first, second = (one.Lock("/turns") for one in scene.clients[:2])
        first.acquire()
        scene.waiting(second.acquire)
        arrived = scene.card("/turns", waiters=1)["rows"][1]["created"]
        before = wait_until(lambda: (now := client.set("/plain", b"").mtime) > arrived and now, "the clock moves")
        first.release()
        after = client.set("/plain", b"").mtime
        wait_until(lambda: client.set("/plain", b"").mtime > after, "the clock moves")
        expect(not first.acquire(blocking=False), "the lock is free")
        expect(before <= scene.card("/turns", waiters=0)["rows"][0]["heldSince"] <= after, "held since another time")
        # After a hand-over the leader's node is the youngest.
        for number in (2, 3, 1):
            client.create(f"/handed/latch-{number:010}", ephemeral=True, makepath=True)
        wait_until(lambda: client.set("/plain", b"").mtime > client.exists("/handed/latch-0000000002").ctime, "the clock moves")
        release = client.transaction()
        release.delete("/handed/latch-0000000001")
        release.set_data("/plain", b"")
        released = release.commit()[1].mtime
        expect_equal(scene.card("/handed")["rows"][0]["heldSince"], released, "the beginning of the next term")


def populate(scene):
    """Returns what the view of each kind shows."""
    def at(kind):
        return f"/{kind}/{NAME}"
    me, client = ("--identity", NAME), scene.kazoo()
    for words in (("elect", at("election")), ("semaphore", at("semaphore"), "--limit", "1"),
                  ("schedule", "@yearly", at("schedule")), ("barrier", "together", at("double-barrier"), "--count", "2"),
                  ("agree", "participate", at("agreement"), "stock")):
        for _ in range(2):
            scene.running(*words, *me, *FOREVER)
    scene.running("lock", at("lock"), "--revocable", *me, *FOREVER)
    scene.running("barrier", "meet", at("barrier"), "--count", "3", *me)
    scene.running("services", "register", NAME, "10.0.0.7:8080", "--path", "/service", "--id", NAME)
    scene.running("members", "join", at("group"), NAME, "--payload", "zone b")
    scene.running("commands", "follow", at("commands"), NAME)
    scene.tool("once", at("once"), *me, "--", "true")
    scene.tool("barrier", "count-down", at("latch"), "--count", "3")
    scene.tool("barrier", "close", "/gate")
    scene.tool("counter", "add", at("counter"), "4711")
    last = int(scene.tool("id", at("ids"), "3").split()[-1])
    scene.tool("commands", "publish", at("commands"), "reload")
    scene.tool("progress", "report", at("progress"), NAME, "--total", "50", given=f"50 {NAME}\n")
    for rate in (100, 250):
        scene.tool("config", "set", at("configuration"), json.dumps({"rate": rate, "by": NAME}, indent=1), "--history", "5")
    scene.tool("queue", "put", at("queue"), "--priority", "5", "--lines", given=f"{NAME}\nsecond\nthird\n")
    consumer = scene.running("queue", "consume", at("queue"), "--form", "priority", "--deliveries", "1", "--", "false")
    scene.card(at("queue"), count=0)
    harness.end_process(consumer)
    scene.card(at("agreement"))
    scene.running("agree", "propose", at("agreement"), NAME, "v2", "--to", "stock", "--timeout", "10m")
    wait_until(lambda: "@yearly" in json.dumps(scene.card(at("schedule"), count=2)), "the schedule has a state")
    scene.tool("schedule", "run", at("schedule"))
    # The tool has no command for these. `RecipeCardTests` makes them with the library.
    client.create(f"{at('worker-ids')}/slots/7_{uuid.uuid4()}", NAME.encode(), ephemeral=True, makepath=True)
    client.create(at("partitioner") + "/assignment", json.dumps({"owners": {"p0": NAME, "p1": "b"}}).encode(), makepath=True)
    client.Lock(at("partitioner") + "/shares/p0", NAME).acquire()
    client.create(f"{at('configuration-set')}/0000000003/{NAME}", b"on", makepath=True)
    client.set(at("configuration-set"), b"0000000003")
    other = scene.kazoo()
    client.Lock("/accounts/a", NAME).acquire()
    other.Lock("/accounts/b", "billing").acquire()
    scene.waiting(client.Lock("/accounts/b", NAME).acquire)
    scene.waiting(other.Lock("/accounts/a", "billing").acquire)
    return {
        "lock": [f"holds\t{NAME}"], "election": [f"leads\t{NAME}", "1 standing by"], "semaphore": ["1 holding, 1 waiting"],
        "schedule": [f"on duty\t{NAME}", "stands by", "It has run for"], "once": ["The work is done"],
        "agreement": [f"stock\t{NAME}", f"asking\t{NAME}"], "double-barrier": ["2 members inside"], "barrier": ["1 of 3"],
        "latch": ["Closed", "1 of 3"], "service": [f"{NAME}\t10.0.0.7\t8080"], "group": [f"{NAME}\tzone b"],
        "commands": [f"online\t{NAME}", "reload"], "counter": ["4711"], "ids": [f"Next id\n{last + 1}"],
        "progress": [f"finished\t{NAME}\t50 of 50"], "configuration": ["Version 1 is in force"], "queue": ["3 dead letters"],
        "worker-ids": [f"id 7\t{NAME}"], "partitioner": [f"p0\t{NAME}\t{NAME}", "p1\tb\tnobody"],
        "configuration-set": [f"{NAME}\ton"],
    }


def judge(browser, name, looks=((390, "dark"), (1200, "light"))):
    """Nothing has become markup, and nothing is wider than its place."""
    expect(browser.value("!window.hit && !document.images.length"), f"{name}: markup")
    for width, scheme in looks:
        browser.look(width, scheme)
        if folder := os.environ.get("INTEROP_PICTURES"):
            os.makedirs(folder, exist_ok=True)
            browser.save_picture(os.path.join(folder, f"recipe-{name}-{width}-{scheme}.png"))
        expect(browser.value("[...document.querySelectorAll('html, section')].every(one => one.scrollWidth <= one.clientWidth)"),
               f"{name} does not fit into {width} pixels")


def visit(browser, kind):
    browser.click("Recipes")
    browser.click(f"/{kind}/")
    browser.sees("Show its nodes")


def act(scene, browser):
    visit(browser, "lock")
    browser.click("Revoke")
    judge(browser, "revoke")
    browser.click("Ask to release")
    browser.sees("A free lock leaves no node")

    visit(browser, "queue")
    for title, priority, text in (("Retry this", "9", "2 dead letters"), ("Retry all", "1", "3 items")):
        browser.click(title)
        browser.fill(form="priority", priority=priority)
        judge(browser, "retry")
        browser.click("Put back")
        browser.sees(text)
    expect_equal(scene.tool("queue", "take", f"/queue/{NAME}", "--form", "priority", "--count", "3").splitlines(),
                 ["second", "third", NAME], "what a consumer gets")

    path = f"/configuration/{NAME}"
    visit(browser, "configuration")
    browser.click("Compare")
    browser.sees('-  "rate": 100,\n+  "rate": 250,\n   "by"')
    judge(browser, "compare")
    browser.click("Close")
    browser.click("Edit")
    browser.sees("Subscribers get it")
    browser.fill(data="{broken")
    for text in ("This is not JSON", "Version 2 is in force"):
        browser.click("Publish")
        browser.sees(text)
    browser.click("Roll back")
    browser.click("Publish as version 3")
    browser.sees("Version 3 is in force")
    expect_equal(json.loads(scene.tool("config", "get", path))["rate"], 250, "the value after the rollback")
    scene.tool("config", "rollback", path, "2")
    expect_equal(scene.tool("config", "get", path).strip(), "{broken", "the edit in the history")


def check_browser():
    browser = Browser()
    with staged() as scene:
        views = populate(scene)
        expect_equal(sorted(views), sorted(scene.ask("recipes", path="/")[1]["kinds"]), "the kinds that are visited")
        browser.open(f"http://127.0.0.1:{scene.server.admin}/console#recipes")
        browser.sees("Deadlock", f"billing\t/accounts/a\t{NAME}", *(f"/{kind}/" for kind in views))
        expect(not any(title in browser.text for title in ("Revoke", "Retry", "Roll back")), "a stranger is offered actions")
        browser.click("Sign in")
        browser.fill(user="sre", password="x")
        browser.click("Continue")
        browser.sees("Revoke")
        judge(browser, "all", ((390, "light"), (1200, "dark"), (1200, "light")))
        for kind, texts in views.items():
            visit(browser, kind)
            browser.sees(*texts)
            judge(browser, kind)
        scene.tool("schedule", "pause", f"/schedule/{NAME}")
        for part, text in (("CHEDUL", "Paused since"), ("/gate", "a closed gate"), ("nothing", "matches")):
            browser.fill(under=part)
            browser.click("Go")
            browser.sees(text)
            expect("/accounts" not in browser.text, f"{part} finds too much")
        act(scene, browser)
    expect_equal(browser.heard("Runtime.exceptionThrown"), [], "errors of the script")


def check_million():
    """Each item is due before all older ones, which is the most work for the server. Only the last is due now."""
    total, tomorrow = int(os.environ.get("INTEROP_ITEMS", "1000000")), int(time.time() * 1000) + 86_400_000
    with staged() as scene:
        client = scene.kazoo()
        client.create("/q")
        for start in range(0, total, 1000):
            batch = client.transaction()
            for number in range(start, start + 1000):
                batch.create(f"/q/queue-|{tomorrow - number:08X}|", sequence=True)
            batch.commit()
        last = client.create("/q/queue-|00000001|", sequence=True)
        delays, over = [], threading.Event()

        def read():
            while not over.wait(0.001):
                begun = time.monotonic()
                client.exists("/q")
                delays.append((time.monotonic() - begun) * 1000)
        reader = threading.Thread(target=read)
        reader.start()
        try:
            expect_equal(scene.card("/q", count=total + 1, waiters=1)["rows"][0]["path"], last, "the first item")
            scene.gauges(queue_waiters=1)
        finally:
            over.set()
            reader.join()
        delays.sort()
        high = delays[len(delays) * 99 // 100]
        text = f"{len(delays)} reads meanwhile: 99 % within {high:.1f} ms, all within {delays[-1]:.1f} ms"
        expect_timely(high < 10, text)
        return text


CHECKS = [
    ("recipes-curator", "console, gauges and inspect are right about Curator's recipes", check_curator),
    ("recipes-kazoo", "the same for kazoo's; a hold is timed from its grant", check_kazoo),
    ("recipes-browser", "a browser clicks through every recipe's view and action", check_browser),
]
LONG_CHECKS = [
    ("recipes-million", "a queue of a million items is ordered and counted while reads go on", check_million, Trait.ALONE),
]
