"""What the commands of `streams` find at the server: every recipe in use, with control sequences in every field."""

import base64
import glob
import itertools
import json
import os
import re
import shlex
import shutil
import subprocess

from kazoo.client import KazooClient
from kazoo.security import OPEN_ACL_UNSAFE, make_acl

from .harness import (
    Conclave,
    conclave_tool,
    expect,
    free_port,
    spawn,
    temporary_folder,
    wait_until,
)
from .streams_runs import Run, input_from

#: None of these may reach a terminal. The tool writes carriage returns of its own, but none before a tilde.
SEQUENCES = ("\x1b[5;41m", "\x1b]0;x", "\x07", "\r~", "\x9b", "\u202e")
#: All that the name of a node can have of them.
IN_NAMES = "\u202e"
#: Some come alone too: a text with an escape in it may be shown in hexadecimal, which hides the others.
POISONS = {"all sequences": "".join(SEQUENCES), "U+009B": "\x9b", "U+202E": IN_NAMES}

#: More than a pipe holds, and no two lines are the same.
LARGE = b"".join(b"line %d\n" % number for number in range(25_000))
YEARLY = "'0 3 1 1 *'"

_numbers = itertools.count()


class Site:
    """The servers and the files that all rows share."""

    def __init__(self):
        settings = {"forceSync": "no", "preAllocSize": "1024", "autopurge.purgeInterval": "0"}
        self.folder = temporary_folder()
        self.server = Conclave(settings={**settings, "snapCount": "1000"}).start()
        # `reconfig` needs an ensemble.
        port = free_port()
        self.member = f"server.1=127.0.0.1:{free_port()}:{free_port()}:participant;127.0.0.1:{port}"
        self.ensemble = Conclave(port=port, settings={
            **settings, "initLimit": "10", "syncLimit": "5", "reconfigEnabled": "true", "standaloneEnabled": "false",
            "server.1": self.member.split("=")[1]})
        with open(os.path.join(self.ensemble.data, "myid"), "w") as file:
            file.write("1\n")
        self.ensemble.start()
        self.worlds = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for world in self.worlds:
            world.client.stop()
            world.client.close()

    def keep_files(self):
        """Makes a log, a snapshot and a backup with all that the worlds have."""
        cell = Cell(self.worlds[0])
        files = os.path.join(self.server.data, "version-2")
        before = set(self.server.snapshots())

        def new_snapshot():
            cell.client.set("/", b"")
            for path in set(self.server.snapshots()) - before:
                with cell.start(f"snapshot {path}") as run:
                    return run.finish().status == 0 and path
            return None

        shutil.copy(wait_until(new_snapshot, "a snapshot", 60, 0), self.folder + "/snapshot.1")
        shutil.copy(min(glob.glob(files + "/log.*"), key=lambda path: int(path.rsplit(".", 1)[1], 16)), self.folder + "/log.1")
        cell.tool("backup {data} {site}/backup")


