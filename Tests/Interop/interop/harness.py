"""Servers, ports, deadlines: what every check needs and nothing that one of them decides.

Nothing here waits for a fixed time: every wait names a condition and a deadline.
"""

import atexit
import glob
import json
import os
import random
import re
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time

from . import releases
from .releases import ROOT

SUPER_PASSWORD = "super:test"
SUPER_DIGEST = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="


class Failure(Exception):
    """A check found something wrong; the text says what, with what was expected."""


class Untimely(Failure):
    """Something took too long, or a leader was lost that should have stayed: on a disk that stands still that is right."""


class Skipped(Exception):
    """A check cannot run here; the text says why. Counted as a failure unless it was asked for."""


def expect(condition, text):
    if not condition:
        raise Failure(text)


def expect_timely(condition, text):
    if not condition:
        raise Untimely(text)


def expect_equal(found, wanted, text):
    if found != wanted:
        raise Failure(f"{text}: found {found!r}, expected {wanted!r}")


def wait_until(condition, what, seconds=20.0, pause=0.01):
    """Returns the first true value of `condition`, asked again and again until the deadline."""
    deadline = time.monotonic() + seconds
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() > deadline:
            raise Failure(f"not within {seconds:g} s: {what}")
        time.sleep(pause)


# Temporary folders and processes, gone at the end whatever happened.

_folders = []
_processes = []
_lock = threading.Lock()


def temporary_folder():
    folder = tempfile.mkdtemp(prefix="conclave-interop-")
    with _lock:
        _folders.append(folder)
    return folder


def spawn(arguments, **options):
    """Starts a process in a group of its own which is killed when this one ends."""
    process = subprocess.Popen(arguments, start_new_session=True, **options)
    with _lock:
        _processes.append(process)
    return process


def end_process(process, kind=signal.SIGKILL, seconds=20):
    if process.poll() is None:
        try:
            os.killpg(process.pid, kind)
        except ProcessLookupError:
            pass
    try:
        process.wait(seconds)
    except subprocess.TimeoutExpired:
        if kind == signal.SIGKILL:
            raise
        end_process(process)
        raise Failure(f"process {process.args[0]} did not end within {seconds} s of signal {kind}")
    with _lock:
        if process in _processes:
            _processes.remove(process)
    return process.returncode


def _interrupted(number, _):
    # A second signal must not break off the clean-up.
    for kind in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(kind, lambda *_: None)
    raise KeyboardInterrupt(f"signal {number}")


# Without a handler these signals would skip clean_up, and the servers would go on running.
signal.signal(signal.SIGTERM, _interrupted)
signal.signal(signal.SIGHUP, _interrupted)


@atexit.register
def clean_up():
    with _lock:
        processes, folders = list(_processes), list(_folders)
        _processes.clear()
        _folders.clear()
    for process in processes:
        try:
            os.killpg(process.pid, signal.SIGKILL)
        except ProcessLookupError:
            pass
        try:
            process.wait(10)
        except subprocess.TimeoutExpired:
            pass
    if os.environ.get("INTEROP_KEEP"):
        print("kept: " + " ".join(folders), file=sys.stderr)
        return
    for folder in folders:
        shutil.rmtree(folder, ignore_errors=True)


def release_since(mark):
    """Ends the processes and removes the folders that were added after `mark` (see `resources`)."""
    with _lock:
        processes, folders = _processes[mark[0]:], _folders[mark[1]:]
    for process in processes:
        end_process(process)
    if not os.environ.get("INTEROP_KEEP"):
        for folder in folders:
            shutil.rmtree(folder, ignore_errors=True)
            with _lock:
                _folders.remove(folder)


def events_in(text, kind):
    """The events of one kind in Conclave's JSON log."""
    found = []
    for line in text.split("\n"):
        try:
            event = json.loads(line)
        except ValueError:
            # The line is still being written, or it belongs to the audit log or to the report of a crash.
            continue
        if isinstance(event, dict) and event.get("kind") == kind:
            found.append(event)
    return found


#: Apache's log has no event kinds, but its releases are pinned, so this sentence cannot change.
APACHE_SLOW_SYNC = re.compile(r"fsync-ing the write ahead log in \S+ took (\d+)ms")


def longest_sync(mark):
    """Milliseconds that a server has waited for its disk since `mark`, if it was worth a warning to it; else 0."""
    with _lock:
        folders = _folders[mark[1]:]
    longest = 0
    for folder in folders:
        for path in glob.glob(os.path.join(folder, "*.out")):
            with open(path, errors="replace") as log:
                text = log.read()
            durations = [event.get("duration_ms", 0) for event in events_in(text, "diskSlow")]
            longest = max([longest, *map(int, durations + APACHE_SLOW_SYNC.findall(text))])
    return longest


