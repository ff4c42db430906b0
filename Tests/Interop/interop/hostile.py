"""Bad input on the client port: each gets what the protocol says, others go on undisturbed, memory stays bounded.

A prober reads and writes through all of it and measures how long it waits. Where Apache's server survives the same
input, it gets it too, and the visible outcome (reply bytes, or closed) must be the same.
"""

import socket
import threading

from .generator import COMPUTED
from .harness import *
from .jute import *
from .tolerated import excuse
from .traits import Trait, having


class Prober(threading.Thread):
    """A well-behaved client: sets and reads one node, notes the longest wait and the first trouble."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.connection = open_session(port, timeout=30_000)
        self.connection.ask(CREATE, create_("/prober", b"0"))
        self.ended, self.count, self.slowest, self.trouble, self.waits = threading.Event(), 0, 0.0, None, []

    def run(self):
        try:
            while not self.ended.is_set():
                begin = time.monotonic()
                value = b"%d" % self.count
                error, _ = self.connection.ask(SET_DATA, set_data_("/prober", value))
                again, found = self.connection.ask(GET_DATA, path_watch_("/prober"))
                if error or again or found[0] != value:
                    self.trouble = f"set {error}, get {again} {found!r:.200}"
                    return
                wait = time.monotonic() - begin
                self.waits.append(wait)
                self.slowest = max(self.slowest, wait)
                self.count += 1
                self.ended.wait(0.002)
        except (Closed, TimeoutError, ConnectionError, ValueError) as problem:
            self.trouble = repr(problem)

    def finish(self):
        self.ended.set()
        self.join(30)
        expect(self.trouble is None, f"the well-behaved client was disturbed: {self.trouble}")
        expect(self.count > 3, f"the well-behaved client got only {self.count} answers")
        ordered = sorted(self.waits)
        return (f"{self.count} undisturbed turns, median {ordered[len(ordered) // 2] * 1000:.1f} ms, "
                f"slowest {self.slowest * 1000:.0f} ms")


def outcome(port, data, connected, whole):
    """What the server does with these bytes: the payloads it sends (times and session ids aside), and whether it closes.

    The end of the reaction is known by the answer to a ping behind the bytes, by the answer to a connect, or by the
    close. Input that is not whole is ended by closing our direction.
    """
    connection = Connection(port, timeout=5)
    if connected:
        connection.connect(timeout=30_000)
        try:
            connection.send(data + frame_(int_(-2) + int_(PING)))
        except Closed:
            return ["closed"]
    elif data:
        connection.send(data)
    if not whole:
        connection.socket.shutdown(socket.SHUT_WR)
    seen = []
    try:
        while True:
            payload = connection.frame()
            if not connected:
                seen.append(f"a frame of {len(payload)} bytes, timeout {int.from_bytes(payload[4:8], 'big')}")
                if payload[4:8] != bytes(4):
                    break
                continue
            if payload[:4] == int_(-2):
                seen.append("ping answered")
                break
            # The zxid differs between servers that lived different lives.
            seen.append(payload[:4] + payload[12:] if len(payload) >= 16 else payload)
            if payload[4:12] == long_(-1) and payload[12:16] == int_(-6):
                # Then it closes, at Apache's server sometimes after the ping.
                seen.append("closed" if connection.closed_by_server(2) else "left open")
                break
    except Closed:
        seen.append("closed")
    except TimeoutError:
        seen.append("silence")
    connection.close()
    return seen


def frames_to_compare():
    """(name, bytes after a connect): what both servers must treat alike."""
    request = lambda operation, body=b"", xid=1: frame_(int_(xid) + int_(operation) + body)
    yield "length one too long", frame_(bytes(MAXIMUM_FRAME + 1))
    yield "length 2^31-1", int_(0x7FFFFFFF)
    yield "length negative", int_(-1)
    yield "length -2^31", int_(-0x80000000)
    yield "garbage", bytes(range(255, 55, -1))
    yield "text", b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"
    yield "empty frame", frame_(b"")
    for size in range(1, 8):
        yield f"header cut at {size}", frame_((int_(1) + int_(EXISTS))[:size])
    for operation in (10, 23, 99, 108, 255, 65_536, -2, -3, -12, 0x7FFFFFFF, -0x80000000):
        yield f"unknown operation {operation}", request(operation)
    for entry in COMPUTED["path_validation"]:
        if not entry["valid"] and entry["path"] != "":
            path = entry["path"]
            yield f"create {path!r}", request(CREATE, create_(path))
            yield f"create2 {path!r}", request(CREATE2, create_(path))
            yield f"delete {path!r}", request(DELETE, path_version_(path))
            yield f"set {path!r}", request(SET_DATA, set_data_(path, b""))
            yield f"get {path!r}", request(GET_DATA, path_watch_(path))
            yield f"exists {path!r}", request(EXISTS, path_watch_(path, True))
            yield f"multi {path!r}", request(MULTI, multi_([(CREATE, create_(path))]))
    for path in (None, ""):
        for operation, body in ((CREATE, create_(path)), (CREATE2, create_(path)), (DELETE, path_version_(path)),
                                (SET_DATA, set_data_(path, b"")), (SET_ACL, set_acl_(path, OPEN)),
                                (EXISTS, path_watch_(path)), (GET_DATA, path_watch_(path)),
                                (GET_CHILDREN, path_watch_(path)), (GET_ACL, string_(path)),
                                (GET_ALL_CHILDREN_NUMBER, string_(path)),
                                (MULTI, multi_([(SET_DATA, set_data_(path, b""))])),
                                (MULTI, multi_([(DELETE, path_version_(path))]))):
            if path == "" and operation in (EXISTS, GET_DATA, GET_CHILDREN, GET_ACL, GET_ALL_CHILDREN_NUMBER):
                continue  # Reads the root: its Stat differs between servers with different pasts.
            yield f"operation {operation} on {path!r}", request(operation, body)
    bodies = ((CREATE, create_("/cut", b"data")), (CREATE2, create_("/cut", b"data")),
              (CREATE_CONTAINER, create_("/cut", b"data", flags=4)), (CREATE_TTL, create_ttl_("/cut", b"", OPEN, 5, 1)),
              (DELETE, path_version_("/cut")), (SET_DATA, set_data_("/cut", b"data")), (SET_ACL, set_acl_("/cut", OPEN)),
              (GET_DATA, path_watch_("/cut")), (EXISTS, path_watch_("/cut")), (GET_CHILDREN, path_watch_("/cut")),
              (MULTI, multi_([(CREATE, create_("/cut")), (DELETE, path_version_("/cut"))])),
              (MULTI_READ, multi_([(GET_DATA, path_watch_("/cut"))])), (ADD_WATCH, string_("/cut") + int_(0)),
              (SET_WATCHES, long_(1) + 3 * vector_(["/cut"], string_)), (REMOVE_WATCHES, string_("/cut") + int_(3)))
    for operation, body in bodies:
        for cut in range(len(body)):
            # A create that is cut behind its ACL lacks only the flags; still short.
            yield f"operation {operation} cut at {cut} of {len(body)}", request(operation, body[:cut])
    for count in (-2, -0x80000000, 0x7FFFFFFF, 100_000_000):
        yield f"path of {count} bytes", request(CREATE, int_(count) + b"/x")
        yield f"data of {count} bytes", request(CREATE, string_("/x") + int_(count) + b"abc")
        yield f"ACL of {count} entries", request(CREATE, string_("/x") + buffer_(b"") + int_(count) + acl_(OPEN[0]))
        yield f"setWatches of {count} paths", request(SET_WATCHES, long_(0) + int_(count) + string_("/x"))
    yield "bad UTF-8", request(GET_DATA, buffer_(b"/\xff\xfe\xc3") + b"\0")
    yield "bad UTF-8 create", request(CREATE, buffer_(b"/\xc3") + create_("/x")[6:])
    yield "auth of an unknown scheme", request(AUTH, int_(0) + string_("nosuch") + buffer_(b"x"), xid=-4)
    yield "auth cut", request(AUTH, int_(0) + string_("digest"), xid=-4)
    yield "a multi that never ends", request(MULTI, multi_([(DELETE, path_version_("/cut"))])[:-9])


def connects_to_compare():
    """(name, first bytes of a connection, whether they are a whole frame)."""
    good = connect_()
    for cut in range(len(good) - 1):
        yield f"connect cut at {cut}", frame_(good[:cut]), True
    yield "connect of an unfinished frame", frame_(good)[:20], False
    yield "connect with a password of -1", frame_(connect_(password=None)), True
    yield "connect with a long password", frame_(connect_(password=bytes(10_000))), True
    yield "connect with a password length of 2^31-1", frame_(good[:24] + int_(0x7FFFFFFF) + bytes(16)), True
    yield "connect with a negative password length", frame_(good[:24] + int_(-5) + bytes(16)), True
    yield "connect from the future", frame_(connect_(last_zxid=1 << 60)), True
    yield "connect with a wrong password", frame_(connect_(session=0x1234, password=b"\x01" * 16)), True
    yield "connect with an unknown session", frame_(connect_(session=0x1234, password=session_password(0x1234))), True
    yield "connect with a timeout below zero", frame_(connect_(timeout=-1)), True
    yield "connect with bytes behind", frame_(good + b"more"), True
    yield "connect with version 7", frame_(connect_(version=7)), True
    yield "connect length too long", int_(MAXIMUM_FRAME + 1) + bytes(50), True
    yield "connect length negative", int_(-7), True
    yield "connect length 0", int_(0), False
    yield "a request instead of a connect", frame_(int_(1) + int_(EXISTS) + path_watch_("/")), True
    yield "nothing at all", b"", False
    yield "half a length", b"\0\0", False


def check_frames():
    differences, count, excused = [], 0, {}
    with Apache() as apache, Ours() as ours:
        prober = Prober(ours.port)
        prober.start()
        before = ours.resident_kilobytes()
        for connected, source in ((True, frames_to_compare()), (False, connects_to_compare())):
            for name, data, *rest in source:
                count += 1
                whole = rest[0] if rest else True
                results = [outcome(server.port, data, connected, whole) for server in (apache, ours)]
                if results[0] != results[1]:
                    reason = excuse(name, *results)
                    if reason:
                        excused[reason] = excused.get(reason, 0) + 1
                    else:
                        differences.append(f"{name}: apache {results[0]!r:.300}, ours {results[1]!r:.300}")
                expect(ours.alive(), f"{name} ended our server: {ours.log_tail()}")
                expect(apache.alive(), f"{name} ended Apache's server: {apache.log_tail()}")
        told = prober.finish()
        grown = ours.resident_kilobytes() - before
        expect(proving() or grown < 64 * 1024, f"memory grew by {grown} KiB")
        wait_until(lambda: ours.metrics().get("zk_num_alive_connections") in ("1", "2"), "the connections are gone", 20)
    if differences:
        raise Failure(f"{len(differences)} of {count} differ\n" + "\n".join(differences[:40]))
    return f"{count} inputs; {told}; memory +{grown // 1024} MiB" + "".join(
        f"\ntolerated {number} ×: {reason.split(';')[0]}" for reason, number in excused.items())


def proving():
    from . import harness
    return harness.proving


def check_poison():
    """What ends Apache's 3.8.0 server or poisons its log. Ours answers with an error, lives, and starts again."""
    if proving():
        raise Skipped("Apache's server does not survive this")
    with Ours(settings={"extendedTypesEnabled": "true", "enforceQuota": "true"}) as server:
        prober = Prober(server.port)
        prober.start()

        def answer(operation, body=b""):
            connection = open_session(server.port)
            try:
                return connection.call(operation, body).error
            except Closed:
                return "closed"
            finally:
                connection.close()
        expect_equal(answer(CHECK, path_version_("/")), -6, "a bare check")
        for flags in (0, 1, 2, 3, 4):
            expect_equal(answer(CREATE_TTL, create_ttl_("/poison", b"", OPEN, flags, -1)), -8,
                         f"createTTL with the flags {flags} and a ttl of -1")
        expect(answer(CREATE_SESSION, int_(1000)) in (-6, -8, "closed"), "a client's createSession")
        expect(answer(-1) in (-6, -8, "closed"), "a client's error transaction")
        expect(answer(DELETE_CONTAINER, string_("/prober")) == -8, "a client's deleteContainer")
        # Quota nodes that say nothing sensible.
        quota = open_session(server.port)
        quota.ask(CREATE, create_("/q", b""))
        quota.ask(CREATE, create_("/zookeeper/quota/q", b""))
        for number, text in enumerate((b"nonsense", b"", None, b"count=x,bytes=y", b"=,=", b"count=99999999999999999999",
                                       b"\xff\xfe", b"count", b"count=1,bytes=2=;byteHardLimit", b",;,;")):
            for name in ("zookeeper_limits", "zookeeper_stats"):
                path = f"/zookeeper/quota/q/{name}"
                quota.ask(CREATE, create_(path, b"count=5,bytes=5"))
                quota.ask(SET_DATA, set_data_(path, text))
                quota.ask(CREATE, create_(f"/q/{number}-{name}", b"x"))
                quota.ask(SET_DATA, set_data_(f"/q/{number}-{name}", b"y"))
                quota.ask(DELETE, path_version_(path))
                quota.ask(CREATE, create_(path, text))
                quota.ask(CREATE, create_(f"/q/{number}-{name}-again", b"x"))
                quota.ask(DELETE, path_version_(path))
        quota.close_session()
        told = prober.finish()
        before = open_session(server.port)
        tree = dump_tree(before)
        before.close_session()
        server.kill()
        server.start()
        after = open_session(server.port)
        expect_equal(dump_tree(after), tree, "the tree after a restart")
        after.close_session()
        expect_equal(server.metrics().get("zk_digest_mismatches_count", "0"), "0", "digest mismatches")
        return told


