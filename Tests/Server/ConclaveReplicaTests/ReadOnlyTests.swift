import ConclaveCore
import ConclaveTree
import ConclaveWire
import Testing

@testable import ConclaveReplica

/// What a server without a leader does for clients that have asked for it (ClientProtocol.md, section 12).
struct ReadOnlyTests {
    /// A server that has served, has lost its leader and is read-only now.
    private struct Lonely {
        var pair: LeaderAndLearner
        /// A session that all servers know, and its last connection.
        let global: (id: ConnectionID, session: ConnectResponse)

        init(_ configure: (inout ServerOptions) -> Void = { $0.readOnlyMode = true }) throws {
            pair = LeaderAndLearner(configure)
            global = try pair.connect()
            #expect(try pair.perform(.create("/a", [7]), on: global.id).header.error == .ok)
            change(to: .readOnly)
        }

        mutating func change(to role: ServingRole) {
            pair.learner.machine.stopServing(at: pair.learner.moment)
            if role == .readOnly {
                pair.learner.machine.startServing(as: role, at: pair.learner.moment)
                pair.learner.drain()
            } else {
                pair.serve(as: role)
            }
        }

        mutating func greet(_ request: ConnectRequest) throws -> (id: ConnectionID, answer: ConnectResponse?) {
            let id = pair.learner.open()
            pair.learner.handshake(id, request)
            return (id, try pair.learner.connectResponse(id))
        }

        mutating func connect() throws -> (id: ConnectionID, session: ConnectResponse) {
            let (id, answer) = try greet(.new(readOnly: true))
            return (id, try #require(answer))
        }

        func reason(_ id: ConnectionID) -> DropReason? { pair.learner.closed[id] }
    }

