"""On a fully loaded machine whose servers are well, none of Conclave's clients leaves its server."""

import contextlib
import os
import re
import subprocess
import time

from .. import harness
from ..harness import Failure
from .bench import Bench
from .load import Load
from .machine import busy, busy_percent, processor_times
from .servers import IDS, Servers, until
from .session import Session, creating

#: The tool's sessions have 10 s, those of the load more.
CONNECTION = re.compile(r":(\d+)\[\d+\]\(.*sid=(0x[0-9a-f]+),.*to=10000,")
#: The arguments of each kind of client, and what it is given to read every second.
KINDS = [
    # One holds the lock and the others wait. The job ends with its standard input.
    (["lock", "/lock", "--", "cat"], b""),
    (["members", "watch", "/group"], b""),
    (["config", "watch", "/small"], b""),
    (["shell"], b"get /small\nls /\n" * 10),
    (["shell"], b"set /small value\n" * 20),
]
#: For each session: the servers that it was seen at, each with the port of the client.
Places = dict[str, set[tuple[int, str]]]


def run(bench: Bench, seconds: float, count: int, busy_count: int) -> None:
    with Servers(bench, "clients") as servers:
        servers.launch(*IDS)
        leader = servers.leader(*IDS)
        if not leader:
            raise Failure(f"three servers without a relay do not serve\n{servers.story(time.time())}")
        Session(servers, leader).must([creating(["/large", "/small", "/group"])])
        clients = [started(servers, number) for number in range(count)]
        if not until(lambda: len(places(servers)) == count, 30, 0.2):
            raise Failure(f"only {len(places(servers))} of {count} clients have connected")
        begin, epoch, ticks = time.time(), servers.epoch(), processor_times()
        seen, moves = places(servers), list[float]()
        load = Load(servers)
        load.add_large_writers(10)
        for id_ in IDS:
            load.add_small_writer(id_, 20, 0.2)
        with busy(busy_count):
            while time.time() < begin + seconds:
                feed(clients)
                time.sleep(1)
                # A client that has left and come back between two looks has another port.
                for session, found in places(servers).items():
                    moves += [time.time()] * len(found - seen.setdefault(session, set()))
                    seen[session] |= found
            percent = busy_percent(ticks)
            load.finish()
        gone, elections = count - len(places(servers)), servers.epoch() - epoch
        text = (f"clients: {len(moves)} moves of {count} clients, {gone} gone, {elections} elections in {seconds:.0f} s; "
                f"processors {percent:.0f}% busy; {load.summary()}")
        moved = [f"    session {session} was at the servers {sorted(id_ for id_, _ in found)}"
                 for session, found in seen.items() if len(found) > 1]
        story = servers.story(begin, min([servers.first_trouble(begin), *moves]))
        bench.goals.report(not moves and gone == 0 and elections == 0, text, "\n".join([*moved, story]))


def started(servers: Servers, number: int) -> subprocess.Popen[bytes]:
    hosts = ",".join(f"127.0.0.1:{servers.port(id_)}" for id_ in IDS)
    (command, *arguments), _ = KINDS[number % len(KINDS)]
    # Credentials and certificates of the environment are meant for other servers.
    environment = {name: value for name, value in os.environ.items() if not name.startswith("CONCLAVE_")}
    with servers.bench.creating(), open(os.path.join(servers.bench.logs, f"client-{number}-{command}.log"), "w") as log:
        client: subprocess.Popen[bytes] = harness.spawn(
            [harness.conclave_tool(), command, "--server", hosts, *arguments], env=environment,
            stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=log, bufsize=0)
    assert client.stdin
    os.set_blocking(client.stdin.fileno(), False)
    servers.resources.callback(harness.end_process, client)
    return client


def feed(clients: list[subprocess.Popen[bytes]]) -> None:
    for number, client in enumerate(clients):
        assert client.stdin
        # A client that has ended is counted as gone. One that is behind misses this second's lines.
        with contextlib.suppress(BrokenPipeError):
            client.stdin.write(KINDS[number % len(KINDS)][1])


def places(servers: Servers) -> Places:
    found: Places = {}
    for id_ in IDS:
        for port, session in CONNECTION.findall(harness.word(servers.port(id_), "cons") or ""):
            found.setdefault(session, set()).add((id_, port))
    return found