def check_silent():
    """Connections that say nothing are closed in time; others that stop in mid-frame too."""
    with Ours(settings={"nio.sessionlessCnxnTimeout": "1000"}) as server:
        prober = Prober(server.port)
        prober.start()
        half = frame_(connect_())[:10]
        silent = [socket.create_connection(("127.0.0.1", server.port)) for _ in range(300)]
        for index, one in enumerate(silent):
            if index % 2:
                one.sendall(half)
        begin = time.monotonic()
        for one in silent:
            one.settimeout(max(0.1, 15 - (time.monotonic() - begin)))
            try:
                left = one.recv(1)
            except ConnectionResetError:
                left = b""
            except socket.timeout:
                raise Failure("a connection that never sent anything is still open after 15 s")
            expect(left == b"", "a silent connection was answered")
            one.close()
        took = time.monotonic() - begin
        return f"300 closed after {took:.1f} s; {prober.finish()}"


def check_never_reading():
    """Clients that ask for megabytes and never read: bounded memory, others undisturbed, then closed or harmless."""
    with Ours() as server:
        writer = open_session(server.port)
        writer.ask(CREATE, create_("/large", b"x" * 1_000_000))
        for number in range(2000):
            writer.post(CREATE, create_(f"/large/{number:05}-" + "n" * 80))
        for number in range(2000):
            writer.reply()
        prober = Prober(server.port)
        prober.start()
        before = server.resident_kilobytes()
        greedy = []
        requests = b"".join(frame_(int_(xid) + int_(GET_DATA) + path_watch_("/large")) +
                            frame_(int_(xid) + int_(GET_CHILDREN2) + path_watch_("/large")) for xid in range(1, 400))
        for _ in range(30):
            connection = Connection(server.port)
            connection.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            connection.connect(timeout=4000)
            connection.socket.setblocking(False)
            greedy.append(connection)
        deadline = time.monotonic() + 4
        peak, sent = before, [0] * len(greedy)
        while time.monotonic() < deadline:
            for index, connection in enumerate(greedy):
                try:
                    sent[index] += connection.socket.send(requests[sent[index] % len(requests):][:65_536])
                except OSError:
                    pass
            peak = max(peak, server.resident_kilobytes())
            time.sleep(0.005)
        told = prober.finish()
        expect(server.alive(), f"our server ended: {server.log_tail()}")
        # 30 connections with at most 4 MiB of output each, a frame of input each, and slack of the allocator.
        limit = 30 * (4 + 2) * 1024 + 64 * 1024
        if server.kind == "conclave":
            expect(peak - before < limit, f"memory grew by {(peak - before) // 1024} MiB, limit {limit // 1024} MiB")
        for connection in greedy:
            connection.close()
        wait_until(lambda: int(server.metrics().get("zk_num_alive_connections", "99")) <= 3, "the greedy ones are gone", 20)
        # Many small answers that nobody reads: watches that fire.
        watchers = []
        for _ in range(20):
            connection = Connection(server.port)
            connection.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            connection.connect(timeout=30_000)
            connection.call(ADD_WATCH, string_("/large") + int_(1))
            watchers.append(connection)
        before = server.resident_kilobytes()
        for start in range(0, 20_000, 500):
            for number in range(500):
                writer.post(SET_DATA, set_data_("/large/00000-" + "n" * 80, b"%d" % number))
            for number in range(500):
                expect_equal(writer.reply().error, 0, "a set beside watchers who never read")
        grown = server.resident_kilobytes() - before
        if server.kind == "conclave":
            expect(grown < 20 * 5 * 1024 + 64 * 1024, f"memory grew by {grown // 1024} MiB for unread events")
        for connection in watchers:
            connection.close()
        writer.close_session()
        return f"{told}; peak +{(peak - before) // 1024} MiB"


