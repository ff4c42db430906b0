"""`conclave config set --try` with five real replicas, on Conclave's servers and on Apache's."""

import contextlib
import signal
import subprocess

from .ensemble import PATIENCE, Ensemble
from .harness import conclave_tool, end_process, expect, program, spawn, wait_until
from .locks import Speaker
from .traits import Trait


def check(kinds):
    with Ensemble(kinds) as ensemble, contextlib.ExitStack() as stack:
        ensemble.start()
        servers = ",".join(f"127.0.0.1:{port}" for port in ensemble.ports())

        def command(*words):
            return [conclave_tool(), "config", *words, "--server", servers, "--session-timeout", "4s"]

        def config(*words):
            return subprocess.run(command(*words), capture_output=True, text=True, timeout=PATIENCE, check=False)

        def start(name):
            replica = Speaker([program("named-replica"), servers, name])
            stack.callback(replica.end)
            return replica

        def expect_refusal(value, reason):
            result = config("set", "/limits", value, "--merge", "--try", "1s")
            expect(result.returncode != 0 and reason in result.stderr, f"{value} gave {result}")

        def using(rate):
            return [name for name, replica in replicas.items() if replica.lines[-1:] == [f"rate {rate}"]]

        config("set", "/limits", '{"rate":1}')
        expect_refusal('{"rate":2}', "no replica can take part")
        replicas = {f"web-{number}": start(f"web-{number}") for number in range(5)}
        wait_until(lambda: config("answers", "/limits").stdout.count("applied") == 5, "all have answered", PATIENCE)
        expect_refusal('{"rate":"fast"}', "rate")

        for rate, ending in ((3, signal.SIGTERM), (4, signal.SIGKILL)):
            tool = spawn(command("set", "/limits", f'{{"rate":{rate}}}', "--try", "1h", "--replica", "web-2"),
                         stderr=subprocess.DEVNULL)
            stack.callback(end_process, tool)
            wait_until(lambda rate=rate: using(rate) == ["web-2"], "only the named replica has the candidate", PATIENCE)
            end_process(tool, ending)
            wait_until(lambda: len(using(1)) == 5, "the replica has returned to the stored value", PATIENCE)

        tool = Speaker(command("set", "/limits", '{"rate":0}', "--try", "1h"))
        stack.callback(tool.end)
        stopped = wait_until(lambda: [name for name, replica in replicas.items() if replica.process.poll()],
                             "a replica has crashed", PATIENCE)[0]
        replicas[stopped] = start(stopped)
        expect(tool.process.wait(PATIENCE) != 0, "the value that crashes its reader was published")
        wait_until(lambda: len(using(1)) == 5 and any(stopped in line for line in tool.errors),
                   "the tool has named the replica, and all five run", PATIENCE)
        expect(config("get", "/limits").stdout.strip() == '{"rate":1}', "the stored value has changed")

        result = config("set", "/limits", '{"rate":200}', "--merge", "--try", "1s")
        expect(result.returncode == 0 and "trying the value on web-" in result.stderr, f"the good value gave {result}")
        wait_until(lambda: len(using(200)) == 5, "all five have the good value", PATIENCE)
        expect(all(replica.process.poll() is None for replica in replicas.values()), "a second replica has crashed")


CHECKS = [
    ("setting-trials", "a trial keeps bad values from four of five replicas, and a good one reaches all",
     lambda: check("ccc")),
    ("setting-trials-apache", "the same on Apache's servers", lambda: check("aaa"), Trait.SLOW),
]
