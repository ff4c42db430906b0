"""TLS at the client port: others' clients at our server, our client at Apache's, bad handshakes, and very many at once."""

import resource
import selectors

from .keys import *
from .traits import Trait


def check_clients():
    from kazoo.security import CREATOR_ALL_ACL
    keys, port = Keys(), free_port()
    with Ours(settings={**keys.secure_port(port), "client.portUnification": "true",
                        "ssl.enabledProtocols": "TLSv1.2,TLSv1.3"}) as server:
        properties = {"zookeeper.client.secure": "true", "zookeeper.ssl.trustStore.location": keys.trust,
                      "zookeeper.clientCnxnSocket": "org.apache.zookeeper.ClientCnxnSocketNetty",
                      "zookeeper.ssl.keyStore.location": keys.client}
        expect_equal(java_client(properties, "create", f"localhost:{port}", "/java"), "x509:CN=admin\n", "Java's node")
        for one in (port, server.port):
            with kazoo(one, use_ssl=True, ca=keys.trust, certfile=keys.client, keyfile=keys.client) as client:
                expect_equal(len(client.get("/java")[0]), 500_000, "what kazoo reads")
                path = client.create("/kazoo", sequence=True, acl=CREATOR_ALL_ACL)
                expect_equal(client.get_acls(path)[0][0].id.id, "CN=admin", "kazoo's node")
        expect_equal(open_session(server.port).call(GET_DATA, path_watch_("/java")).error, -102, "a read without TLS")
        for version in ("-tls1_2", "-tls1_3"):
            words = ["openssl", "s_client", "-connect", f"127.0.0.1:{port}", "-CAfile", keys.trust, "-ign_eof", version,
                     "-verify_return_error"]
            for option, wanted in (("-sess_out", "New, "), ("-sess_in", "Reused, ")):
                text = run(*words, "-cert", keys.client, option, keys.path("session"), given="ruok")
                expect("imok" in text and wanted in text, f"s_client {version} {option}: {text[-1500:]}")
            expect("imok" not in run(*words, given="ruok", status=1), "an answer without a certificate")


def check_apache():
    keys, port = Keys(), free_port()
    # As Java wrote it before 8u301.
    old = keys.path("old.p12")
    run("openssl", "pkcs12", "-export", "-legacy", "-in", keys.client, "-passout", "pass:secret", "-out", old)
    with Apache(settings=keys.secure_port(port)):
        shell(port, *keys.options, "create", "/ours", "x" * 100_000)
        found = shell(port, "--tls-ca", keys.trust, "--tls-cert", old, "getAcl", "/ours", host="localhost",
                      env={**os.environ, "CONCLAVE_TLS_PASSWORD": "secret"})
        expect("'x509,'CN=admin" in found, f"the list of our client's node: {found}")
        run(conclave_tool(), "lock", "--server", f"localhost:{port}", *keys.options, "/lock", "--", "true")


def check_subjects():
    keys, port, chance = Keys(), free_port(), random.Random(16)
    types = ["CN", "O", "OU", "L", "ST", "street", "UID", "SN", "title"]

    def attribute(kind):
        return kind + "=" + "".join("\\" + one for one in chance.choices('ab  ,=+<>#;"\\/ü漢', k=chance.randint(1, 6)))
    subjects = ["/C=DE/DC=example/emailAddress=a@example.org/serialNumber=42"]
    for _ in range(30):
        subjects.append("".join("/" + "+".join(map(attribute, chance.sample(types, chance.randint(1, 2))))
                                for _ in range(chance.randint(1, 4))))
    texts = [run("openssl", "req", "-x509", "-utf8", "-subj", subject, "-key", keys.client, "-CA", keys.path("ca-key.pem"))
             for subject in subjects]
    wanted = java_client({}, "subjects", secret_file("".join(texts))).split("\n")[:-1]
    expect_equal(len(wanted), len(texts), "subjects that Java has read")
    with Ours(settings=keys.secure_port(port)):
        for number, (text, name) in enumerate(zip(texts, wanted)):
            session, path = keys.session(port, secret_file(text)), f"/{number}"
            expect_equal(session.call(CREATE, create_(path, acl=[(31, "x509", name)])).error, 0, f"a list with {name}")
            reply = session.call(GET_ACL, string_(path))
            expect(reply.error == 0 and string_(name) in reply.body, f"{name} is {session.ask(WHO_AM_I)}")
            session.close()
    return f"{len(texts)} subjects"


def stalled(keys, port, flights, chance):
    """A connection that has sent so many flights of a handshake, and a part of the next one."""
    plain = socket.create_connection(("127.0.0.1", port), PATIENCE)
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    engine = keys.context().wrap_bio(incoming, outgoing, server_hostname="localhost")
    for flight in range(flights + 1):
        while not outgoing.pending:
            try:
                engine.do_handshake() if flight < 2 else engine.write(frame_(connect_()))
            except ssl.SSLWantReadError:
                if not outgoing.pending:
                    piece = plain.recv(1 << 16)
                    expect(piece, "the server ended a good handshake")
                    incoming.write(piece)
        data = outgoing.read()
        plain.sendall(data if flight < flights else data[:chance.choice([0, chance.randrange(len(data))])])
    return plain