def check_connections():
    """10,000 connections opened and dropped: at different points of their life, some by reset."""
    total = int(os.environ.get("INTEROP_CONNECTIONS", "10000"))
    with Ours() as server:
        prober = Prober(server.port)
        prober.start()
        before, descriptors = server.resident_kilobytes(), server.open_descriptors()
        connect = frame_(connect_(timeout=4000))
        request = frame_(int_(1) + int_(GET_DATA) + path_watch_("/prober", True))
        opened = []
        refused = 0
        for number in range(total):
            one = socket.socket()
            one.settimeout(10)
            try:
                one.connect(("127.0.0.1", server.port))
            except OSError as problem:
                one.close()
                refused += 1
                expect(refused < 10, f"connection {number} refused: {problem}")
                continue
            kind = number % 5
            if kind == 1:
                one.sendall(connect[:7])
            elif kind == 2:
                one.sendall(connect)
            elif kind == 3:
                one.sendall(connect + request * 3)
            elif kind == 4:
                # Closed with a reset instead of an end.
                one.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            opened.append(one)
            if len(opened) >= 200:
                for each in opened:
                    each.close()
                opened = []
        for each in opened:
            each.close()
        told = prober.finish()
        expect(server.alive(), f"our server ended: {server.log_tail()}")
        wait_until(lambda: int(server.metrics().get("zk_num_alive_connections", "9999")) <= 2,
                   "all connections are gone", 60, 0.1)
        wait_until(lambda: server.open_descriptors() <= descriptors + 3, "all descriptors are given back", 20, 0.1)
        wait_until(lambda: int(server.metrics().get("zk_global_sessions", "9999")) <= 1, "all sessions expired", 60, 0.2)
        grown = server.resident_kilobytes() - before
        if server.kind == "conclave":
            expect(grown < 100 * 1024, f"memory grew by {grown // 1024} MiB")
        return f"{total} connections; {told}; memory +{grown / 1024:.0f} MiB"


