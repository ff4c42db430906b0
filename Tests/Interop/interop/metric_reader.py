"""Reads metrics in all their forms, and remembers which were exposed and which have shown a cause."""

import math
import re
import typing
from pathlib import Path

from .admin import command, fetch, samples
from .harness import ROOT, Failure, expect, expect_equal, wait_until, word
from .metric_scenes import PATIENCE

#: Kept for existing dashboards. Their help lines say that they are always 0.
CONSTANT = {"unrecoverable_error_count", "conclave_election_longest_wait_seconds"}
#: Asking changes them, or time does.
MOVING = re.compile(r"uptime|^process_|^open_file|^packets_received|^bytes_received|^num_alive|^non_mtls_local|disk_(free|wait)")


class Between(typing.NamedTuple):
    least: float
    most: float = math.inf


POSITIVE = Between(1e-9)


class MetricReader:
    def __init__(self):
        self.helps, self.caused = {}, set()

    def parse(self, text):
        self.helps.update(re.findall(r"^# HELP (\w+) (.*)$", text, re.MULTILINE))
        return samples(text)

    def scrape(self, server):
        try:
            return self.parse(fetch(server.admin, "/metrics")[1].decode())
        except ConnectionRefusedError:
            return {}

    def see(self, server, labelled=None, **wanted):
        """Waits for all these values at once: numbers, `Between`, or None for a sample that is absent."""
        self.see_in(lambda: self.scrape(server), {**(labelled or {}), **wanted})

    def see_in(self, scrape, wanted):
        found = {}

        def differences():
            found.clear()
            found.update(scrape())
            return [f"{name} is {found.get(name)}, not {value}" for name, value in wanted.items()
                    if not (value.least <= found.get(name, math.nan) <= value.most if isinstance(value, Between)
                            else found.get(name) == value)]
        self._settle(differences)
        for sample in wanted:
            name = sample.split("{")[0]
            if found.get(sample, 0) > 0:
                self.caused.add(name if name in self.helps else re.sub("_(count|sum)$", "", name))

    def see_role(self, server, role):
        """The role, and that mntr, srvr and the admin commands agree with /metrics."""
        others = ("standalone", "leader", "follower", "observer", "read-only", "looking")
        self.see(server, {f'conclave_role{{role="{one}"}}': int(one == role) for one in others},
                 conclave_serving=int(role in others[:4]))
        if role != "leader":
            self.see(server, synced_followers=None, leader_uptime=None)
        if role == "looking":
            for answer in (word(server.port, "mntr"), word(server.port, "srvr"), command(server, "srvr")["error"]):
                expect("not currently serving" in answer, answer)
            expect_equal(command(server, "monitor")["conclave_serving"], 0, "conclave_serving in monitor")
        else:
            self._settle(lambda: self._disagreements(server, role))

    def _disagreements(self, server, role):
        exposed, monitor, statistics = self.scrape(server), command(server, "monitor"), command(server, "srvr")["server_stats"]
        told = {key.removeprefix("zk_"): value for key, value in server.metrics().items()}
        lines = dict(line.split(": ", 1) for line in word(server.port, "srvr").splitlines() if ": " in line)
        expect_equal(set(told) ^ set(monitor), {"command", "error"}, "keys of only mntr or monitor")
        rows = [("role", role, told["server_state"], monitor["server_state"], statistics["server_state"], lines["Mode"]),
                ("zxid", int(lines["Zxid"], 16), exposed["conclave_epoch"] * 2 ** 32 + exposed["conclave_epoch_transactions"])]
        rows += [(name, exposed[name], int(lines[line])) for line, name in (
            ("Outstanding", "outstanding_requests"), ("Sent", "packets_sent"), ("Node count", "znode_count"))]
        for key, text in told.items():
            name = re.sub("^cnt_(.*)", r"\1_count", key)
            name = re.sub("^conclave_(data|log)_(.*)", r'conclave_\2{directory="\1"}', name)
            name = re.sub(r"^conclave_follower_(\d+)_(.*)", r'conclave_follower_\2{server="\1"}', name)
            if name in exposed and not MOVING.search(key):
                rows.append((key, exposed[name], float(text), monitor[key], statistics.get(key, monitor[key])))
        return [f"the forms differ: {row}" for row in rows if len(set(row[1:])) > 1]

    @staticmethod
    def _settle(problems):
        try:
            wait_until(lambda: not problems(), "the metrics", PATIENCE, 0.03)
        except Failure as failure:
            raise Failure(f"{failure}: {'; '.join(problems())}") from None

    def expect_complete(self):
        source = Path(ROOT, "Sources/Server/ConclaveAdmin/Metrics/MetricTable.swift").read_text()
        declared = set(re.findall(r'Metric\(\s*"(\w+)",\s*\.(?!text)', source))
        expect_equal((declared | set(self.helps)) - self.caused, CONSTANT, "metrics without a cause")
        expect_equal([name for name, text in self.helps.items() if not re.fullmatch(r"(\S+ ){3,}\S+\.", text)], [],
                     "metrics whose help is no sentence")
        rows = {f"| `{name}` | {text} |" for name, text in self.helps.items()}
        listed = set(re.findall(r"^\| `.*", Path(ROOT, "docs/reference/Metrics.md").read_text(), re.MULTILINE))
        expect(rows == listed, "\n".join(["docs/reference/Metrics.md lacks:", *sorted(rows - listed), "and should lose:", *listed - rows]))