    @Test("A read-only server serves reads to clients that allow it, and does not log or forward their sessions")
    func reads() throws {
        var server = try Lonely()
        let (id, session) = try server.connect()
        #expect(session.readOnly == true && session.timeoutMilliseconds == 10_000 && session.session != .none)
        let get = try server.pair.learner.perform(.getData(path: "/a", watch: true), on: id)
        guard case .data([7], _) = get.body else { return #expect(Bool(false), "\(get)") }
        let missing = try server.pair.learner.perform(.exists(path: "/b", watch: true), on: id)
        #expect(missing.header.error == .noNode)
        #expect(try server.pair.learner.perform(.ping, on: id).header.error == .ok)
        let both = try server.pair.learner.perform(.multiRead([.getData(path: "/a", watch: false)]), on: id)
        #expect(both.header.error == .ok)
        #expect(try server.pair.learner.perform(.closeSession, on: id).header.error == .ok)
        #expect(server.reason(id) == .sessionEnded(session.session))
        #expect(server.pair.learner.machine.takeLeaderCalls().isEmpty && server.pair.learner.unsynced.isEmpty)
    }

    @Test(
        "A read-only server refuses every request that needs a quorum, and replies with its last zxid",
        arguments: [
            .create("/b"), .create("/b", flags: 1), .create("/b", flags: 4), .delete(path: "/a", version: -1),
            .setData(path: "/a", data: [], version: -1), .setACL(path: "/a", acl: .open, version: -1),
            .multi([.create("/b")]), .sync(path: "/"), .check(path: "/a", version: -1),
            .reconfig(joining: nil, leaving: "1", newMembers: nil, version: -1),
        ] as [ClientRequest])
    func writes(request: ClientRequest) throws {
        var server = try Lonely {
            $0.readOnlyMode = true
            $0.localSessions = true
            $0.upgradesLocalSessions = true
        }
        let (id, _) = try server.connect()
        let xid = server.pair.learner.send(request, on: id)
        guard case .reply(let reply)? = try server.pair.learner.next(id) else { return #expect(Bool(false)) }
        let zxid = server.pair.learner.machine.tree.lastProcessed
        #expect(reply.header == ReplyHeader(xid: xid, zxid: zxid, error: .notReadOnly))
        #expect(server.reason(id) == nil)
        #expect(server.pair.learner.machine.takeLeaderCalls().isEmpty && server.pair.learner.unsynced.isEmpty)
    }

    @Test(
        "A read-only server closes a client that does not allow read-only mode, without a response",
        arguments: [false, nil] as [Bool?])
    func others(readOnly: Bool?) throws {
        var server = try Lonely()
        let (id, answer) = try server.greet(.new(readOnly: readOnly))
        #expect(answer == nil && server.reason(id) == .onlyReadOnly)
    }

    @Test("A read-only server refuses a client that has seen a higher zxid than the server")
    func ahead() throws {
        var server = try Lonely()
        let last = server.pair.learner.machine.tree.lastProcessed
        let ahead = Zxid(rawValue: last.rawValue + 1)
        let (id, answer) = try server.greet(.new(lastZxidSeen: ahead, readOnly: true))
        #expect(answer == nil && server.reason(id) == .clientIsAhead(client: ahead, server: last))
        #expect(try server.greet(.new(lastZxidSeen: last, readOnly: true)).answer?.readOnly == true)
    }

    @Test("A read-only server closes a request to resume a global or unknown session, without reporting expiry")
    func strangers() throws {
        var server = try Lonely()
        let (id, answer) = try server.greet(.again(server.global.session, readOnly: true))
        #expect(answer == nil && server.reason(id) == .judgedElsewhere(server.global.session.session))
        var unknown = server.global.session
        unknown.session = SessionID(rawValue: 2 << 56 | 5)
        unknown.password = SessionPassword.make(for: unknown.session)
        let (other, silence) = try server.greet(.again(unknown, readOnly: true))
        #expect(silence == nil && server.reason(other) == .judgedElsewhere(unknown.session))
        // A global session is as it was when there is a leader again.
        server.change(to: .follower)
        #expect(try server.pair.reattach(server.global.session).answer?.session == server.global.session.session)
    }

    @Test("A session created on a read-only server resumes there, but only with the right password")
    func own() throws {
        var server = try Lonely()
        let (first, session) = try server.connect()
        let (second, answer) = try server.greet(.again(session, readOnly: true))
        #expect(answer?.session == session.session && answer?.readOnly == true)
        #expect(server.reason(first) == .sessionMoved(session.session))
        var wrong = session
        wrong.password[3] ^= 1
        #expect(try server.greet(.again(wrong, readOnly: true)).answer?.session == SessionID.none)
        #expect(server.reason(second) == nil)
    }

    @Test("A read-only server expires a session that stays silent for its timeout")
    func expiry() throws {
        var server = try Lonely()
        let (id, session) = try server.connect()
        server.pair.learner.advance(milliseconds: 9_000)
        #expect(try server.pair.learner.perform(.ping, on: id).header.error == .ok)
        server.pair.learner.advance(milliseconds: 9_000)
        #expect(server.reason(id) == nil)
        server.pair.learner.advance(milliseconds: 4_000)
        #expect(server.reason(id) == .sessionEnded(session.session))
    }

    @Test("A read-only server that finds a leader closes its connections and forgets its read-only sessions")
    func back() throws {
        var server = try Lonely()
        let (id, session) = try server.connect()
        server.change(to: .follower)
        #expect(server.reason(id) == .notServing)
        #expect(server.pair.learner.machine.sessions.local.count == 0)
        #expect(try server.pair.reattach(session).answer?.session == SessionID.none)
        let (other, writer) = try server.pair.connect()
        #expect(writer.readOnly == false)
        #expect(try server.pair.perform(.create("/b"), on: other).header.error == .ok)
    }

    @Test("A local session survives its server's change to read-only mode and back")
    func localThrough() throws {
        var server = try Lonely {
            $0.readOnlyMode = true
            $0.localSessions = true
        }
        let (_, again) = try server.greet(.again(server.global.session, readOnly: true))
        #expect(again?.session == server.global.session.session && again?.readOnly == true)
        server.change(to: .follower)
        let (id, answer) = try server.pair.reattach(server.global.session)
        #expect(answer?.session == server.global.session.session && answer?.readOnly == false)
        #expect(try server.pair.perform(.create("/b"), on: id).header.error == .ok)
    }
}
