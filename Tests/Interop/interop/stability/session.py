"""A session that pings and reconnects as ZooKeeper's clients do, around the raw connection of the interop checks."""

import contextlib
import threading
import time
from collections.abc import Sequence
from typing import Any

from .. import jute
from ..harness import Failure
from .servers import IDS, Servers, others

#: An operation code and its body.
Request = tuple[int, bytes]
EPHEMERAL = 1
CONNECTION_LOSS, SESSION_EXPIRED, SESSION_MOVED = -4, -112, -118


def creating(paths: Sequence[str], data: bytes = b"", flags: int = 0) -> Request:
    """One transaction that creates all these nodes."""
    return jute.MULTI, jute.multi_([(jute.CREATE, jute.create_(path, data, flags=flags)) for path in paths])


def setting(path: str, size_bytes: int) -> Request:
    return jute.SET_DATA, jute.set_data_(path, b"." * size_bytes)


class Session:
    """It begins at its home server, and moves to another only if it loses its connection. One thread uses it."""

    def __init__(self, servers: Servers, home: int, timeout_seconds: int = 40, retry_seconds: float = 0.2) -> None:
        self.servers, self.home, self.timeout_seconds = servers, home, timeout_seconds
        #: The pause after no server has accepted a connection.
        self.retry_seconds = retry_seconds
        #: The server that it is connected to, or was last.
        self.server = home
        #: 0 before the session is opened, and after its end.
        self.id = 0
        #: When the servers have ended a session that was in use; a new one takes its place.
        self.endings: list[float] = []
        self.slowest_ping_seconds = 0.0
        self._password, self._last_zxid = bytes(16), 0
        self._connection: Any = None

    def send(self, requests: Sequence[Request]) -> bool:
        """Sends all at once and reads the replies. False if there was no connection, or it was lost."""
        if not self._connection and not self._connect():
            return False
        frames = [jute.frame_(jute.int_(-2 if code == jute.PING else xid) + jute.int_(code) + body)
                  for xid, (code, body) in enumerate(requests, 1)]
        try:
            self._connection.send(b"".join(frames))
            errors = {self._connection.reply().error for _ in requests} - {0}
            # The answers to pings that were sent while it waited.
            while self._connection.reminders:
                self._connection.frame()
                self._connection.reminders -= 1
        except (jute.Closed, OSError):
            errors = {CONNECTION_LOSS}
        if errors - {SESSION_EXPIRED, SESSION_MOVED, CONNECTION_LOSS}:
            raise Failure(f"server {self.server} has refused a request of the load with the codes {sorted(errors)}")
        if errors:
            self._disconnect()
        return not errors

    def must(self, requests: Sequence[Request]) -> None:
        """For preparations, during which nothing is meant to fail."""
        if not self.send(requests):
            raise Failure(f"server {self.server} has not answered while the data were prepared")

    def ping(self) -> bool:
        """A ping whose connection is lost counts with the time until then."""
        if not self._connection and not self._connect():
            return False
        begin = time.monotonic()
        is_answered = self.send([(jute.PING, b"")])
        self.slowest_ping_seconds = max(self.slowest_ping_seconds, time.monotonic() - begin)
        return is_answered

    def rest(self, seconds: float, ended: threading.Event) -> None:
        """Does nothing but keep the session."""
        deadline = time.monotonic() + seconds
        while not ended.is_set() and (left := deadline - time.monotonic()) > 0:
            if self.id and not self._connection:
                self._connect()
            elif self._connection and self._is_closed_within(min(left, self.timeout_seconds / 3), ended):
                self._disconnect()
            elif not self._connection:
                ended.wait(left)
            elif left > self.timeout_seconds / 3:
                self.ping()

    def close(self) -> None:
        """Ends the session if it is connected. The next request opens a new one at home."""
        if self._connection:
            # If this is lost, the session ends by its timeout.
            with contextlib.suppress(jute.Closed, OSError):
                self._connection.call(jute.CLOSE_SESSION)
        self._disconnect()
        self.id = 0

    def _is_closed_within(self, seconds: float, ended: threading.Event) -> bool:
        """A real client notices at once that its server is gone, not at its next ping."""
        deadline = time.monotonic() + seconds
        while not ended.is_set() and (left := deadline - time.monotonic()) > 0:
            if self._connection.closed_by_server(min(left, 0.5)):
                return True
        return False

    def _disconnect(self) -> None:
        if self._connection:
            self._last_zxid = max(self._last_zxid, self._connection.last_zxid)
            self._connection.close()
        self._connection = None

    def _connect(self) -> bool:
        """Tries each server once, for a share of the timeout; for a new session, only the home server."""
        for server in (*others(self.server), self.server) if self.id else (self.home,):
            try:
                self._connection = jute.Connection(self.servers.port(server), self.timeout_seconds / len(IDS))
                timeout, id_, password, _ = self._connection.connect(
                    last_zxid=self._last_zxid, timeout=1000 * self.timeout_seconds, session=self.id,
                    password=self._password if self.id else bytes(16))
            except (jute.Closed, OSError):
                self._disconnect()
                continue
            if timeout == 0:
                self.endings.append(time.time())
                self._disconnect()
                self.id = 0
                return False
            # After a third of the timeout in silence it pings, and after another third it gives the server up.
            self._connection.reminds_after = self._connection.timeout = self.timeout_seconds / 3
            self.server, self.id, self._password = server, id_, password
            return True
        time.sleep(self.retry_seconds)
        return False
