"""The console in a browser: every view by mouse, users' text, writes, and pages of other sites."""

import http.server

from .admin import command, watched, with_admin
from .browser import Browser
from .harness import *
from .jute import *
from .keys import run

#: Good for the name of a node too.
MARKUP = "<img src=x onerror=\"hit=1\">'&amp;?#%+\u202e"
SHOWN = MARKUP.replace("\u202e", "\\u{202e}")
CONTROLS, CONTROLS_SHOWN = "</script>\x1b[2J\x07", "</script>\\u{1b}[2J\\u{7}"


def populate(server):
    """Recipes as the tool makes them, and odd nodes. Returns the session that has made those."""
    client = open_session(server.port, timeout=40_000)
    environment = {**os.environ, "CONCLAVE_SERVER": server.hosts}

    def tool(*words, given=""):
        run(conclave_tool(), *words, given=given, env=environment)

    def running(*words):
        before = server.metrics()["zk_ephemerals_count"]
        process = spawn([conclave_tool(), *words], env=environment, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                        stderr=subprocess.DEVNULL, bufsize=0)
        wait_until(lambda: server.metrics()["zk_ephemerals_count"] != before, f"{words} has its node")
        return process

    for words, names in ((["lock", "/locks/orders"], ["billing-1", "billing-2", MARKUP + CONTROLS]),
                         (["elect", "/masters/search"], ["search-a", "search-b"]),
                         (["semaphore", "/imports", "--limit", "2"], ["import-1", "import-2", "import-3"])):
        for name in names:
            running(*words, "--identity", name, "--", "sleep", "600")
    for rate in (100, 250, 400):
        tool("config", "set", "/config/limits", f'{{"rate": {rate}}}', "--history", "5")
    tool("queue", "put", "/queues/mail", "--lines", given="".join(f"letter {number}\n" for number in range(130)))
    tool("progress", "report", "/progress/import", "host-1", "--total", "50", given="50 all rows\n")
    running("progress", "report", "/progress/import", "host-2", "--total", "90").stdin.write(f"40 {MARKUP}\n".encode())
    running("queue", "consume", "/queues/mail", "--identity", "mailer-1", "--", "sleep", "600")
    client.authenticate(credential="anna:sésame".encode())
    for path, data, acl in (("/odd", (MARKUP + CONTROLS + "\0").encode(), OPEN + [(1, "digest", MARKUP + ":hash")]),
                            ("/odd/" + MARKUP, b"inside", OPEN), ("/odd/binary", b"\xff\xfe\x00", OPEN),
                            ("/odd/" + "long" * 60, b"w" * 70_000, OPEN), ("/odd/closed", b"treasure", [(31, "auth", "")])):
        expect_equal(client.ask(CREATE, create_(path, data, acl))[0], 0, path)
    client.authenticate(credential=(MARKUP + CONTROLS + ":x").encode())
    return client


def judge(browser, name):
    """Nothing has become markup, and nothing is wider than its place."""
    expect(browser.value("!window.hit && !document.images.length && document.scripts.length == 1"), f"{name}: markup")
    for width, scheme in ((390, "dark"), (360, "light"), (1200, "dark"), (1200, "light")):
        browser.look(width, scheme)
        if folder := os.environ.get("INTEROP_PICTURES"):
            os.makedirs(folder, exist_ok=True)
            browser.save_picture(os.path.join(folder, f"{name}-{width}-{scheme}.png"))
        expect(browser.value("[...document.querySelectorAll('html, section, dialog')].every(one => one.scrollWidth <= one.clientWidth)"),
               f"{name} does not fit into {width} pixels")


def sign_in(browser, user, password):
    browser.click("Sign in")
    browser.fill(user=user, password=password)
    browser.click("Continue")
    browser.sees("digest:" + user)


def visit_recipes(browser):
    browser.click("Recipes")
    browser.sees("holds\tbilling-1", "waits\tbilling-2", SHOWN + CONTROLS_SHOWN, "leads\tsearch-a", "holds\timport-2",
                 "waits\timport-3", '2\t{"rate": 400}', "130 items, 1 running", "\tmailer-1", "40 of 90", "finished\thost-1")
    judge(browser, "recipes")
    browser.fill(under="/queues")
    browser.click("Go")
    wait_until(lambda: "billing" not in browser.text, "only the queue is shown")
    for title, text in (("124 more", "letter 99"), ("30 more", "Children, 130"), ("Next page", "letter 129")):
        browser.click(title)
        browser.sees(text)


