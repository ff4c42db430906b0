"""A server with recipes in use, and what its console says of them."""

import contextlib
import json
import os
import subprocess
import threading
import urllib.parse

from .admin import CONSOLE, fetch, with_admin
from .harness import Conclave, conclave_tool, expect_equal, spawn, wait_until
from .keys import run


class Scene:
    def __init__(self, server):
        self.server, self.clients = server, []
        self.environment = {**os.environ, "CONCLAVE_SERVER": server.hosts}

    def tool(self, *words, **options):
        return run(conclave_tool(), *words, env=self.environment, **options)

    def running(self, *words):
        return spawn([conclave_tool(), *words], env=self.environment, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                     stderr=subprocess.DEVNULL)

    def kazoo(self):
        from kazoo.client import KazooClient
        self.clients.append(KazooClient(self.server.hosts, timeout=40))
        self.clients[-1].start(60)
        return self.clients[-1]

    def waiting(self, call):
        """A call of kazoo that blocks until its client stops."""
        from kazoo.exceptions import KazooException

        def wait():
            with contextlib.suppress(KazooException):
                call()
        threading.Thread(target=wait, daemon=True).start()

    def ask(self, route, body=None, user=None, **values):
        headers = {**CONSOLE, **({"Authorization": f"digest {user}:x"} if user else {})}
        status, answer = fetch(self.server.admin, f"/console/{route}?{urllib.parse.urlencode(values)}", headers, body)
        return status, json.loads(answer)

    def card(self, path, **wanted):
        """Waits until the recipe has these members."""
        def look():
            cards = self.ask("recipes", path=path)[1]["recipes"]
            return cards and wanted.items() <= cards[0].items() and cards[0]
        return wait_until(look, f"{path} has {wanted}", seconds=90, pause=0.05)

    def gauges(self, **wanted):
        def look():
            found = self.server.metrics()
            return all(str(found.get("zk_conclave_" + name)) == str(value) for name, value in wanted.items())
        wait_until(look, f"the gauges are {wanted}", seconds=90, pause=0.1)

    def contended(self, path, kind, holders, waiters):
        """The console and `conclave inspect` agree on this."""
        card = self.card(path, kind=kind, holders=holders, waiters=waiters)
        found = json.loads(self.tool("inspect", path, "--json"))
        expect_equal((found["kind"], [(one["holds"], one["session"]) for one in found["contenders"]]),
                     (kind, [(row["holds"], row["session"]) for row in card["rows"]]), f"inspect {path}")
        return card


@contextlib.contextmanager
def staged():
    with with_admin(Conclave()) as server:
        scene = Scene(server)
        try:
            yield scene
        finally:
            for client in scene.clients:
                client.stop()
                client.close()