class World:
    """Recipes in use below a chroot. Each field has the poison and then a word in capitals, by which it is found."""

    def __init__(self, site, label):
        self.site, self.label, self.poison = site, label, POISONS[label]
        chroot = f"/world-{next(_numbers)}"
        self.hosts = site.server.hosts + chroot
        self.environment = {"PATH": os.environ["PATH"], "TERM": "xterm", "HOME": site.folder, "TMPDIR": site.folder,
                            "CONCLAVE_SERVER": self.hosts}
        self.client = KazooClient(site.server.hosts, timeout=30)
        self.client.start(30)
        site.worlds.append(self)
        self.client.create(chroot)
        self.client.chroot = chroot

    def text(self, word):
        return f"x{self.poison}{word}"

    @staticmethod
    def name(word):
        return f"x{IN_NAMES}{word}"

    def fill(self):
        cell = Cell(self)
        self._start_holders(cell)
        self._write_values(cell)
        self._write_commands(cell)
        cell.tool("progress report /progress {name:WORKER} --total 9", f"4 {self.text('NOTE')}\n".encode())
        cell.tool("once /once --identity {text:HOLDER} -- true")
        cell.tool("barrier close /gate --identity {text:HOLDER}")
        cell.tool("barrier count-down /latch --count 2 --identity {name:HOLDER}")
        cell.tool("counter set /counter 7")
        cell.tool("id /ids")
        cell.tool("shell setquota -n 5 /names/{name:NODE}")
        self.write_change("/stuck", self.name("CHANGE"))
        for line, word in (("inspect /lock", "WAITER"), ("inspect /leases", "HOLDER"), ("inspect /leader", "HOLDER"),
                           ("inspect /running/runners", "HOLDER"), ("queue list /queue", "CONSUMER"),
                           ("services list {name:SERVICE}", "ADDRESS"), ("members list /group", "MEMBER"),
                           ("inspect /schedule", "SCHEDULER"), ("inspect /agreement/participants/{name:PARTY}", "held")):
            wait_until(lambda line=line, word=word: word.encode() in cell.tool(line, status=None), f"{word} in `{line}`")
        return self

    def write_change(self, path, change):
        """One that a participant has refused, and has not undone yet."""
        party = self.name("PARTY")
        record = {"participants": [party], "timeout": 10_000, "checksum": 0, "phase": "aborted",
                  "reason": self.text("REASON")}
        self.client.ensure_path(f"{path}/changes")
        self.client.ensure_path(f"{path}/inboxes/{party}")
        # A participant knows by their common zxid that the two belong together.
        with self.client.transaction() as both:
            both.create(f"{path}/changes/{change}", json.dumps(record).encode())
            both.create(f"{path}/inboxes/{party}/{change}")

    def write_schedule(self, path):
        """Its last run has failed."""
        run = {"first": 1_000, "due": 1_000, "attempt": 1, "identity": self.text("RUNNER"), "outcome": "failed",
               "token": 1, "started": 1_000, "ended": 2_000, "reason": self.text("REASON")}
        state = {"timetable": self.text("TIMETABLE"), "done": 1_000, "next": 4_000_000_000_000, "runs": [run]}
        self.client.create(path + "/state", json.dumps(state).encode(), makepath=True)

    def _start_holders(self, cell):
        cell.tool("queue put /queue {text:ITEM} {text:ITEM}")
        cell.background("lock /lock --identity {text:HOLDER} -- sleep 900")
        wait_until(lambda: cell.children("/lock"), "the lock is held")
        for line in (
            "lock /lock --identity {text:WAITER} -- true",
            "semaphore /leases --limit 1 --identity {text:HOLDER} -- sleep 900",
            "elect /leader --identity {text:HOLDER} -- sleep 900",
            "once /running --identity {text:HOLDER} -- sleep 900",
            "queue consume /queue --identity {text:CONSUMER} -- sleep 900",
            "barrier meet /meeting --count 9 --identity {text:HOLDER}",
            "barrier together /together --count 9 --identity {text:HOLDER} -- true",
            "services register {name:SERVICE} {text:ADDRESS}:80 --id {name:INSTANCE} --meta {text:KEY}={text:DETAIL}",
            "members join /group {name:MEMBER} --payload {text:PAYLOAD}",
            "members join /party {text:MEMBER} --party",
            f"schedule {YEARLY} /schedule --identity {{text:SCHEDULER}} -- true",
            "agree participate /agreement {name:PARTY} --identity {text:HOLDER} -- sh -c 'cat >change-$CONCLAVE_CHANGE_ID'",
        ):
            cell.background(line)

    def _write_values(self, cell):
        value = self.text("VALUE").encode()
        for _ in range(2):
            cell.tool("config set /config --history 5", value)
        self.client.create(f"/config/applied/{self.name('CLIENT')}", f"1 1 refused {self.text('REASON')}".encode(),
                           makepath=True)
        # By itself this byte is no UTF-8, and begins a sequence on a terminal with eight bits.
        self.client.create("/bytes", b"\x9b" + value)
        self.client.create(f"/names/{self.name('NODE')}", value, makepath=True)
        self.client.create("/guarded", acl=[*OPEN_ACL_UNSAFE, make_acl("digest", self.text("USER") + ":hash", read=True)])
        self.write_schedule(f"/jobs/{self.name('NODE')}")
        mirror = {"conclaveMirror": 1, "roots": [], "through": self.text("ZXID"), "time": 0, "exact": True, "nodes": 1,
                  "leftOut": 0}
        self.client.create("/mirror", json.dumps(mirror, separators=(",", ":")).encode())

    def _write_commands(self, cell):
        """Two commands: one has failed at its client, and the other waits for it."""
        cell.tool("commands publish /commands {text:ORDER}")
        cell.tool("commands follow /commands {name:CLIENT} --oldest --count 1")
        first, = (name for name in cell.children("/commands/commands") if "cmd-" in name)
        self.client.set(f"/commands/commands/{first}/{self.name('CLIENT')}",
                        json.dumps({"text": self.text("RESULT"), "failed": True}).encode())
        cell.tool("commands publish /commands {text:ORDER}")