def visit_tree(browser, client):
    browser.click("Tree")
    browser.click("odd")
    browser.sees(SHOWN + CONTROLS_SHOWN + "\\u{0}", f"digest:{SHOWN}:hash", "ff fe 00", "closed to you")
    expect("treasure" not in browser.text and "New child" not in browser.text, "a stranger sees too much")
    judge(browser, "tree")
    browser.click("<img")
    browser.sees("Data, 6 B")
    browser.click("odd")
    browser.click("closed")
    browser.sees("does not let you read")
    sign_in(browser, "anna", "sésame")
    browser.click("Edit data")
    client.ask(SET_DATA, set_data_("/odd/closed", b"earlier"))
    browser.click("Save")
    browser.sees("changed the node meanwhile")
    judge(browser, "edit")
    browser.click("Cancel")
    browser.sees("earlier")
    browser.click("Edit data")
    browser.fill(data="gold")
    browser.click("Save")
    browser.sees("Data, 4 B")
    expect_equal(client.ask(GET_DATA, path_watch_("/odd/closed"))[1][0], b"gold", "what was saved")
    browser.click("New child")
    browser.fill(child="coin")
    for title in ("Create", "coin", "Delete", "Delete node"):
        browser.click(title)
    browser.sees("gold")
    expect("coin" not in browser.text, "the node is not deleted")
    browser.click("Sign out")
    browser.sees("does not let you read")


def check_views():
    browser = Browser()
    with watched("ccc") as ensemble:
        first = ensemble.start()
        ensemble.kill(first)
        others = [id_ for id_ in ensemble.ids if id_ != first]
        leader = ensemble.wait_leader(*others)
        ensemble.wait_serving(*others)
        follower = ensemble[sum(others) - leader]
        client = populate(follower)
        browser.open(f"http://127.0.0.1:{follower.admin}/console")
        browser.sees(f"Server {leader} leads", "leader\t0x", "unreachable", "stopped following the leader", "Writes")
        judge(browser, "ensemble")
        visit_recipes(browser)
        visit_tree(browser, client)
        browser.click("Sessions")
        browser.sees("holds /locks/orders", "waits /locks/orders")
        expect("anna" not in browser.text, "a stranger sees identities")
        sign_in(browser, *SUPER_PASSWORD.split(":"))
        browser.sees("digest:" + SHOWN + CONTROLS_SHOWN)
        judge(browser, "sessions")
        browser.click(f"0x{client.session:x}")
        browser.sees("Session 0x", "digest:anna")

        ensemble.start(first)
        ensemble.pause(first)
        for _ in range(7):
            client.ask(SET_DATA, set_data_("/odd", b""))
        browser.open(f"http://127.0.0.1:{ensemble[leader].admin}/console")
        browser.sees(f"follower\t0x{follower.zxid() - 7:x}\t7")
        judge(browser, "lag")
        ensemble.kill(*(id_ for id_ in ensemble.ids if id_ != leader))
        browser.sees("This server has no leader")
        ensemble.kill(leader)
        browser.sees("The server does not answer")
    expect_equal(browser.heard("Runtime.exceptionThrown"), [], "errors of the script")
    expect_equal([one for one in browser.heard("Log.entryAdded") if one["entry"]["source"] == "security"], [], "violations")
    asked = {one["request"]["url"] for one in browser.heard("Network.requestWillBeSent")}
    expect_equal([url for url in asked if not re.match(r"http://127\.0\.0\.1:\d+/console|data:", url)], [], "outside files")


class EmptyPage(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n\r\nanother site")


def check_foreign():
    browser = Browser()
    with with_admin(Conclave()) as server, http.server.ThreadingHTTPServer(("127.0.0.1", 0), EmptyPage) as site:
        threading.Thread(target=site.serve_forever, daemon=True).start()
        own, received = f"http://127.0.0.1:{server.admin}", command(server, "mntr")["packets_received"]
        browser.open(f"http://foreign.test:{server.admin}/console")
        browser.sees("conclave.httpHosts")
        browser.open(f"http://127.0.0.1:{site.server_port}/")
        browser.sees("another site")
        for request in (f"'{own}/console/node', {{headers: {{'X-Conclave': 'console'}}}}",
                        f"'{own}/commands/srst', {{mode: 'no-cors'}}"):
            expect_equal(browser.value(f"fetch({request}).then(() => 'answered', () => 'refused')"), "refused", request)
        expect(command(server, "mntr")["packets_received"] == received > 0, "the statistics were reset")
        browser.value(f"document.body.innerHTML = '<a href={own}/console>a link</a>'")
        browser.click("a link")
        browser.sees("This server stands alone")
        site.shutdown()


CHECKS = []
LONG_CHECKS = [
    ("console-views", "a browser clicks through every view; users' text stays text", check_views),
    ("console-foreign", "pages of other sites can link to the console, and no more", check_foreign),
]
