"""An observer whose disk stands still while others write: its memory and its leader's stay bounded, and it catches up."""

import shutil
import threading

from .ensemble import *
from .traits import Trait

#: What a server may grow by while its disk, or that of a learner, stands still: 64 MiB that wait, in queues and buffers that
#: double.
LIMIT_MEGABYTES = 2 * 64 + 32


def held_disk():
    """Builds what holds the disk of a process up."""
    compiler = next((name for name in ("cc", "gcc", "clang") if shutil.which(name)), None)
    if compiler is None:
        raise Skipped("no C compiler")
    library = os.path.join(temporary_folder(), "held_disk.so")
    source = os.path.join(ROOT, "Tests", "Interop", "native", "held_disk.c")
    subprocess.run([compiler, "-O1", "-shared", "-fPIC", "-o", library, source], check=True)
    return library


class Setter(threading.Thread):
    """Sets 200 nodes in turn, several at a time, at no more than a given rate."""

    def __init__(self, ensemble, id_, name, size, rate, depth=8):
        super().__init__(daemon=True)
        self.connection = ensemble.session(id_)
        self.paths = [f"/{name}-{number}" for number in range(200)]
        for path in self.paths:
            expect_equal(self.connection.ask(CREATE, create_(path))[0], 0, f"create {path}")
        self.size, self.rate, self.depth = size, rate, depth
        self.ended, self.count, self.trouble = threading.Event(), 0, None

    def run(self):
        try:
            begin = time.monotonic()
            while not self.ended.is_set():
                for _ in range(self.depth):
                    self.count += 1
                    value = (b"%d " % self.count) * (self.size // 8)
                    self.connection.post(SET_DATA, set_data_(self.paths[self.count % 200], value))
                for _ in range(self.depth):
                    expect_equal(self.connection.reply().error, 0, "a set")
                self.ended.wait(max(0, begin + self.count / self.rate - time.monotonic()))
        except Exception as problem:  # Told by `finish`.
            self.trouble = repr(problem)

    def finish(self):
        self.ended.set()
        self.join(30)
        expect(self.trouble is None, f"a client of the leader was disturbed: {self.trouble}")
        self.connection.close_session()


def standstill(seconds):
    def check():
        with Ensemble("cccc", observers=1) as ensemble:
            library, held = held_disk(), os.path.join(temporary_folder(), "held")
            plain = ensemble[4].command
            ensemble[4].command = lambda configuration: [
                "env", f"LD_PRELOAD={library}", f"HELD_DISK={held}", *plain(configuration)]
            leader = ensemble.start()
            setters = [Setter(ensemble, leader, "large", 50_000, 250), Setter(ensemble, leader, "small", 100, 2_000)]
            for setter in setters:
                setter.start()
            wait_until(lambda: all(setter.count > 2_000 or setter.trouble for setter in setters), "load", 60)

            def memory():
                return {id_: ensemble[id_].resident_kilobytes() >> 10 for id_ in (4, leader)}
            before, peak, line = memory(), memory(), []
            sent = ensemble.snapshots_sent()
            with open(held, "w"):
                begin = time.monotonic()
            while time.monotonic() - begin < seconds:
                now = memory()
                peak = {id_: max(peak[id_], now[id_]) for id_ in now}
                if len(line) <= (time.monotonic() - begin) / 5:
                    line.append(f"{now[4]}/{now[leader]}")
                time.sleep(0.05)
            written = sum(setter.count * setter.size for setter in setters)
            os.remove(held)
            begin = time.monotonic()
            ensemble.wait_serving(4)
            for setter in setters:
                setter.finish()
            ensemble.wait_equal()
            caught_up = time.monotonic() - begin
            ensemble.agree()
            after = memory()
            text = (f"observer/leader MiB every 5 s: {' '.join(line)}; after {after[4]}/{after[leader]}; "
                    f"{written >> 20} MiB written; level again after {caught_up:.1f} s "
                    f"and {ensemble.snapshots_sent() - sent} snapshots")
            for id_ in (4, leader):
                expect(peak[id_] - before[id_] < LIMIT_MEGABYTES, f"server {id_} grew too much: {text}")
            return text
    return check


CHECKS = [
    ("peers-disk", "an observer's disk stands still for 15 s under load: bounded memory, and it catches up",
     standstill(15), Trait.SLOW | Trait.ALONE),
]

LONG_CHECKS = [("peers-disk-minute", "the same for a minute", standstill(60), Trait.ALONE)]