def check_limits():
    """maxClientCnxns counts per address; the surplus is closed, the others stay."""
    with Ours(settings={"maxClientCnxns": "20"}) as server:
        kept = [open_session(server.port) for _ in range(15)]
        extra, refused = [], 0
        for _ in range(20):
            connection = Connection(server.port, timeout=5)
            try:
                connection.connect(timeout=10_000)
                extra.append(connection)
            except Closed:
                refused += 1
        expect(refused >= 14, f"only {refused} of 20 connections too many were refused")
        for connection in kept:
            expect_equal(connection.ping().error, 0, "a ping within the limit")
        for connection in kept + extra:
            connection.close_session()
        again = wait_until(lambda: _opens(server.port), "room again", 10)
        again.close_session()
        return f"{refused} refused"


def _opens(port):
    try:
        return open_session(port)
    except (Closed, OSError):
        return None


def check_order():
    """Requests that fail at once are answered behind what was sent before them, on the same connection."""
    last = {
        "a read of a null path": (GET_DATA, path_watch_(None)), "a write to a null path": (SET_DATA, set_data_(None, b"")),
        "a create without a path": (CREATE, create_(None)), "a delete that is cut": (DELETE, b"\0"),
        "a multiRead of a null path": (MULTI_READ, multi_([(GET_DATA, path_watch_(None))])),
        "a sync of a null path": (SYNC, string_(None)), "a sync that is cut": (SYNC, b"\0\0"),
        "getACL of a null path": (GET_ACL, string_(None)), "a multi that is cut": (MULTI, b"\0\0"),
        "getEphemerals that is cut": (GET_EPHEMERALS, b""), "a bare check": (CHECK, path_version_("/")),
        "a TTL node": (CREATE_TTL, create_ttl_("/t", b"", OPEN, 5, 10)), "setWatches that is cut": (SET_WATCHES, b"\0"),
        "addWatch of no mode": (ADD_WATCH, string_("/") + int_(7)), "reconfig": (RECONFIG, b""),
        "removeWatches": (REMOVE_WATCHES, string_("/") + int_(3)), "whoAmI": (WHO_AM_I, b""),
        "deleteContainer": (DELETE_CONTAINER, string_("/")), "the end": (CLOSE_SESSION, b""),
    }
    first = {"a create": (CREATE, create_("/p-", b"", flags=2)), "a failing create": (CREATE, create_("/no/x")),
             "a read": (GET_DATA, path_watch_("/")), "a sync": (SYNC, string_("/"))}
    problems, count = [], 0
    with Ours() as server:
        for late, request in last.items():
            if proving() and late == "a bare check":
                continue
            for early, before in first.items():
                connection = open_session(server.port)
                requests = [(CREATE, create_("/q-", b"", flags=2)), before, request]
                connection.send(b"".join(frame_(int_(xid) + int_(operation) + body)
                                         for xid, (operation, body) in enumerate(requests, 1)))
                found = [connection.reply().xid for _ in requests]
                count += 1
                if found != [1, 2, 3]:
                    problems.append(f"{late} behind {early}: answered in the order {found}")
                connection.close()
    if problems:
        raise Failure("\n".join(problems))
    return f"{count} orders"


CHECKS = having(Trait.ALONE, [
    ("hostile-order", "requests that fail at once do not overtake others", check_order),
    ("hostile-frames", "bad frames get what Apache's server gives, others go on", check_frames),
    ("hostile-poison", "what ends Apache's server does not end ours", check_poison),
    ("hostile-silent", "connections that never send are closed", check_silent),
    ("hostile-unread", "clients that never read cost bounded memory", check_never_reading),
    ("hostile-connections", "10,000 connections opened and dropped", check_connections),
    ("hostile-limit", "maxClientCnxns holds", check_limits),
])
