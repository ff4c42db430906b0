"""One of three servers with TLS hangs, and new clients must still reach one of the other two at once."""

import time

from .ensemble import Ensemble
from .harness import conclave_tool, expect_timely, free_port
from .keys import Keys, run
from .traits import Trait

COMMANDS = 24
#: The client leaves a silent server after 0.5 s. The rest is for the tool's start and the handshake.
LIMIT_SECONDS = 1.5


def check() -> str:
    keys = Keys()
    with Ensemble("ccc", settings={"maxSessionTimeout": "100000"}) as ensemble:
        ports = {id_: free_port() for id_ in ensemble.ids}
        for id_, port in ports.items():
            ensemble[id_].settings.update(keys.secure_port(port))
        leader = ensemble.start()
        ensemble.pause(next(id_ for id_ in ensemble.ids if id_ != leader))
        servers = ",".join(f"localhost:{port}" for port in ports.values())
        seconds = []
        for number in range(COMMANDS):
            begin = time.monotonic()
            run(conclave_tool(), "shell", "--server", servers, *keys.options,
                "--session-timeout", ("10s", "30s", "100s")[number % 3], "ls", "/")
            seconds.append(time.monotonic() - begin)
    text = f"the slowest of {COMMANDS} commands took {max(seconds):.2f} s"
    expect_timely(max(seconds) <= LIMIT_SECONDS, text)
    return text


CHECKS = [("tls-silent-server", "a new client with TLS gets past a hung server within about a second", check,
           Trait.SLOW | Trait.ALONE)]