class Wakefulness:
    """Tells how late a thread came to run that sleeps for moments: how long the whole machine gave us no processor."""

    def __enter__(self):
        self.longest, self.ended = 0, threading.Event()
        self.thread = threading.Thread(target=self._watch, daemon=True)
        self.thread.start()
        return self

    def _watch(self, nap=0.05):
        before = time.monotonic()
        while not self.ended.wait(nap):
            now = time.monotonic()
            self.longest, before = max(self.longest, int((now - before - nap) * 1000)), now

    def __exit__(self, *_):
        self.ended.set()
        self.thread.join()


def resources():
    with _lock:
        return len(_processes), len(_folders)


# Ports. Below the range from which the kernel takes ports of outgoing connections, so that a server can be
# started again on its old port.

PORTS = "21000-29999"
_first, _last = (int(part) for part in os.environ.get("INTEROP_PORTS", PORTS).split("-"))
_handed_out = set()
_port_random = random.Random()


def free_port():
    for _ in range(10_000):
        port = _port_random.randint(_first, _last)
        if port in _handed_out:
            if len(_handed_out) > (_last - _first) // 2:
                _handed_out.clear()
            continue
        with socket.socket() as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        _handed_out.add(port)
        return port
    raise Failure("no free port")


def word(port, text, seconds=10.0, more=b""):
    """The complete answer to a four-letter word, or None if nobody listens or the connection broke."""
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=seconds) as connection:
            connection.sendall(text.encode() + more)
            answer = bytearray()
            while True:
                piece = connection.recv(65536)
                if not piece:
                    return answer.decode("utf-8", "replace")
                answer += piece
    except OSError:
        return None


class Server:
    """One server process on loopback, Conclave's or Apache's, configured by the same file."""

    kind = "server"
    log_format = "json"

    def __init__(self, folder=None, port=None, settings=None):
        self.folder = folder or temporary_folder()
        self.port = port or free_port()
        self.data = os.path.join(self.folder, "data")
        os.makedirs(self.data, exist_ok=True)
        self.settings = {
            "dataDir": self.data,
            "clientPort": str(self.port),
            "clientPortAddress": "127.0.0.1",
            "tickTime": "2000",
            "maxClientCnxns": "0",
            "admin.enableServer": "false",
            "4lw.commands.whitelist": "*",
            "DigestAuthenticationProvider.superDigest": SUPER_DIGEST,
        }
        self.settings.update(settings or {})
        self.process = None
        self.output = os.path.join(self.folder, f"{self.kind}.out")

    @property
    def hosts(self):
        return f"127.0.0.1:{self.port}"

    @property
    def pid(self):
        return self.process.pid

    def command(self, configuration):
        raise NotImplementedError

    def write_configuration(self):
        path = os.path.join(self.folder, f"{self.kind}.cfg")
        with open(path, "w") as file:
            for key, value in self.settings.items():
                if value is not None:
                    file.write(f"{key}={value}\n")
        return path

    def launch(self):
        """Starts the process and does not wait for anything."""
        with open(self.output, "ab") as out:
            self.process = spawn(self.command(self.write_configuration()), stdout=out, stderr=out,
                                 stdin=subprocess.DEVNULL, cwd=self.folder,
                                 env={**os.environ, "CONCLAVE_LOG_FORMAT": self.log_format})

    def start(self, seconds=60.0):
        self.launch()
        self.wait_serving(seconds)
        return self

    def wait_serving(self, seconds=60.0):
        def serving():
            if self.process.poll() is not None:
                raise Failure(f"{self.kind} ended with {self.process.returncode} at start: {self.log_tail()}")
            answer = word(self.port, "srvr", 5)
            return answer and "Mode:" in answer
        wait_until(serving, f"{self.kind} serves on {self.port}: {self.log_tail()}", seconds, 0.004)

    def log_tail(self, count=2000):
        try:
            with open(self.output, "rb") as file:
                return file.read()[-count:].decode("utf-8", "replace").strip()
        except OSError:
            return ""

    def events(self, kind):
        with open(self.output, errors="replace") as log:
            return events_in(log.read(), kind)

    def stop(self):
        code = end_process(self.process, signal.SIGTERM)
        self.process = None
        return code

    def kill(self):
        end_process(self.process, signal.SIGKILL)
        self.process = None

    def alive(self):
        return self.process is not None and self.process.poll() is None

    def zxid(self):
        return int(re.search(r"Zxid: 0x([0-9a-f]+)", word(self.port, "srvr")).group(1), 16)

    def metrics(self):
        lines = (word(self.port, "mntr") or "").splitlines()
        return dict(line.split("\t", 1) for line in lines if "\t" in line)

    def snapshots(self):
        """The paths of the uncompressed snapshots, oldest first. Our unfinished ones end in `.tmp` and are left out."""
        zxids = {path: found[1] for path in glob.glob(os.path.join(self.data, "version-2", "snapshot.*"))
                 if (found := re.search(r"snapshot\.([0-9a-f]+)$", path))}
        return sorted(zxids, key=lambda path: int(zxids[path], 16))

    def resident_kilobytes(self):
        with open(f"/proc/{self.pid}/status") as file:
            return int(re.search(r"VmRSS:\s+(\d+)", file.read()).group(1))

    def is_stopped(self):
        """Whether all threads stand still after SIGSTOP."""
        states = []
        for thread in os.listdir(f"/proc/{self.pid}/task"):
            with open(f"/proc/{self.pid}/task/{thread}/stat") as file:
                states.append(file.read().rsplit(")", 1)[1].split()[0])
        return set(states) == {"T"}

    def open_descriptors(self):
        return len(os.listdir(f"/proc/{self.pid}/fd"))

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        if self.process is not None:
            end_process(self.process)
            self.process = None


