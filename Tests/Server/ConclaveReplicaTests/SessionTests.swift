import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire
import Testing

@testable import ConclaveReplica

struct SessionTests {
    @Test(
        "A requested session timeout is clamped to the server's minimum and maximum",
        arguments: [(1, 6000), (10_000, 10_000), (1_000_000, 60_000)])
    func negotiation(asked: Int32, granted: Int32) throws {
        var server = MachineHarness()
        #expect(try server.connect(timeout: asked).session.timeoutMilliseconds == granted)
    }

    @Test("A connect request without the read-only byte gets a response without that byte")
    func oldHandshake() throws {
        var server = MachineHarness()
        let id = server.open()
        server.handshake(
            id,
            ConnectRequest(
                lastZxidSeen: .zero, timeoutMilliseconds: 10_000, session: .none, password: [], readOnly: nil))
        server.sync()
        let response = try server.connectResponse(id)
        #expect(response != nil && response?.readOnly == nil)
    }

    @Test("Session passwords equal those that Apache's server derives from the same session ids")
    func passwords() {
        func hex(_ id: UInt64) -> String {
            SessionPassword.make(for: SessionID(rawValue: Int64(bitPattern: id)))
                .map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
        }
        #expect(hex(1) == "054cc74a37327db215e702e20c73f005")
        #expect(hex(0x0100_0000_0000_0000) == "f22acd4a97e69d6d20a49bb638eadb38")
        #expect(hex(.max) == "20f62cb5648dc2d771471c8a2486a9ee")
    }

    @Test("A session moves to a new connection that presents its password, and the old connection is closed")
    func reattach() throws {
        var server = MachineHarness()
        let (first, session) = try server.connect()
        let second = server.open()
        server.handshake(
            second,
            ConnectRequest(
                lastZxidSeen: .zero, timeoutMilliseconds: 10_000, session: session.session, password: session.password,
                readOnly: false))
        #expect(try server.connectResponse(second)?.session == session.session)
        #expect(server.closed[first] == .sessionMoved(session.session))
        #expect(try server.perform(.create("/a", flags: 1), on: second).header.error == .ok)
    }

    @Test("A wrong session password gets an expired-session response, and the session's connection stays open")
    func wrongPassword() throws {
        var server = MachineHarness()
        let (first, session) = try server.connect()
        let second = server.open()
        server.handshake(
            second,
            ConnectRequest(
                lastZxidSeen: .zero, timeoutMilliseconds: 10_000, session: session.session,
                password: [UInt8](repeating: 1, count: 16), readOnly: false))
        let response = try #require(try server.connectResponse(second))
        #expect(response.timeoutMilliseconds == 0 && response.session == .none)
        #expect(response.password == [UInt8](repeating: 0, count: 16))
        #expect(server.closed[second] == .unknownSession(session.session))
        #expect(server.closed[first] == nil)
    }

    @Test("A client that has seen a higher zxid than the server is closed without a response")
    func clientAhead() throws {
        var server = MachineHarness()
        let id = server.open()
        server.handshake(
            id,
            ConnectRequest(
                lastZxidSeen: Zxid(rawValue: 99), timeoutMilliseconds: 10_000, session: .none, password: [],
                readOnly: false))
        #expect(try server.nextFrame(id) == nil)
        #expect(server.closed[id] != nil)
    }

    @Test("A silent session expires after its timeout, and its ephemeral nodes are deleted")
    func expiry() throws {
        var server = MachineHarness()
        let (client, session) = try server.connect(timeout: 6000)
        let watcher = try server.connect(timeout: 60_000).id
        _ = try server.perform(.create("/e", flags: 1), on: client)
        _ = try server.perform(.exists(path: "/e", watch: true), on: watcher)
        var elapsed: Int64 = 0
        while server.unsynced.isEmpty {
            server.advance(milliseconds: 500)
            elapsed += 500
            server.send(.ping, on: watcher, xid: ReservedXid.ping)
            _ = try server.next(watcher)
        }
        #expect(elapsed == 6500)
        #expect(server.unsynced.first?.change == .closeSession(paths: ["/e"]))
        server.sync()
        #expect(try server.events(watcher).map(\.type) == [WatchEvent.Kind.deleted.rawValue])
        #expect(server.closed[client] == .sessionEnded(session.session))
        #expect(server.machine.tree.sessions[session.session] == nil)
    }

    @Test("Closing a session deletes its uncommitted ephemeral nodes, and requests after the close have no effect")
    func closing() throws {
        var server = MachineHarness()
        let (client, session) = try server.connect()
        server.send(.create("/e", flags: 1), on: client)
        server.send(.closeSession, on: client)
        server.send(.create("/late", flags: 1), on: client)
        server.sync()
        #expect(server.log.contains { $0.change == .closeSession(paths: ["/e"]) })
        #expect(server.machine.tree.find(NodePath("/e")) == nil)
        #expect(server.machine.tree.find(NodePath("/late")) == nil)
        #expect(server.machine.tree.ephemerals(of: session.session).isEmpty)
        #expect(server.closed[client] == .sessionEnded(session.session))
    }

    @Test("A connection that sends no connect request is closed after ten seconds")
    func sessionless() throws {
        var server = MachineHarness()
        let id = server.open()
        server.advance(milliseconds: 9000)
        #expect(server.closed[id] == nil)
        server.advance(milliseconds: 1500)
        #expect(server.closed[id] == .noSessionInTime)
    }

    @Test("A four-letter word is recognised only at the start of a connection, and an unknown word closes it")
    func commands() throws {
        var server = MachineHarness()
        let id = server.open()
        server.deliver(Array("ru".utf8), on: id)
        #expect(server.commands.isEmpty)
        server.deliver(Array("ok".utf8), on: id)
        #expect(server.commands.map(\.word) == ["ruok"])
        let other = server.open()
        server.deliver(Array("nope".utf8), on: other)
        #expect(server.closed[other] != nil)
        let client = try server.connect().id
        server.deliver(Array("ruok".utf8), on: client)
        #expect(server.commands.count == 1)
    }

    @Test("After a restart, sessions get a full timeout, and ephemeral nodes without a session are deleted")
    func restart() throws {
        var server = MachineHarness()
        let (client, session) = try server.connect(timeout: 6000)
        _ = try server.perform(.create("/e", flags: 1), on: client)
        var restarted = MachineHarness(tree: server.machine.tree)
        #expect(restarted.unsynced.isEmpty)
        restarted.advance(milliseconds: 5999)
        #expect(restarted.unsynced.isEmpty)
        let again = restarted.open()
        restarted.handshake(
            again,
            ConnectRequest(
                lastZxidSeen: .zero, timeoutMilliseconds: 6000, session: session.session, password: session.password,
                readOnly: false))
        #expect(try restarted.connectResponse(again)?.session == session.session)

        var (tree, effects) = (DataTree(), TreeEffects())
        let header = TransactionHeader(session: session.session, cxid: 0, zxid: Zxid(rawValue: 1), timeMilliseconds: 0)
        let create = CreateChange(
            form: .create, path: "/e", data: nil, acl: .open, isEphemeral: true, parentChildCreates: 1)
        tree.apply(Transaction(header: header, change: .create(create)), effects: &effects)
        #expect(tree.find("/e") != nil)
        var orphaned = MachineHarness(tree: tree)
        orphaned.sync()
        #expect(orphaned.machine.tree.find("/e") == nil)
    }
}