class Cell:
    """One trial of one row. It has a node and a folder of its own.

    Its command lines are divided as a shell does it. These stand for something in them:

        {text:WORD}, {name:WORD}   the poison and WORD, as far as a text or the name of a node can have it
        {new}, {id}, {folder}      the cell's path, its last name, and the cell's folder
        {port}                     a free port
        {hosts}, {server}, {data}  the server with and without the chroot, and its data directory
        {ensemble}, {member}       the ensemble of one, and its line of the configuration
        {site}                     the folder with `log.1`, `snapshot.1` and `backup`
    """

    def __init__(self, world):
        self.world, self.client, site = world, world.client, world.site
        self.id = f"cell-{next(_numbers):05}"
        self.path, self.folder = f"/{self.id}", os.path.join(site.folder, self.id)
        os.mkdir(self.folder)
        self.port = None
        self._values = {"new": self.path, "id": self.id, "folder": self.folder, "server": site.server.hosts,
                        "data": site.server.data, "ensemble": site.ensemble.hosts, "member": site.member,
                        "site": site.folder, "hosts": world.hosts}

    def expand(self, text):
        def value(found):
            key, word = found.groups()
            if key == "port":
                self.port = self.port or free_port()
                return str(self.port)
            return {"text": self.world.text, "name": self.world.name}[key](word) if word else self._values[key]
        return re.sub(r"\{([a-z]+)(?::(\w+))?\}", value, text)

    def words(self, line):
        return [self.expand(word).encode("utf-8", "surrogateescape") for word in shlex.split(line)]

    def start(self, line, stdin=None, stdout=None):
        return Run(self.words(line), self.world.environment, stdin, stdout)

    def input(self, data):
        path = os.path.join(self.folder, f"input-{next(_numbers)}")
        with open(path, "wb") as file:
            file.write(data)
        return input_from(path)

    def tool(self, line, data=None, status=0):
        """The output of a command that prepares or looks."""
        with self.start(line, None if data is None else self.input(data)) as run:
            expect(run.finish().status == status or status is None, f"`{line}`: {run.said}")
            return bytes(run.output)

    def background(self, line):
        """It runs until the check ends."""
        return spawn([conclave_tool(), *self.words(line)], env=self.world.environment, cwd=self.world.site.folder,
                     stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def round_trip(self):
        self.client.sync("/")

    def children(self, path):
        return sorted(self.client.get_children(path)) if self.client.exists(path) else []

    def value(self, path):
        return self.client.get(path)[0] if self.client.exists(path) else None

    def items(self, form="fifo"):
        """Of the cell's queue, in their order."""
        lines = self.tool(f"queue list {{new}} --form {form} --json").splitlines()
        return [base64.b64decode(entry["itemBase64"]) if "itemBase64" in entry else entry["item"].encode()
                for entry in map(json.loads, lines)]
