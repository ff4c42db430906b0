"""The console's search: right while the tree changes, and quick among a million children."""

import contextlib
import itertools
import json
import os
import time
import urllib.parse
import uuid
from concurrent.futures import ThreadPoolExecutor

from .admin import CONSOLE, fetch, with_admin
from .harness import Conclave, expect, expect_equal, expect_timely
from .jute import (
    CREATE,
    DELETE,
    MULTI,
    SET_DATA,
    create_,
    multi_,
    open_session,
    path_version_,
    set_data_,
)
from .traits import Trait

BATCH = 2_000


def ask(server, **arguments):
    return fetch(server.admin, "/console/node?" + urllib.parse.urlencode(arguments), CONSOLE)


def search(server, **arguments):
    status, body = ask(server, **arguments)
    expect_equal(status, 200, f"{arguments}: {body[:200]}")
    return json.loads(body)


def all_names(server, **arguments):
    names = []
    while True:
        page = search(server, **arguments)
        names += [row["name"] for row in page["rows"]]
        if page["after"] is None:
            return names
        arguments["after"] = page["after"]


def create_all(client, paths):
    for start in range(0, len(paths), BATCH):
        client.call(MULTI, multi_([(CREATE, create_(path)) for path in paths[start:start + BATCH]]))


def check_changing():
    with with_admin(Conclave()) as server, ThreadPoolExecutor() as pool:
        client = open_session(server.port, timeout=40_000)
        create_all(client, ["/other", "/closed"])
        # The server lists the slots of few children, and passes the whole tree for many.
        for top, count in (("/few", 4_000), ("/many", 6_000)):
            names = [f"{n * 7919 % count:04}-{'x' if n % 10 < 2 else 'y'}-{'goes' if n % 2 else 'stays'}" for n in range(count)]
            create_all(client, [top] + [f"{top}/{name}" for name in names])
            # Nodes of one transaction are equally old, and go by their names.
            by_age = sorted((index // BATCH, name) for index, name in enumerate(names, 1))
            lasting = [name for _, name in by_age if name.endswith("x-stays")]
            passing = itertools.cycle(name for name in names if name.endswith("x-goes"))
            for order, wanted in (("name", sorted(lasting)), ("-name", sorted(lasting)[::-1]), ("-created", lasting[::-1])):
                listing = pool.submit(all_names, server, path=top, sort=order, find="-X-")
                while not listing.done():
                    # A node of another parent takes the slot that becomes free.
                    path = f"{top}/{next(passing)}"
                    client.call(MULTI, multi_([(DELETE, path_version_(path)), (CREATE, create_("/other/-x-", flags=2)),
                                               (CREATE, create_(path))]))
                expect_equal([name for name in listing.result() if not name.endswith("goes")], wanted, f"{top} by {order}")
        client.authenticate(credential=b"anna:secret")
        for name, size in (("b", 1), ("c", 2), ("a", 3)):
            client.ask(CREATE, create_("/closed/" + name, bytes(size), [(31, "auth", "")]))
        create_all(client, ["/closed/a/hidden"])
        for order in ("size", "created", "changed", "children"):
            expect_equal(all_names(server, path="/closed", sort=order), list("abc"), f"closed nodes by {order}")
        expect_equal(search(server, sort="name", scope="subtree", find="hidden")["matches"], 0, "matches below a closed node")
        expect_equal([ask(server, sort="odd")[0], ask(server, sort="name", after="odd")[0]], [400, 400], "bad arguments")


def slowest_write(client, futures):
    """In milliseconds, until all are done."""
    longest = 0
    while not all(future.done() for future in futures):
        begin = time.monotonic()
        client.ask(SET_DATA, set_data_("/written", b""))
        longest = max(longest, time.monotonic() - begin)
        time.sleep(0.001)
    return round(longest * 1000, 1)


def check_million():
    """Each figure is the median of five rounds: a stall of the server comes in every round, one of the machine does not."""
    count = int(os.environ.get("INTEROP_NODES", "1000000"))
    names = [f"job-{uuid.uuid5(uuid.NAMESPACE_OID, str(number))}" for number in range(count)]
    # Without syncs, the whole time of a write bounds the delay that a search adds.
    server = with_admin(Conclave(settings={"snapCount": 10 ** 9, "forceSync": "no"}))
    with server, ThreadPoolExecutor(24) as pool, contextlib.closing(open_session(server.port, timeout=40_000)) as client:
        create_all(client, ["/written", "/jobs"] + ["/jobs/" + name for name in names])
        cases = {
            "one name": ({"path": "/jobs", "sort": "name", "find": names[-7][-12:]}, [names[-7]]),
            "all by name": ({"path": "/jobs", "sort": "name"}, sorted(names)[:100]),
            "all by size": ({"path": "/jobs", "sort": "-size", "find": "JOB"}, sorted(names)[:-101:-1]),
            "whole tree": ({"scope": "subtree", "sort": "name", "find": "abc"}, sorted(n for n in names if "abc" in n)[:100]),
        }
        answers, writes = {}, {"no search": slowest_write(client, [pool.submit(time.sleep, 0.3)])}
        for title, (arguments, wanted) in cases.items():
            rounds = []
            for _ in range(5):
                begin, page = time.monotonic(), pool.submit(search, server, **arguments)
                rounds.append((slowest_write(client, [page]), round((time.monotonic() - begin) * 1000)))
                expect_equal([row["name"] for row in page.result()["rows"]], wanted, title)
            writes[title], answers[title] = (sorted(column)[2] for column in zip(*rounds))
        crowd = [pool.submit(ask, server, path="/jobs", sort="name", find="none") for _ in range(20)]
        writes["20 at once"] = sorted(slowest_write(client, [pool.submit(time.sleep, 0.2)]) for _ in range(5))[2]
        statuses = [one.result()[0] for one in crowd]
        expect(set(statuses) == {200, 429} and statuses.count(200) >= 16, f"20 searches at once: {statuses}")
        figures = f"{count} children; answer, ms: {answers}; slowest write, ms: {writes}"
        del writes["no search"]
        expect_timely(max(answers.values()) <= 1000 and max(writes.values()) <= 10, figures)
        return figures


CHECKS = [
    ("search-changing", "the console lists each child once while others come and go, and obeys ACLs", check_changing),
]
LONG_CHECKS = [
    ("search-million", "a search among a million children takes a second and delays no write by 10 ms", check_million,
     Trait.ALONE),
]
