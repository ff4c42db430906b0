"""Generated stores and login files: Conclave admits nobody whom Apache's server refuses, and says why it refuses others.

The referee is Apache's server in one JVM that loads one file after the other. The same clients go to it and to Conclave.
"""

import collections
import concurrent.futures
import os
import random
import select
import socket
import subprocess

from . import harness, referee_logins, referee_stores, releases
from .harness import (
    Apache,
    Conclave,
    Skipped,
    expect,
    expect_equal,
    free_port,
    spawn,
    temporary_folder,
    wait_until,
    word,
)
from .keys import PATIENCE, SASL_PROVIDER
from .referee_cases import Answer, verdict
from .traits import Trait

SEED = int(os.environ.get("INTEROP_SEED", "1"))
#: Of each check.
LEAST_FILES = 100
COMMON = {"forceSync": "no", "serverCnxnFactory": "org.apache.zookeeper.server.NettyServerCnxnFactory"}


def options(properties):
    return [f"-D{key}={value}" for key, value in properties.items()]


def prefixed(settings):
    return {f"zookeeper.{key}": value for key, value in settings.items()}


def examples(text, names, limit=3):
    rest = [f"and {len(names) - limit} more"] if len(names) > limit else []
    return "\n    ".join([text, *names[:limit], *rest])


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Referee:
    """The JVM of `Referee.java`. All servers run in its folder, which is what `${user.dir}` stands for."""

    def __init__(self, settings):
        if harness.proving or harness.apache_release is not releases.NEWER:
            raise Skipped(f"compares Conclave with Apache ZooKeeper {releases.NEWER.version} only")
        self.folder, self.port, self.secure_port = os.path.realpath(temporary_folder()), free_port(), free_port()
        self.log = os.path.join(self.folder, "referee.out")
        with open(self.log, "w") as log:
            self.process = spawn(
                ["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=off",
                 *options(prefixed({**COMMON, **settings})), "-cp", harness.compiled("Referee"), "Referee",
                 temporary_folder(), str(self.port), str(self.secure_port)],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, cwd=self.folder, encoding="utf-8")

    def ask(self, *words):
        print(*words, sep="\t", file=self.process.stdin, flush=True)
        answer = select.select([self.process.stdout], [], [], PATIENCE)[0] and self.process.stdout.readline()
        with open(self.log) as log:
            expect(answer, f"the referee does not answer {words[0]}: {log.read()[-2000:]}")
        return answer.strip()

    def set(self, properties):
        expect_equal(self.ask("set", *(f"{key}={value}" for key, value in properties.items())), "ok", "properties")


class ConclaveWithVariables(Conclave):
    # The cases look for names and paths in what the operator is told, and JSON would escape them.
    log_format = "text"

    def __init__(self, folder, variables):
        super().__init__(folder)
        self.variables = variables

    def command(self, configuration):
        return ["env", *(f"{key}={value}" for key, value in self.variables.items()), *super().command(configuration)]


