"""Makes each call of a lock or an election beside Curator, kazoo and the last release.

After the call, every contender must still get its turn, one at a time, and Curator must list only real candidates,
except after a hand-over past a latch. docs/internals/CornerCases.md has the table.
"""

import itertools
import os
import re
import subprocess
import sys

from . import harness
from .harness import expect, expect_equal, wait_until
from .jute import EXISTS, GET_CHILDREN, open_session, path_watch_
from .locks import Speaker
from .traits import Trait

SESSION_MILLISECONDS = "30000"
#: Each of Conclave's recipes, with the recipes of other libraries that it can share a path with.
PARTNERS = {
    "election": [("curator", "latch"), ("kazoo", "lock-beside-election"), ("kazoo", "election-beside-election")],
    "lock": [("curator", "mutex"), ("curator", "selector"), ("kazoo", "lock"), ("kazoo", "election")],
}
#: The orders of arrival. C is a Conclave client and O is one of the other library.
QUEUES = ("COC", "CCO", "COO", "OCO")
NUMBERS = itertools.count()


def holder_program():
    program = os.path.join(os.path.dirname(harness.conclave_tool()), "interop-holder")
    expect(os.access(program, os.X_OK), f"{program} is missing: swift build -c release --product interop-holder")
    return program


class Contender:
    """One session inside the process of a library."""

    def __init__(self, speaker, library, kind, path):
        self.speaker, self.name = speaker, f"{library}-{next(NUMBERS)}"
        speaker.order(f"open {self.name} {kind} {path}")
        speaker.expect_line(f"open {self.name}")
        speaker.order(f"acquire {self.name}")

    def has_held(self):
        return self.speaker.has(f"held {self.name}")

    def release(self):
        self.speaker.order(f"release {self.name}")
        self.speaker.expect_line(f"released {self.name}")

    def ask(self, order, argument=""):
        start = len(self.speaker.lines)
        self.speaker.order(f"{order} {self.name} {argument}")
        answers = wait_until(lambda: [line for line in self.speaker.lines[start:] if line.startswith(("result", "failed"))],
                             f"{self.name} answers {order}", 30)
        expect(answers[0].startswith("result"), answers[0])
        return answers[0].split(" ", 2)[2]


class Queue:
    """Contenders that have joined a new path in a given order, and all of which hold or watch their predecessor."""

    def __init__(self, server, entries):
        self.server, self.path, self.contenders = server, f"/queue-{next(NUMBERS)}", []
        observer = open_session(server.port)
        for speaker, library, kind in entries:
            self.contenders.append(Contender(speaker, library, kind, self.path))
            wait_until(lambda: self.has_settled(observer), f"{self.contenders[-1].name} has joined {self.path}", 30)
        observer.close_session()

    def has_settled(self, observer):
        error, answer = observer.ask(GET_CHILDREN, path_watch_(self.path))
        names = [] if error else sorted(answer[0], key=lambda name: name[-10:])
        if len(names) < len(self.contenders) or not self.contenders[0].has_held():
            return False
        if len(names) == 1:
            return True
        # Conclave's clients also watch their own nodes, so the watch must be one of the newest contender's session.
        owner = observer.ask(EXISTS, path_watch_(f"{self.path}/{names[-1]}"))[1][0].owner
        watchers = re.search(rf"^{self.path}/{names[-2]}\n((?:\t.*\n)+)", harness.word(self.server.port, "wchp"), re.MULTILINE)
        return watchers and f"0x{owner:x}" in watchers[1].split()

    def phantoms(self):
        """The children that are no contenders. Curator lists every child as a participant."""
        observer = open_session(self.server.port)
        error, answer = observer.ask(GET_CHILDREN, path_watch_(self.path))
        observer.close_session()
        return [] if error else [name for name in answer[0] if not name[-10:].isdigit()]

    def leave(self, position):
        self.contenders.pop(position).release()

    def hand_over(self, position):
        result = self.contenders[0].ask("handOver", position)
        if result == "true":
            wait_until(self.contenders[position].has_held, "the chosen candidate leads", 30)
            self.leave(0)
        return result

    def turns(self, description):
        """Yields each contender while it holds, and then releases it."""
        while self.contenders:
            holders = wait_until(lambda: [each for each in self.contenders if each.has_held()],
                                 f"a contender holds after {description}", 30)
            expect_equal(len(holders), 1, f"holders after {description}")
            yield holders[0]
            self.leave(self.contenders.index(holders[0]))


