"""The tool of the last release and this one use the same locks, queues, ids, counters and configurations at the same time."""

import concurrent.futures
import json
import os
import subprocess

from . import harness
from .harness import expect, expect_equal, wait_until
from .traits import Trait

ROUNDS = 8


class Tool:
    """One release's tool at one server."""

    def __init__(self, name, program, server):
        self.name, self.program = name, program
        self.environment = {**os.environ, "CONCLAVE_SERVER": server.hosts}

    def start(self, *words, **options):
        return harness.spawn([self.program, *map(str, words)], env=self.environment, text=True, **options)

    def run(self, *words):
        """The lines that a command prints; it must succeed."""
        process = self.start(*words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        output, errors = process.communicate(timeout=60)
        expect(process.returncode == 0, f"{self.name} tool, {words}: status {process.returncode}: {errors}")
        return output.splitlines()

    def numbers(self, *words):
        return [int(line) for line in self.run(*words)]


def together(tools, work):
    """Has two workers of each release do the work at the same time; returns what each returned."""
    workers = [*tools, *tools]
    with concurrent.futures.ThreadPoolExecutor(len(workers)) as pool:
        return list(pool.map(work, workers))


def lines_of(path):
    with open(path) as file:
        return file.read().split("\n")[:-1]


def locks(tools, folder):
    for words in (["lock", "/lock"], ["lock", "/rw", "--exclusive"], ["elect", "/master"],
                  ["semaphore", "/leases", "--limit", 1]):
        log = os.path.join(folder, words[1][1:])
        job = 'echo "in $CONCLAVE_FENCING_TOKEN" >>"$0"; sleep 0.02; echo "out $CONCLAVE_FENCING_TOKEN" >>"$0"'

        def work(tool, words=words, job=job, log=log):
            for _ in range(ROUNDS // 2):
                tool.run(*words, "--", "sh", "-c", job, log)
        together(tools, work)
        lines = lines_of(log)
        tokens = sorted({int(line.split()[1]) for line in lines})
        expect_equal(len(tokens), 2 * ROUNDS, f"different tokens of {words[0]} {words[1]}")
        expect_equal(lines, [f"{step} {token}" for token in tokens for step in ("in", "out")],
                     f"one holder of {words[1]} at a time, in the order of the tokens")


def queues(tools, folder):
    for form in ("fifo", "priority"):
        path, log = f"/queue-{form}", os.path.join(folder, form)
        job = 'echo "$CONCLAVE_ITEM" >>"$0"'
        consumers = [tool.start("queue", "consume", path, "--form", form, "--count", ROUNDS, "--", "sh", "-c", job, log)
                     for tool in tools]

        def work(tool, path=path, form=form):
            items = [os.urandom(8).hex() for _ in range(ROUNDS)]
            tool.run("queue", "put", path, "--form", form, *items)
            return items, tool.run("queue", "take", path, "--form", form, "--count", ROUNDS // 2)
        results = together(tools, work)
        expect_equal([consumer.wait(60) for consumer in consumers], [0, 0], "statuses of the consumers")
        got = lines_of(log) + [item for _, taken in results for item in taken]
        expect_equal(sorted(got), sorted(item for put, _ in results for item in put), f"each item of {path} once")
        for tool in tools:
            expect_equal(tool.numbers("queue", "size", path), [0], f"what the {tool.name} tool finds in {path}")


def identifiers(tools):
    # Each release is the first at one path: the node is then as that release makes it.
    for first in tools:
        for form, options in (("single", []), ("blocks", ["--block", 7])):
            words = ["id", f"/ids-{form}-{first.name}", 50, *options]
            drawn = [first.numbers(*words), *together(tools, lambda tool, words=words: tool.numbers(*words))]
            expect(all(numbers == sorted(numbers) for numbers in drawn), f"ids of {words[1]} do not grow: {drawn}")
            expect_equal(len({number for numbers in drawn for number in numbers}), 250, f"different ids of {words[1]}")


def counters(tools):
    sums = together(tools, lambda tool: [tool.numbers("counter", "add", "/counter")[0] for _ in range(ROUNDS)])
    expect_equal(sorted(number for own in sums for number in own), list(range(1, 4 * ROUNDS + 1)), "sums of the counter")


def configurations(tools, folder):
    path = "/configuration"

    def publish(tool):
        value = os.urandom(8).hex()
        return int(tool.run("config", "set", path, value, "--history", 100)[0].removeprefix("version ")), value

    def revisions(lines):
        return [(entry["version"], entry["value"]) for entry in map(json.loads, lines)]

    published = [publish(tools[0])]
    logs = [os.path.join(folder, f"watch-{tool.name}") for tool in tools]
    for tool, log in zip(tools, logs):
        with open(log, "w") as output:
            tool.start("config", "watch", path, "--json", stdout=output)

    def wait_for_subscribers():
        wait_until(lambda: all(revisions(lines_of(log))[-1:] == [max(published)] for log in logs),
                   f"both subscribers print {max(published)}")

    # A subscriber may skip values that are replaced quickly: these are not.
    for tool in [*tools, *tools]:
        wait_for_subscribers()
        published.append(publish(tool))
    wait_for_subscribers()
    for log in logs:
        expect_equal(revisions(lines_of(log)), published, "what a subscriber has seen")
    for own in together(tools, lambda tool: [publish(tool) for _ in range(ROUNDS // 2)]):
        published += own
    wait_for_subscribers()
    expect_equal(len(dict(published)), len(published), "different versions")
    for tool, log in zip(tools, logs):
        seen = revisions(lines_of(log))
        expect(seen == sorted(set(seen) & set(published)), f"the {tool.name} subscriber has seen {seen}")
        expect_equal(sorted(revisions(tool.run("config", "history", path, "--json"))), sorted(published),
                     f"the history as the {tool.name} tool reads it")


def above_locks(tools):
    """The earlier release makes the parents of a lock containers. What this one writes to them stays, and both go on with it."""
    old, new = tools
    holders = [old.start("lock", f"/above/{name}/lock", "--", "sh", "-c", "echo held; cat", stdin=subprocess.PIPE,
                         stdout=subprocess.PIPE) for name in ("config", "counter", "ids", "blocks")]
    for holder in holders:
        expect_equal(holder.stdout.readline(), "held\n", "the job of the earlier tool")

    def draw(tool):
        return tool.numbers("id", "/above/ids", 3), tool.numbers("id", "/above/blocks", 3, "--block", 5)

    def wait_for_removals():
        # A container goes a round later than its last child, so this takes more rounds than anything below /above would.
        old.run("lock", "/control/a/b/c/lock", "--", "true")
        wait_until(lambda: "control" not in new.run("shell", "ls", "/")[0], "empty containers are removed", pause=0.1)

    new.run("config", "set", "/above/config", "value")
    new.run("counter", "add", "/above/counter", 5)
    drawn = [draw(new)]
    for holder in holders:
        holder.communicate(timeout=60)
    for count, tool in enumerate([*tools, *tools], start=6):
        wait_for_removals()
        expect_equal(tool.run("config", "get", "/above/config"), ["value"], f"the configuration for the {tool.name} tool")
        expect_equal(tool.numbers("counter", "add", "/above/counter"), [count], f"the counter for the {tool.name} tool")
        drawn.append(draw(tool))
        old.run("lock", "/above/config/lock", "--", "true")
    for form in zip(*drawn):
        numbers = [number for own in form for number in own]
        expect_equal(numbers, sorted(set(numbers)), "ids above a lock")


def schedule(tools, folder):
    old, new = tools
    log = os.path.join(folder, "runs")
    open(log, "w").close()
    job = ["--missed", "catch-up", "--", "sh", "-c", 'echo "$CONCLAVE_DUE $CONCLAVE_MANUAL" >>"$0"', log]
    for tool in (new, old, new):
        scheduler = tool.start("schedule", "@every 1s", "/schedule", "-q", *job)
        count = len(lines_of(log))
        wait_until(lambda count=count: len(lines_of(log)) > count, f"a run of the {tool.name} tool")
        if tool is new:
            manual = sum(line.endswith(" 1") for line in lines_of(log))
            new.run("schedule", "run", "/schedule")
            wait_until(lambda manual=manual: sum(line.endswith(" 1") for line in lines_of(log)) > manual, "a manual run")
        expect(json.loads(old.run("inspect", "/schedule", "--json")[0])["schedule"]["runs"], "the earlier tool reads the state")
        scheduler.terminate()
        scheduler.wait(timeout=60)
    dues = [line.split()[0] for line in lines_of(log) if not line.endswith(" 1")]
    expect_equal(dues, sorted(set(dues)), "every due time at most once, in order")
    expect_equal(len(lines_of(log)) - len(dues), 2, "manual runs")


def check_earlier():
    program = harness.program_before("conclave")
    with harness.Ours(properties={"znode.container.checkIntervalMs": "100"}) as server:
        tools = [Tool("earlier", program, server), Tool("present", harness.conclave_tool(), server)]
        folder = harness.temporary_folder()
        locks(tools, folder)
        queues(tools, folder)
        identifiers(tools)
        counters(tools)
        configurations(tools, folder)
        schedule(tools, folder)
        above_locks(tools)


CHECKS = []
LONG_CHECKS = [("earlier-tool", "the last release's tool and this one share locks, queues, ids, counters and configurations",
                check_earlier, Trait.SLOW | Trait.ALONE)]
