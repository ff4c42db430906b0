"""A relay before a quorum port that reads the packets, and strikes at one of them."""

import contextlib
import enum
import select
import socket
import threading
import time
from collections.abc import Callable

from .. import jute, proxy


class Packet(enum.IntEnum):
    """Kinds of quorum packets, with their numbers on the wire."""

    NEWLEADER = 10
    FOLLOWERINFO = 11
    DIFF = 13
    SNAP = 15
    LEADERINFO = 17
    ACKEPOCH = 18


class Strike:
    """The one fault of a round. It hits the server whose quorum port first sees the packet while the strike is armed."""

    def __init__(self, packet: Packet | None, fault: Callable[[int], None]) -> None:
        self.packet, self.fault = packet, fault
        self.is_armed = False
        #: Whether the victim's quorum port says nothing more after the strike, and whether it hears nothing more.
        self.mutes, self.deafens = False, False
        self.victim, self.moment = 0, 0.0
        self.has_struck = threading.Event()
        self._lock = threading.Lock()

    def hit(self, server: int) -> bool:
        """False if another hit came first."""
        with self._lock:
            if self.victim:
                return False
            self.victim, self.moment = server, time.time()
            self.fault(server)
            self.has_struck.set()
            return True


class Packets:
    """Finds the packets in one direction of a connection, up to a snapshot, which has no frame."""

    def __init__(self) -> None:
        self._rest: bytes | None = b""

    def end_of(self, wanted: Packet | None, data: bytes) -> int | None:
        """Takes the next bytes. If a packet of the wanted kind ends in them, returns where."""
        if self._rest is None:
            return None
        reader, earlier_bytes, found = jute.Reader(self._rest + data), len(self._rest), None
        while True:
            begin = reader.at
            try:
                kind = reader.int()
                reader.long()
                reader.buffer()
                reader.vector(reader.identity)
            except jute.Short:
                self._rest = reader.data[begin:]
                return found
            if kind == wanted and found is None:
                found = reader.at - earlier_bytes
            if kind == Packet.SNAP:
                self._rest = None
                return found


class Tap(proxy.Proxy):  # type: ignore[misc]
    """Leads to the quorum port of one server."""

    def __init__(self, server: int, target: int, strike: Strike) -> None:
        self.server, self.strike = server, strike
        super().__init__(target)

    def close(self) -> None:
        # Closing alone does not wake the thread that accepts.
        self.listener.shutdown(socket.SHUT_RDWR)
        super().close()

    def _relay(self, learner: socket.socket, leader: socket.socket) -> None:
        packets = {learner: Packets(), leader: Packets()}
        # Either end may break the connection, and the end of the round closes it under this thread.
        with learner, leader, contextlib.suppress(OSError, ValueError):
            for end in packets:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                for source in select.select(list(packets), [], [])[0]:
                    data = source.recv(1 << 16)
                    if not data and source is leader and self._is_struck and self.strike.mutes:
                        del packets[leader]
                    elif not data:
                        return
                    else:
                        passing = self._passing(data, packets[source], source is leader)
                        (learner if source is leader else leader).sendall(passing)

    @property
    def _is_struck(self) -> bool:
        return self.strike.victim == self.server

    def _passing(self, data: bytes, packets: Packets, is_from_leader: bool) -> bytes:
        strike = self.strike
        end = None if strike.victim else packets.end_of(strike.packet, data)
        if end is not None and strike.is_armed and strike.hit(self.server) and is_from_leader:
            # The leader hangs directly behind this packet, though it may have written more in the same call.
            return data[:end]
        return b"" if self._is_struck and (strike.mutes if is_from_leader else strike.deafens) else data
