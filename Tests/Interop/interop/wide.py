"""A node with a million children: listed, counted, watched and deleted with the tool, and what that takes."""

from .harness import *
from .jute import *
from .traits import Trait

CHILDREN = int(os.environ.get("INTEROP_CHILDREN", "1000000"))
BATCH, DEPTH = 1_000, 8


def fill(port, path, count):
    """Makes the node and its children, so many transactions at a time."""
    connection = open_session(port)
    expect_equal(connection.ask(CREATE, create_(path))[0], 0, f"create {path}")
    for start in range(0, count, BATCH):
        names = range(start, min(start + BATCH, count))
        connection.post(MULTI, multi_([(CREATE, create_(f"{path}/child-{name:08}")) for name in names]))
        if start // BATCH >= DEPTH:
            expect_equal(connection.reply().error, 0, "a transaction of creates")
    for _ in range(min(DEPTH, -(-count // BATCH))):
        expect_equal(connection.reply().error, 0, "a transaction of creates")
    connection.close_session()


def peak_kilobytes(process):
    """The most memory that a process has had; 0 if it has ended."""
    with open(f"/proc/{process.pid}/status") as file:
        found = re.search(r"VmHWM:\s+(\d+)", file.read())
    return int(found.group(1)) if found else 0


class Figures:
    """What each step took: the tool's time and memory, and the server's memory behind it."""

    def __init__(self, server):
        self.server, self.lines = server, []

    def note(self, name, seconds, client_megabytes=None):
        client = f"{client_megabytes:6.0f}" if client_megabytes else "     –"
        self.lines.append(f"{name:22} {seconds:6.1f} s   tool {client} MB   server "
                          f"{self.server.resident_kilobytes() / 1e3:6.0f} MB")

    def run(self, *words):
        """One command of the tool's shell; returns its output."""
        path = os.path.join(self.server.folder, "tool.out")
        with open(path, "wb") as output:
            start, peak = time.monotonic(), 0
            process = spawn([conclave_tool(), "shell", "--server", self.server.hosts, *words], stdout=output)
            # The kernel's own figure at the end counts what the memory of this process was when it began the other one.
            while process.poll() is None:
                peak = peak_kilobytes(process) or peak
                time.sleep(0.002)
        expect_equal(process.returncode, 0, f"status of {words[0]}")
        self.note(words[0], time.monotonic() - start, peak / 1e3)
        expect(peak < 100_000 + CHILDREN, f"{words[0]} took {peak} KB for {CHILDREN} children")
        with open(path, "rb") as output:
            return output.read()


def check_million():
    with Ours() as server:
        figures = Figures(server)
        start = time.monotonic()
        fill(server.port, "/wide", CHILDREN)
        figures.note("filled", time.monotonic() - start)
        listed = figures.run("ls", "/wide").strip()
        expect(listed.startswith(b"[child-00000000, "), f"the list begins with {listed[:40]}")
        expect_equal(listed.count(b", "), CHILDREN - 1, "commas in the list")
        expect_equal(figures.run("getAllChildrenNumber", "/wide").strip(), b"%d" % CHILDREN, "getAllChildrenNumber")

        # Another shell hears of every child that goes.
        heard = os.path.join(server.folder, "watcher.out")
        with open(heard, "wb") as output:
            watcher = spawn([conclave_tool(), "shell", "--server", server.hosts], stdin=subprocess.PIPE, stdout=output)
        watcher.stdin.write(b"addWatch /wide\nls -w /wide\n")
        watcher.stdin.flush()
        wait_until(lambda: os.path.getsize(heard) >= len(listed), "the watcher lists the children", 300, 0.1)
        start = time.monotonic()
        figures.run("deleteall", "/wide")
        with open(heard, "rb") as events:
            count, rest = 0, b""

            def all_heard():
                nonlocal count, rest
                piece = rest + events.read()
                count += piece.count(b"NodeDeleted")
                rest = piece[1 - len(b"NodeDeleted"):]
                return count > CHILDREN
            wait_until(all_heard, "the watcher hears of every deletion", 600, 0.1)
        figures.note("all events heard", time.monotonic() - start, peak_kilobytes(watcher) / 1e3)
        end_process(watcher)
        expect_equal(figures.run("ls", "/").strip(), b"[zookeeper]", "what is left")
    return "\n".join(figures.lines)


CHECKS = []
LONG_CHECKS = [("wide", f"{CHILDREN:,} children of one node: listed, counted, watched and deleted with the tool", check_million,
                Trait.ALONE)]