class Apache(Server):
    kind = "apache"

    def __init__(self, folder=None, port=None, settings=None, properties=None, release=None):
        super().__init__(folder, port, settings)
        self.properties = properties or {}
        self.release = release or apache_release

    @property
    def classes(self):
        releases_used.add(self.release.version)
        return self.release.server

    def beginning_at(self, zxid):
        """Makes a new server count on from `zxid`, so that its zxids can be compared with those of a new server of ours.

        Ours takes its first epoch from the clock. Apache's takes its last zxid from the name of its snapshot.
        """
        self.start().stop()
        snapshot = os.path.join(self.data, "version-2", "snapshot.")
        os.rename(f"{snapshot}0", f"{snapshot}{zxid:x}")
        return self

    def command(self, configuration):
        return (["java", "-Xmx2g", "-XX:+UseSerialGC", f"-XX:TieredStopAtLevel={jit_level}", "-Dzookeeper.jmx.log4j.disable=true",
                 "-Dorg.slf4j.simpleLogger.defaultLogLevel=" + os.environ.get("INTEROP_APACHE_LOG", "error"),
                 "-Dorg.slf4j.simpleLogger.log.org.apache.zookeeper.server.persistence.FileTxnLog=warn"]
                + [f"-D{key}={value}" for key, value in self.properties.items()]
                + ["-cp", self.classes, "org.apache.zookeeper.server.quorum.QuorumPeerMain", configuration])


class Conclave(Server):
    kind = "conclave"
    # Keys which Apache takes only from the command line of its JVM are ordinary keys of the file here.
    def __init__(self, folder=None, port=None, settings=None, properties=None):
        merged = dict(settings or {})
        merged.update(properties or {})
        super().__init__(folder, port, merged)

    def command(self, configuration):
        return [conclave_tool(), "server", configuration]


def program(name, folder=None):
    """Another product of the build, which lies beside the tool."""
    path = os.path.join(folder or os.path.dirname(os.path.abspath(conclave_tool())), name)
    expect(os.access(path, os.X_OK), f"no executable at {path}; run swift build -c release")
    return path


def program_before(name):
    """A product of the release build with which a check compares this one."""
    if not os.environ.get("INTEROP_BEFORE"):
        raise Skipped("INTEROP_BEFORE must name the folder of another release build")
    return program(name, os.environ["INTEROP_BEFORE"])


def conclave_tool():
    path = os.environ.get("CONCLAVE") or os.path.join(ROOT, ".build", "release", "conclave")
    if not os.access(path, os.X_OK):
        raise Failure(f"no executable at {path}; build it or name it in CONCLAVE")
    return path


#: The class path of Apache's older server, for programs that need no server.
ZOOKEEPER_CLASSES = releases.OLDER.server

#: Apache's release that the running check gets, and the versions of those that it has used.
apache_release = releases.OLDER
releases_used = set()


def zookeeper_classes():
    """The class path of Apache's server and tools."""
    releases_used.add(apache_release.version)
    return apache_release.server


def compiled(name, more=""):
    """Compiles a program below `java`; returns its class path, with Curator's."""
    releases_used.add(apache_release.version)
    classes = apache_release.curator + more
    folder = _compiled.get((name, classes))
    if folder is None or not os.path.isdir(folder):
        folder = _compiled[name, classes] = temporary_folder()
        source = os.path.join(ROOT, "Tests", "Interop", "java", name + ".java")
        result = subprocess.run(["javac", "-nowarn", "-cp", classes, "-d", folder, source], capture_output=True,
                                timeout=120)
        expect(result.returncode == 0, f"javac: {result.stderr.decode()[-2000:]}")
    return f"{folder}:{classes}"


_compiled = {}


#: The server that is judged. `run --prove` puts Apache's own in its place, to prove the checks themselves.
proving = False
#: Whether the checks take their time: `run --long`.
thorough = False
#: The highest tier of the Java compiler in Apache's servers.
jit_level = 4


def Ours(*arguments, **options):
    return (Apache if proving else Conclave)(*arguments, **options)


def java(main, arguments=(), classes=None, seconds=60, **options):
    """Runs a Java program to its end, one of Apache's without `classes`; returns (status, output, errors)."""
    result = subprocess.run(["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", classes or zookeeper_classes(),
                             main, *arguments], capture_output=True, timeout=seconds, **options)
    return result.returncode, result.stdout.decode("utf-8", "replace"), result.stderr.decode("utf-8", "replace")


def number(data, offset=0):
    return struct.unpack_from(">i", data, offset)[0]
