"""`conclave backup`, `restore` and `mirror` as processes, with servers of both kinds."""

import glob
import json

from . import harness
from .ensemble import Ensemble, Load
from .harness import *
from .jute import *
from .locks import Speaker
from .proxy import Proxy


def tool(*words, status=0):
    result = subprocess.run([conclave_tool(), *words], capture_output=True, text=True, timeout=120)
    expect(status in (None, result.returncode), f"{' '.join(words)}: status {result.returncode}: {result.stderr}")
    return result.stdout if status is not None else result.returncode


def draw(server):
    """A lock's token and an id."""
    return (int(tool("lock", "/lock", "-s", server.hosts, "--", "sh", "-c", "echo $CONCLAVE_FENCING_TOKEN")),
            int(tool("id", "/ids", "-s", server.hosts)))


def expect_above(server, given):
    drawn = draw(server)
    expect(all(new > old for new, old in zip(drawn, given)), f"token and id {drawn} after {given}")
    return drawn


def digests(server):
    """What the server's own logs say: zxid -> digest."""
    lines = [json.loads(line) for path in glob.glob(server.data + "/version-2/log.*")
             for line in tool("log", "--json", path).splitlines()]
    return {line["zxid"]: line["digest"] for line in lines if "digest" in line}


def moments(backup, logged, count, given):
    """Restores random moments, one after the other from the same backup, and draws from a server on each."""
    for zxid in random.Random(19).sample(sorted(logged), count):
        mark, server = resources(), Conclave()
        told = tool("restore", backup, server.data, "--to", zxid, "--ids", "none")
        expect_equal(re.search(r"digest then +(\S+)", told)[1], logged[zxid], f"the digest at {zxid}")
        with server:
            given = expect_above(server, given)
            expect_equal(server.metrics()["zk_digest_mismatches_count"], "0", f"digest mismatches: {server.log_tail()}")
        release_since(mark)
    return given


def contents(server, root):
    session = open_session(server.port)
    session.call(SYNC, string_("/"))
    found = {path[len(root):]: node[0] for path, node in dump_tree(session, root).items()}
    session.close_session()
    return found


def ensemble(kinds, count):
    backup, restored = temporary_folder(), temporary_folder()
    with Ensemble(kinds, settings={"snapCount": "200", "autopurge.purgeInterval": "0"}) as old:
        leader = old.start()
        member = old[min(set(old.ids) - {leader})]
        words = ["backup", member.write_configuration(), backup, "-s", member.hosts]
        draw(member)
        load = Load(old, writers=2, depth=1)
        for turn in range(2):
            follower = Speaker([conclave_tool(), *words, "--follow"])
            follower.expect_line("following; Ctrl-C ends it")
            if turn == 1:
                old.kill(leader)
            load.wait_more(max(200, count))
            follower.end()
        load.finish()
        tool(*words)
        wanted, given = contents(member, "/load"), draw(member)
    ranges = re.findall(r"restorable +(\S+) to (\S+)", tool("backup", "--verify", backup))
    logged = {zxid: digest for zxid, digest in digests(member).items()
              if any(int(first, 16) <= int(zxid, 16) <= int(last, 16) for first, last in ranges)}
    given = moments(backup, logged, count, given)

    tool("restore", backup, restored, "--servers", "3", "--ids", "none")
    with Ensemble(kinds) as new:
        for id_ in new.ids:
            new[id_].settings["dataDir"] = f"{restored}/{id_}"
        new.start(1, 2)
        expect_above(new[1], given)
        new.start(3)
        for id_ in new.ids:
            expect(contents(new[id_], "/load") == wanted, f"restored server {id_} has other nodes")
        expect(f":{new.quorum_port[1]}:".encode() in contents(new[3], "/zookeeper/config")[""], "the list of servers is old")
        expect("gap" in tool("backup", f"{restored}/1", backup, "-s", new[1].hosts), "the backup goes on behind a gap")
    return f"{count} of {len(logged)} moments"


def apache():
    backup, logs = temporary_folder(), temporary_folder()
    with Apache(settings={"snapCount": "100", "dataLogDir": logs, "snapshot.compression.method": "gz"}) as old:
        tool("id", "/ids", "200", "-s", old.hosts)
        session = open_session(old.port)
        for number in range(200):
            session.call(CREATE, create_(f"/n{number}"))
        session.close_session()
        # The backup begins with a snapshot that was written under load.
        for path in glob.glob(old.data + "/version-2/snapshot.0*"):
            os.remove(path)
        tool("backup", old.data, backup, status=1)
        tool("backup", old.write_configuration(), backup)
        tool("config", "set", "/value", "kept", "-s", old.hosts)
        expect("snapshots 0" in tool("backup", old.data, backup, "--log-dir", logs), "the second run is incremental")
        given = draw(old)
    new = Apache()
    tool("restore", backup, new.data)
    with new:
        expect_above(new, given)
        expect_equal(contents(new, "/value")[""], b"kept", "the value")
        expect_equal(new.metrics()["zk_digest_mismatches_count"], "0", "wrong digests")


def mirror(make_source, make_target):
    with make_source(settings={"tickTime": "200"}) as east, make_target(settings={"tickTime": "200"}) as west:
        links, session = [Proxy(east.port), Proxy(west.port)], open_session(east.port)
        session.call(CREATE, create_("/a"))
        session.close_session()
        words = [conclave_tool(), "mirror", "/m", "/a", "--from", f"127.0.0.1:{links[0].port}",
                 "-s", f"127.0.0.1:{links[1].port}", "--session-timeout", "1s", "--auth", "digest:mirror:p"]

        def change(name):
            tool("config", "set", f"/a/{name}", name, "-s", east.hosts)

        def caught_up():
            wait_until(lambda: contents(west, "/m/copy/a") == contents(east, "/a"), "the copy is equal", 40, 0.05)

        first = Speaker(words)
        caught_up()
        for number, link in enumerate(links):
            link.cut(refuse=True)
            change(f"cut{number}")
            wait_until(lambda: tool("mirror", "/m", "--status", "--max-lag", "1200ms", "-s", west.hosts, status=None) == 1,
                       "readers see the lag", pause=0.1)
            expect(f"/cut{number}" not in contents(west, "/m/copy/a"), "the link is not cut")
            link.heal()
            caught_up()
        second = Speaker(words)
        second.expect_line("stands by: another mirror is on duty")
        first.end()
        change("killed")
        caught_up()
        second.end()
        for link in links:
            link.close()


CHECKS = [
    ("backup-ensemble", "a backup that is killed follows a change of leader; moments and an ensemble are restored",
     lambda: ensemble("ccc", 1000 if harness.thorough else 10)),
    ("backup-apache", "Apache's server is backed up, and starts from a restore", apache),
    ("mirror-links", "a mirror outlives cut links, and another takes over", lambda: mirror(Ours, Ours)),
]
LONG_CHECKS = [
    ("backup-quorum-apache", "as backup-ensemble, with three of Apache's servers", lambda: ensemble("aaa", 50)),
    ("mirror-apache", "as mirror-links, between two of Apache's servers", lambda: mirror(Apache, Apache)),
]
