"""A disk that fills up: snapshots wait, the log goes on to the last byte, and nothing that was acknowledged is lost.

Needs root, for a small file system of its own.
"""

import errno

from .harness import *
from .jute import *

MEGABYTE = 1 << 20


class SmallDisk:
    """A file system in memory at `folder`, seen by whoever enters the mount namespace of its keeper."""

    def __init__(self, folder, megabytes):
        if os.geteuid() != 0 or shutil.which("unshare") is None or shutil.which("nsenter") is None:
            raise Skipped("needs root, unshare and nsenter")
        self.folder = folder
        self.keeper = spawn(["unshare", "-m", "sh", "-c",
                             f"mount -t tmpfs -o size={megabytes}m none '{folder}' && echo && exec sleep 3600"],
                            stdout=subprocess.PIPE)
        if not self.keeper.stdout.readline():
            raise Skipped("no file system in memory can be mounted here")
        self.view = f"/proc/{self.keeper.pid}/root{folder}"

    def run(self, command):
        return ["nsenter", "-t", str(self.keeper.pid), "-m", *command]

    def free(self):
        state = os.statvfs(self.view)
        return state.f_bavail * state.f_frsize

    def leave(self, bytes_):
        """Fills the disk up to so many free bytes."""
        with open(os.path.join(self.view, "filler"), "ab") as file:
            file.truncate(0)
            size = self.free() - bytes_
            if size > 0:
                os.posix_fallocate(file.fileno(), 0, size)

    def empty(self):
        os.remove(os.path.join(self.view, "filler"))


def check_full():
    server = Ours(settings={"snapCount": "100", "autopurge.purgeInterval": "0"})
    disk = SmallDisk(server.data, 64)
    plain = server.command
    server.command = lambda configuration: disk.run(plain(configuration))

    def snapshots():
        return len([name for name in os.listdir(os.path.join(disk.view, "version-2")) if name.startswith("snapshot.")])
    server.start()
    session = open_session(server.port)
    count = 0

    def write(number, size=1000):
        nonlocal count
        for _ in range(number):
            error, _ = session.ask(CREATE, create_(f"/n{count}", b"x" * size))
            expect_equal(error, 0, f"create {count}")
            count += 1
    write(300)
    wait_until(lambda: snapshots() > 1, "a snapshot is written", 20)
    # A snapshot that begins takes room for a moment, which would be counted as used. After a stop none is under way.
    session.close_session()
    server.stop()
    # Room for the log, not for a snapshot and the log.
    disk.leave(8 * MEGABYTE)
    before = snapshots()
    server.start()
    session = open_session(server.port)
    write(300)
    wait_until(lambda: server.metrics().get("zk_conclave_snapshot_postponed") == "1", "a snapshot waits for room", 20)
    expect(snapshots() <= before + 1, "a snapshot was written where there is no room for it")
    # Less than what a log is reserved in one step.
    disk.leave(2 * MEGABYTE)
    write(1_000)
    expect(server.alive(), f"the server ended: {server.log_tail()}")
    disk.empty()
    session.close_session()
    server.stop()
    server.start()
    session = open_session(server.port)
    for number in range(count):
        expect_equal(session.ask(GET_DATA, path_watch_(f"/n{number}"))[0], 0, f"node {number} after the restart")
    # A disk without any room left ends the server, with the reason.
    disk.leave(0)
    try:
        while True:
            write(1, 100_000)
    except (Closed, OSError):
        count += 1
    wait_until(lambda: not server.alive(), "a server that cannot write its log ends", 20)
    expect_equal(server.process.returncode, 1, "exit status")
    expect(any(os.strerror(errno.ENOSPC) in event["message"] for event in server.events("failed")),
           f"no reason was given: {server.log_tail()}")
    disk.empty()
    server.start()
    expect_equal(open_session(server.port).ask(GET_DATA, path_watch_(f"/n{count - 2}"))[0], 0, "the last answered write")
    server.stop()
    return f"{count} writes"


def check_small_volume():
    server = Ours()
    disk = SmallDisk(server.data, 24)
    plain = server.command
    server.command = lambda configuration: disk.run(plain(configuration))
    server.start()
    session = open_session(server.port)
    session.ask(CREATE, create_("/value", b""))
    for number in range(1_000):
        expect_equal(session.ask(SET_DATA, set_data_("/value", b"x" * 100_000))[0], 0, f"write {number}")
        time.sleep(0.005)
    server.stop()


CHECKS = [("files-small-volume", "100 MB of writes to one node fit on a volume of 24 MiB", check_small_volume),
          ("files-full", "a disk fills up: snapshots wait, the log goes on, nothing acknowledged is lost", check_full)]