class Trial:
    """The cases of one check before the referee and before Conclave. `topic` is "stores" or "logins"."""

    def __init__(self, topic, referee, settings):
        self.topic, self.referee, self.settings = topic, referee, {**COMMON, **settings}
        self.is_secure = topic == "stores"

    def run(self, cases):
        expect(len(cases) >= LEAST_FILES, f"only {len(cases)} cases")
        counts, failures, admitted, visits = collections.Counter(), {}, 0, 0
        with concurrent.futures.ThreadPoolExecutor(1) as thread:
            judged = thread.map(self.at_referee, cases)
            results = [self.at_conclave(case) for case in cases]
            confirmations = [self.at_apache(case) if case.is_confirmed else None for case in cases]
            for case, (is_usable, theirs), (ours, log), confirmed in zip(cases, judged, results, confirmations):
                if confirmed:
                    expect_equal(theirs, confirmed, f"seed {SEED}, {case.name}: the referee beside a server of its own")
                classes, wrong = verdict(case, is_usable, theirs, ours, log)
                counts.update(["wrong"] if wrong else classes)
                admitted += sum(answer.identities is not None for answer in theirs)
                visits += len(theirs)
                for text in wrong:
                    failures.setdefault(text, []).append(f"{case.name} {case.shown}")
        summary = (f"seed {SEED}: {len(cases)} cases, {visits} clients, of which Apache admits {admitted}; "
                   f"{sum(case.is_confirmed for case in cases)} confirmed by a server of its own")
        summary += "".join(f"\n{count:4} {text}" for text, count in counts.most_common())
        expect(not failures, "\n".join([summary, *(examples(*failure) for failure in failures.items())]))
        expect(visits / 20 < admitted < visits * 0.9, f"the clients tell nothing apart: {summary}")
        return summary

    def at_referee(self, case):
        """Whether Apache's server can use the files, and its answers."""
        self.referee.set({**prefixed(case.settings), **case.properties})
        if self.referee.ask(self.topic) != "ok":
            return False, [Answer(None)] * len(case.visitors)
        port = self.referee.secure_port if self.is_secure else self.referee.port
        return True, [visitor.visit(port) for visitor in case.visitors]

    def at_conclave(self, case):
        variables = {"SERVER_JVMFLAGS": " ".join(options(case.properties)), **case.environment}
        server = ConclaveWithVariables(self.referee.folder, variables)
        return self.at_server(server, case), server.log_tail(1 << 20)

    def at_apache(self, case):
        server = Apache(self.referee.folder, properties=case.properties)
        answers = self.at_server(server, case)
        expect(answers, f"seed {SEED}, {case.name}: Apache's server does not start: {server.log_tail()}")
        return answers

    def at_server(self, server, case):
        """The answers of a process that is started for the case; None if it ends instead."""
        folder, port = temporary_folder(), free_port() if self.is_secure else server.port
        server.output = os.path.join(folder, "server.out")
        server.settings.update({**self.settings, **case.settings, "dataDir": os.path.join(folder, "data")})
        if self.is_secure:
            server.settings.update({"secureClientPort": port, "secureClientPortAddress": "127.0.0.1"})
        server.launch()
        wait_until(lambda: not server.alive() or "Mode:" in (word(server.port, "srvr") or "") and listens(port),
                   f"{server.kind} serves or ends with {case.name}", PATIENCE, 0.004)
        if not server.alive():
            expect(server.stop() > 0, f"seed {SEED}, {case.name}: {server.kind} has crashed: {server.log_tail()}")
            return None
        answers = [visitor.visit(port) for visitor in case.visitors]
        expect(server.alive(), f"seed {SEED}, {case.name}: {server.kind} has ended: {server.log_tail()}")
        # The log is complete after a clean stop.
        server.stop()
        return answers


def check_stores():
    # Apache's server speaks only TLS 1.3 unless it is told otherwise.
    settings = {"ssl.enabledProtocols": "TLSv1.2,TLSv1.3"}
    # With a named provider the stores are loaded once for all clients, not for each. The confirming servers have none.
    referee = Referee({**settings, "ssl.authProvider": "x509",
                       "authProvider.x509": "org.apache.zookeeper.server.auth.X509AuthenticationProvider"})
    return Trial("stores", referee, settings).run(referee_stores.cases(referee, random.Random(SEED)))


def check_logins():
    settings = {**SASL_PROVIDER, "sessionRequireClientSASLAuth": "true", "fips-mode": "false"}
    referee = Referee(settings)
    return Trial("logins", referee, settings).run(referee_logins.cases(referee.folder, random.Random(SEED)))


CHECKS = [
    ("referee-stores", "generated key and trust stores admit nobody whom Apache's server refuses", check_stores, Trait.SLOW),
    ("referee-logins", "generated login files admit nobody whom Apache's server refuses", check_logins),
]
