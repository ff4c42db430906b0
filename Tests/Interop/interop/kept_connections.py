"""Idle clients of the followers keep their connections while the leader is replaced.

A connection counts as kept if the client's process still has the same socket once both servers serve again, and a watch
of each kazoo client has fired for a later write.
"""

import contextlib
import os
import signal
import subprocess
import threading

from .ensemble import PATIENCE, Ensemble
from .harness import (
    compiled,
    conclave_tool,
    end_process,
    expect,
    expect_timely,
    free_port,
    spawn,
    wait_until,
)
from .kazoo_client import quiet
from .keys import Keys, run
from .locks import Speaker
from .traits import Trait

CLIENTS, GOAL = 20, 0.95
ENDINGS = {"is killed": signal.SIGKILL, "hangs": signal.SIGSTOP, "restarts": signal.SIGTERM}


def sockets(pids, ports):
    """The inodes of these processes' established connections to these ports."""
    links = set()
    for pid in pids:
        for name in os.listdir(f"/proc/{pid}/fd"):
            # A connection may end meanwhile.
            with contextlib.suppress(FileNotFoundError):
                links.add(os.readlink(f"/proc/{pid}/fd/{name}"))
    found = set()
    for path in filter(os.path.exists, ("/proc/net/tcp", "/proc/net/tcp6")):
        with open(path) as table:
            rows = [line.split() for line in table.readlines()[1:]]
        found |= {row[9] for row in rows if row[3] == "01" and int(row[2].split(":")[1], 16) in ports}
    return {inode for inode in found if f"socket:[{inode}]" in links}


def start_holders(stack, servers, keys):
    """Starts Conclave's clients, which each hold a lock, and returns their process ids."""
    processes = []
    for number in range(CLIENTS):
        processes.append(spawn([conclave_tool(), "lock", f"/holders/{number}", "--server", servers, "--timeout", "60s",
                                "--session-timeout", "30s", *(keys.options if keys else []), "--", "sh", "-c",
                                "echo held; exec cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        stack.callback(end_process, processes[-1])
    for process in processes:
        expect(process.stdout.readline() == "held\n", "a client of Conclave did not get its lock")
    return [process.pid for process in processes]


def start_latches(stack, servers, keys):
    properties = {}
    if keys:
        properties = {"client.secure": "true", "clientCnxnSocket": "org.apache.zookeeper.ClientCnxnSocketNetty",
                      "ssl.keyStore.location": keys.client, "ssl.trustStore.location": keys.trust}
    latches = Speaker(["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
                       *(f"-Dzookeeper.{key}={value}" for key, value in properties.items()),
                       "-cp", compiled("Latches"), "Latches", servers, str(CLIENTS)])
    stack.callback(latches.end)
    latches.expect_line("ready", PATIENCE)
    return latches


def start_watchers(stack, servers, keys):
    """Starts kazoo's clients, and returns an event for each that is set when its watch fires."""
    from kazoo.client import KazooClient
    quiet()
    options = {"use_ssl": True, "ca": keys.trust, "certfile": keys.client, "keyfile": keys.client} if keys else {}
    events = [threading.Event() for _ in range(CLIENTS)]
    for event in events:
        client = KazooClient(servers, timeout=30, **options)
        client.start(PATIENCE)
        stack.callback(client.stop)
        client.exists("/flag", watch=lambda _, event=event: event.set())
    return events


def measure(kinds, ending, keys):
    """Returns how many connections each library has kept, and how many latches have kept their leadership."""
    with Ensemble(kinds) as ensemble, contextlib.ExitStack() as stack:
        ports = {id_: free_port() if keys else ensemble[id_].port for id_ in ensemble.ids}
        for id_, port in ports.items() if keys else ():
            ensemble[id_].settings.update(keys.secure_port(port))
        leader = ensemble.start()
        followers = [id_ for id_ in ensemble.ids if id_ != leader]
        wanted = {ports[id_] for id_ in followers}
        servers = ",".join(f"localhost:{port}" if keys else f"127.0.0.1:{port}" for port in sorted(wanted))
        latches, events = start_latches(stack, servers, keys), start_watchers(stack, servers, keys)
        pids = {"Conclave": start_holders(stack, servers, keys), "kazoo": [os.getpid()], "Curator": [latches.process.pid]}

        def connections():
            return {name: sockets(group, wanted) for name, group in pids.items()}

        def settled():
            found = connections()
            return all(len(one) == CLIENTS for one in found.values()) and found

        before = wait_until(settled, "every client has one connection", PATIENCE)
        if ending == signal.SIGSTOP:
            ensemble.pause(leader)
        else:
            end_process(ensemble[leader].process, ending)
            ensemble[leader].process = None
        if ending == signal.SIGTERM:
            ensemble.launch(leader)
        wait_until(lambda: ensemble.leader([id_ for id_ in ensemble.ids if id_ != leader or ending == signal.SIGTERM]),
                   "another leader serves", PATIENCE)
        ensemble.wait_serving(*followers)
        run(conclave_tool(), "shell", "--server", f"127.0.0.1:{ensemble[followers[0]].port}", "create", "/flag")
        wait_until(lambda: all(event.is_set() for event in events), "every watch has fired", PATIENCE)
        wait_until(settled, "every client has one connection again", PATIENCE)
        kept = {name: len(found & before[name]) for name, found in connections().items()}
        return {**kept, "LeaderLatch": CLIENTS - len({line for line in latches.lines if line.startswith("lost")})}


def table(kinds, cases):
    """Returns the lowest count of the cases, and a line for each."""
    lowest, lines, keys = CLIENTS, [], Keys()
    for ending, uses_tls in cases:
        kept = measure(kinds, ENDINGS[ending], keys if uses_tls else None)
        lowest = min(lowest, *kept.values())
        lines.append(f"{'Apache' if 'a' in kinds else 'Conclave'}, {'TLS' if uses_tls else 'plaintext'}, the leader {ending}: "
                     + ", ".join(f"{name} {count}" for name, count in kept.items()) + f" of {CLIENTS}")
    return lowest, "\n".join(lines)


def judged(cases):
    lowest, text = table("ccc", cases)
    expect_timely(lowest >= GOAL * CLIENTS, text)
    return text


def check_all():
    cases = [(ending, uses_tls) for uses_tls in (False, True) for ending in ENDINGS]
    return judged(cases) + "\n" + table("aaa", cases)[1]


CHECKS = [
    ("kept-connections", "idle clients of three libraries keep their connections when the leader hangs",
     lambda: judged([("hangs", False)]), Trait.ALONE),
    ("kept-table", "the same for every end of the leader, with and without TLS, beside Apache's servers", check_all,
     Trait.SLOW | Trait.ALONE),
]