def check_garbage():
    keys, port, chance = Keys(), free_port(), random.Random(16)
    with Conclave(settings=keys.secure_port(port)) as server:
        good = keys.session(port)
        descriptors, held = server.open_descriptors(), []
        for number in range(300):
            plain = stalled(keys, port, number % 3, chance)
            held.append(plain)
            way = number // 3 % 4
            if way == 1:
                with contextlib.suppress(OSError):
                    plain.sendall(chance.randbytes(chance.choice([1, 100, 20_000])))
            elif way > 1:
                plain.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", way - 2, 0))
                plain.close()
            expect_equal(good.ping().error, 0, f"a ping after {number} bad handshakes")
        keys.session(port).close_session()
        for plain in held:
            plain.close()
        wait_until(lambda: server.open_descriptors() <= descriptors, "the server has closed them all", PATIENCE)
        metrics = server.metrics()
        expect_equal(metrics["zk_outstanding_tls_handshake"], "0", "handshakes under way")
        expect(int(metrics["zk_unsuccessful_handshake"]) >= 100, f"failed handshakes: {metrics}")
        expect(int(metrics["zk_conclave_client_certificate_end_seconds"]) > time.time(), "the certificate's end")


def check_two_commands():
    keys = Keys()
    with open(keys.path("quorum.log"), "w+") as log:
        quorum = spawn([conclave_tool(), "quorum", "--tls", keys.folder, "--base-port", "0", "--data-dir",
                        temporary_folder()], stdout=log, stderr=log)

        def announced():
            with open(log.name) as file:
                text = file.read()
            expect(quorum.poll() is None, f"the quorum has ended: {text}")
            return re.search(r"serving clients on (\S+)\n", text)
        hosts = wait_until(announced, "the quorum serves", PATIENCE).group(1).split(",")
    for number, host in enumerate(hosts, 1):
        found = run(conclave_tool(), "counter", "add", "/count", "--server", host, *keys.options)
        expect_equal(found, f"{number}\n", "the counter")
        expect(not word(int(host.split(":")[1]), "ruok"), "an answer without TLS")
    end_process(quorum, signal.SIGTERM)


def greeted(context):
    """A client's engine, with its first flight ready to be sent."""
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    engine = context.wrap_bio(incoming, outgoing, server_hostname="localhost")
    with contextlib.suppress(ssl.SSLWantReadError):
        engine.do_handshake()
    return engine, incoming, outgoing


def rush(engines, port, sessions, timeout):
    """All connect at once, each with a full handshake; returns their sockets and their sessions.

    The engines are made before: that takes this one process longer than a server waits for a handshake. A client that loses
    its place comes again.
    """
    def client(engine, incoming, outgoing, session, password, tries=5):
        plain = socket.socket()
        plain.setblocking(False)
        plain.connect_ex(("127.0.0.1", port))
        yield plain.fileno(), selectors.EVENT_WRITE
        request, answer = frame_(connect_(timeout=timeout, session=session, password=password)), b""
        try:
            while not answer:
                plain.sendall(outgoing.read())
                yield plain.fileno(), selectors.EVENT_READ
                if not incoming.write(plain.recv(1 << 16)):
                    raise ConnectionError("closed")
                with contextlib.suppress(ssl.SSLWantReadError):
                    if request:
                        engine.do_handshake()
                        request = request[engine.write(request):]
                    answer = engine.read(100)
        except OSError as error:
            plain.close()
            expect(tries > 1, f"a client is turned away again and again: {error}")
            return (yield from client(*greeted(engine.context), session, password, tries - 1))
        reader = Reader(answer[8:])
        expect(reader.int() > 0, f"session {session:#x} has ended, after {len(done)} had come back")
        done.append((plain, (reader.long(), reader.buffer())))

    done, selector = [], selectors.DefaultSelector()
    for session in sessions:
        steps = client(*engines.pop(), *session)
        selector.register(*next(steps), steps)
    while len(done) < len(sessions):
        ready = selector.select(PATIENCE)
        expect(ready, f"nothing happens after {len(done)} clients")
        for key, _ in ready:
            selector.unregister(key.fd)
            wish = next(key.data, None)
            if wish:
                selector.register(*wish, key.data)
    return zip(*done)


def check_rush():
    count, timeout = int(os.environ.get("INTEROP_CONNECTIONS", 10_000)), 60_000
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    keys, port = Keys(), free_port()
    context = keys.context()
    with Conclave(settings={**keys.secure_port(port), "maxSessionTimeout": timeout}) as server:
        sockets, sessions = rush([greeted(context) for _ in range(count)], port, [(0, bytes(16))] * count, timeout)
        server.kill()
        for one in sockets:
            one.close()
        engines = [greeted(context) for _ in range(count)]
        server.start()
        bystander, pauses, ended = keys.session(port), [], threading.Event()

        def ping():
            while not ended.wait(0.05):
                before = time.monotonic()
                bystander.ping()
                pauses.append(time.monotonic() - before)
        thread, start = threading.Thread(target=ping, daemon=True), time.monotonic()
        thread.start()
        try:
            sockets, again = rush(engines, port, sessions, timeout)
        finally:
            ended.set()
            thread.join()
        seconds = time.monotonic() - start
        expect(set(again) == set(sessions) and bystander.ping().error == 0, "other sessions than before")
        expect_equal(server.metrics()["zk_stale_sessions_expired"], "0", "sessions that have expired")
        return (f"{count} back in {seconds:.1f} s, longest ping {max(pauses, default=0) * 1000:.0f} ms, "
                f"{server.metrics()['zk_unsuccessful_handshake']} handshakes repeated, {server.resident_kilobytes() >> 10} MiB")


CHECKS = [
    ("tls-clients", "Apache's client, kazoo and openssl s_client at our secure port and at one for both", check_clients),
    ("tls-apache", "our client at Apache's secure port", check_apache),
    ("tls-subjects", "random subjects are the identities that Java makes of them", check_subjects),
    ("tls-garbage", "garbage, silence and resets at every state of a handshake disturb nobody", check_garbage),
    ("tls-commands", "conclave certificates and conclave quorum --tls", check_two_commands),
]
LONG_CHECKS = [
    ("hostile-tls-rush", "10,000 clients with TLS come back at once after a restart: no session ends", check_rush,
     Trait.ALONE),
]