def calls(recipe, library, order):
    """The calls that fit a queue: a description, a function of the queue, and the expected result."""
    ours = order.index("C")
    yield "release", lambda queue: None, None
    if order[1] == "C":
        yield "cancelling a waiter", lambda queue: queue.leave(1), None
    is_latch_next = (recipe, library) == ("election", "curator") and order[1] == "O"
    yield "requestRevocation", lambda queue: queue.contenders[ours].ask("revoke", 0), str(not is_latch_next).lower()
    # kazoo's candidates look like the contenders of a lock.
    is_refused = recipe == "election" and (library == "curator" or ours == 0)
    yield "conclave revoke", revoke_with_tool, int(is_refused)
    if recipe == "election" and ours == 0:
        yield "announce", lambda queue: queue.contenders[0].ask("announce", "news"), "true"
        for position in (1, 2):
            result = "true" if order[position] == "C" else {"curator": "false", "kazoo": "badArguments"}[library]
            yield f"handOver to {position}", lambda queue, position=position: queue.hand_over(position), result
        if (library, order) == ("curator", "COO"):
            yield "handOver, and announce when the last has left", announce_after_hand_over, "true"


def announce_after_hand_over(queue):
    queue.hand_over(1)
    queue.leave(2)
    return queue.contenders[0].ask("announce", "news")


def revoke_with_tool(queue):
    words = [harness.conclave_tool(), "revoke", queue.path, "--server", queue.server.hosts]
    return subprocess.run(words, capture_output=True, timeout=60, check=False).returncode


def check_libraries(make_server):
    count = 0
    with make_server() as server:
        commands = {
            "conclave": [holder_program()],
            "curator": ["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
                        "-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-cp", harness.compiled("Holder"), "Holder"],
            "kazoo": [sys.executable, os.path.join(os.path.dirname(__file__), "kazoo_holder.py")],
        }
        for recipe, partners in PARTNERS.items():
            for library, kind in partners:
                ours, theirs = (Speaker([*commands[name], server.hosts, SESSION_MILLISECONDS])
                                for name in ("conclave", library))
                entries = {"C": (ours, "conclave", recipe), "O": (theirs, library, kind)}
                for order in QUEUES:
                    for name, call, result in calls(recipe, library, order):
                        description = f"{name} in the {recipe} {order} beside {library}'s {kind}"
                        queue = Queue(server, [entries[letter] for letter in order])
                        expect_equal(call(queue), result, description)
                        # A hand-over leaves its record for the candidates that wait, and a latch never deletes it.
                        is_past_latch = library == "curator" and name.startswith("handOver to") and result == "true"
                        record = ["handed-over"] if is_past_latch else []
                        for _ in queue.turns(description):
                            if library == "curator":
                                expect_equal(queue.phantoms(), record, f"other children after {description}")
                        expect_equal(queue.phantoms(), record, f"children that are left after {description}")
                        count += 1
                ours.end()
                theirs.end()
    return f"{count} combinations"


def check_last_release():
    """Announcements and hand-overs work in every order of this release's clients and the last release's."""
    program, count = harness.program_before("interop-holder"), 0
    with harness.Conclave() as server:
        present = (Speaker([holder_program(), server.hosts]), "conclave", "election")
        old = (Speaker([program, server.hosts]), "earlier", "election")
        for entries, position in itertools.product(itertools.product((present, old), repeat=4), (1, 2, 3)):
            description = f"a hand-over to {position} among {[library for _, library, _ in entries]}"
            queue = Queue(server, entries)
            expect_equal(queue.contenders[0].ask("announce", "news"), "true", f"announce before {description}")
            expect_equal({each.ask("leader") for each in queue.contenders}, {"news"}, f"leader before {description}")
            tokens = [int(queue.contenders[0].ask("token"))]
            expect_equal(queue.hand_over(position), "true", description)
            tokens += [int(leader.ask("token")) for leader in queue.turns(description)]
            expect_equal(tokens, sorted(set(tokens)), f"the terms after {description}")
            count += 1
        for entries in itertools.product((present, old), repeat=3):
            description = f"an announcement among {[library for _, library, _ in (present, *entries)]}"
            queue = Queue(server, (present, *entries))
            expect_equal(queue.contenders[0].ask("announce", "news"), "true", description)
            expect_equal(queue.phantoms(), [], f"other children after {description}")
            tokens = [int(leader.ask("token")) for leader in queue.turns(description)]
            expect_equal(tokens, sorted(set(tokens)), f"the terms after {description}")
            count += 1
    return f"{count} combinations"


CHECKS = [
    ("elections-conclave", "every call of locks and elections beside Curator and kazoo leaves a holder",
     lambda: check_libraries(harness.Ours)),
    ("elections-apache", "those calls also leave a holder on Apache's server", lambda: check_libraries(harness.Apache)),
]
LONG_CHECKS = [
    ("earlier-elections", "announcements and hand-overs among clients of this release and the last", check_last_release,
     Trait.SLOW | Trait.ALONE),
]
