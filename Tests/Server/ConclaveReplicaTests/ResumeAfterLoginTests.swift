import ConclaveConsensus
import ConclaveCore
import ConclaveIdentity
import ConclaveTree
import ConclaveWire
import Testing

@testable import ConclaveReplica

extension ServerOptions {
    /// Enforces authentication, with the one SASL user that ``ClientRequest/login(on:password:)`` names.
    mutating func enforce(_ schemes: [Scheme] = [.sasl]) {
        access.requiredSchemes = schemes
        access.logins = [Login(user: "bob", password: "secret")]
    }
}

extension ClientRequest {
    /// The two requests of a DIGEST-MD5 login. The challenge is known in advance, because test servers have no secret.
    static func login(on id: ConnectionID, password: String = "secret") throws -> [ClientRequest] {
        let challenge = DigestMD5(.clients, secret: [], serial: id.rawValue).challenge
        let login = Login(user: "bob", password: password)
        let answer = try DigestMD5(.clients, nonce: "n").respond(to: challenge, as: login)
        return [.sasl(token: []), .sasl(token: answer.response)]
    }
}

/// What a client without credentials does after its connect request.
enum UnauthenticatedAttempt: CaseIterable {
    case nothing, ping, closeSession, setWatches, write, digest, halfLogin, wrongPassword

    func requests(on id: ConnectionID) throws -> [ClientRequest] {
        switch self {
        case .nothing: []
        case .ping: [.ping]
        case .closeSession: [.closeSession]
        case .setWatches: [.setWatches(SetWatches(relativeZxid: .zero))]
        case .write: [.delete(path: "/1", version: -1)]
        case .digest: [.auth(scheme: "digest", credential: Array("bob:secret".utf8)), .ping]
        case .halfLogin: [.sasl(token: [])]
        case .wrongPassword: try ClientRequest.login(on: id, password: "wrong") + [.closeSession]
        }
    }
}

@Suite("Resuming a session on one server that enforces authentication")
struct ResumeAfterLoginTests {
    private struct Scene {
        var server: MachineHarness
        let owner: ConnectionID
        let session: ConnectResponse

        init(_ schemes: [Scheme] = [.sasl], isLocal: Bool = false) throws {
            var options = ServerOptions()
            options.enforce(schemes)
            (options.localSessions, options.tickMilliseconds, options.access.acceptsKerberos) = (isLocal, 1_000, true)
            server = MachineHarness(options)
            (owner, session) = try server.connect()
            if schemes.contains(.x509) { secure(owner) } else { try logIn(owner) }
        }

        var isAlive: Bool {
            server.machine.tree.sessions[session.session] != nil
                || server.machine.sessions.local.contains(session.session)
        }

        mutating func secure(_ id: ConnectionID) {
            server.machine.handle(.secured(subject: "CN=bob"), on: id, at: server.moment)
        }

        mutating func logIn(_ id: ConnectionID) throws {
            for request in try ClientRequest.login(on: id) {
                #expect(try server.perform(request, on: id).header.error == .ok)
            }
        }

        mutating func resume() throws -> (id: ConnectionID, response: ConnectResponse?) {
            let id = server.open()
            server.handshake(id, .again(session, timeout: 20_000))
            return (id, try server.connectResponse(id))
        }

        mutating func make(_ attempt: UnauthenticatedAttempt) throws {
            let id = try resume().id
            for request in try attempt.requests(on: id) { server.send(request, on: id) }
        }

        mutating func pass(_ milliseconds: Int64) {
            server.advance(milliseconds: milliseconds)
            server.sync()
        }
    }

    @Test(
        "Resuming without a login leaves a session's owner connected, and delays its expiry only up to a limit",
        arguments: [[Scheme.sasl], [.x509], [.x509, .x509], [.x509, .sasl]], [false, true])
    func withoutLogin(schemes: [Scheme], isLocal: Bool) throws {
        for attempt in UnauthenticatedAttempt.allCases {
            var scene = try Scene(schemes, isLocal: isLocal)
            _ = try scene.server.perform(.exists(path: "/1", watch: true), on: scene.owner)
            try scene.make(attempt)
            let reply = try scene.server.perform(.create("/1"), on: scene.owner)
            #expect(reply.header.error == .ok && reply.events.count == 1, "\(attempt)")
            // The timeout is 10 s and the tick 1 s. Without SASL no login can follow, so the session is never extended.
            for _ in 0..<(schemes.contains(.sasl) ? 32 : 11) {
                #expect(scene.isAlive && scene.server.closed[scene.owner] == nil, "\(attempt)")
                try scene.make(attempt)
                scene.pass(1_000)
            }
            #expect(!scene.isAlive, "\(attempt)")
        }
    }

    @Test(
        "A login on a resuming connection moves the session there and restarts its timeout",
        arguments: [false, true], [false, true])
    func login(isLocal: Bool, usesKerberos: Bool) throws {
        var scene = try Scene(isLocal: isLocal)
        scene.pass(9_000)
        let (id, response) = try scene.resume()
        #expect(response == scene.session && scene.server.closed.isEmpty)
        if usesKerberos {
            scene.server.send(.sasl(token: [1]), on: id, xid: 9)
            scene.server.machine.handle(.judged(.accepted(user: "bob@HOME")), on: id, at: scene.server.moment)
            scene.server.drain()
            #expect(try scene.server.nextFrame(id)?.hexDigits == "00000009000000000000000000000000ffffffff")
        } else {
            try scene.logIn(id)
        }
        #expect(scene.server.closed == [scene.owner: .sessionMoved(scene.session.session)])
        scene.pass(10_000)
        #expect(try scene.server.perform(.closeSession, on: id).header.error == .ok)
        #expect(!scene.isAlive)
    }

    @Test(
        "The connect response restarts the session's timeout if clients may authenticate without SASL",
        arguments: [Scheme.x509, .digest, .ip])
    func withoutSASL(scheme: Scheme) throws {
        var scene = try Scene([scheme, .sasl])
        scene.pass(9_000)
        let id = scene.server.open()
        if scheme == .x509 { scene.secure(id) }
        scene.server.handshake(id, .again(scene.session))
        #expect(try scene.server.connectResponse(id) == scene.session)
        scene.pass(10_000)
        #expect(scene.isAlive)
    }

    @Test("A positive connect response before the login restarts the session's timeout", arguments: [false, true])
    func responseRestartsTimeout(isLocal: Bool) throws {
        var scene = try Scene(isLocal: isLocal)
        scene.pass(9_000)
        let (id, response) = try scene.resume()
        #expect(response == scene.session)
        scene.pass(9_999)
        #expect(scene.isAlive)
        try scene.logIn(id)
        #expect(try scene.server.perform(.ping, on: id).header.error == .ok)
    }

    @Test(
        "Connect requests without a login extend a session only up to a limit, which a login resets",
        arguments: [false, true], [false, true])
    func bound(isLocal: Bool, logsIn: Bool) throws {
        var scene = try Scene(isLocal: isLocal)
        for _ in 0..<20 {
            scene.pass(1_000)
            for _ in 0..<10 { #expect(try scene.resume().response == scene.session) }
        }
        if logsIn { try scene.logIn(scene.resume().id) }
        scene.pass(1_000)
        let (id, response) = try scene.resume()
        #expect(scene.isAlive && response == (logsIn ? scene.session : nil))
        #expect(scene.server.closed[id] == (logsIn ? nil : .notExtended(scene.session.session)))
    }

    @Test("A session outlasts kazoo's wait for the second step of a stalled login", arguments: [false, true])
    func stalledLogin(isLocal: Bool) throws {
        var scene = try Scene(isLocal: isLocal)
        let id = try scene.resume().id
        scene.pass(900)
        _ = try scene.server.perform(.sasl(token: []), on: id)
        scene.pass(10_000)
        #expect(scene.isAlive && scene.server.closed[id] == nil)
        scene.pass(200)
        #expect(!scene.isAlive)
    }

    @Test("A completed login ends the extra tick that the session had for it", arguments: [false, true])
    func exactAfterLogin(isLocal: Bool) throws {
        var scene = try Scene(isLocal: isLocal)
        try scene.logIn(scene.resume().id)
        scene.pass(10_100)
        #expect(!scene.isAlive)
    }

    @Test("A connection that is logging in is closed when its session ends", arguments: [false, true], [false, true])
    func endDuringLogin(isLocal: Bool, isClosedByOwner: Bool) throws {
        var scene = try Scene(isLocal: isLocal)
        let waiting = try [scene.resume().id, scene.resume().id]
        if isClosedByOwner {
            scene.server.send(.closeSession, on: scene.owner)
        } else {
            _ = scene.server.machine.expire(scene.session.session, at: scene.server.moment)
        }
        scene.pass(0)
        for id in waiting { #expect(scene.server.closed[id] == .sessionEnded(scene.session.session)) }
        #expect(try scene.resume().response?.timeoutMilliseconds == 0)
    }

    @Test(
        "A connect response before the login restarts the timeout under Apache's leaders and relays too",
        arguments: [RevalidationLevel.plain, .confirmed, .beforeLogin], [false, true])
    func earlierLeader(level: RevalidationLevel, isRelayed: Bool) throws {
        var pair = LeaderAndLearner {
            $0.enforce()
            $0.tickMilliseconds = 1_000
        }
        pair.serve(as: .observer, leaderRevalidation: level, isRelayed: isRelayed)
        let (owner, session) = try pair.leader.connect()
        for request in try ClientRequest.login(on: owner) { _ = try pair.leader.perform(request, on: owner) }
        pair.advance(milliseconds: 9_000)
        #expect(try pair.reattach(session).answer == session)
        let moves = level < .beforeLogin && isRelayed
        #expect((pair.leader.closed[owner] != nil) == moves)
        let usesExtension = pair.calls.contains(
            .revalidate(session.session, timeoutMilliseconds: 10_000, purpose: .beforeLogin))
        #expect(usesExtension == (level == .beforeLogin))
        pair.advance(milliseconds: 9_999)
        #expect(pair.leader.machine.tree.sessions[session.session] != nil)
        pair.advance(milliseconds: usesExtension ? 2_001 : 1_001)
        #expect(try pair.reattach(session).answer?.timeoutMilliseconds == 0)
    }

    @Test("A connection that does not log in is closed after its session timeout and a tick", arguments: [false, true])
    func deadline(resumes: Bool) throws {
        var scene = try Scene()
        let id = try resumes ? scene.resume().id : scene.server.connect().id
        // The ping keeps the owner's session alive beyond the deadline, which the login's first step does not move.
        scene.pass(9_000)
        scene.server.send(.ping, on: scene.owner)
        scene.server.send(.sasl(token: []), on: id)
        #expect(scene.server.closed.isEmpty)
        scene.pass(1_999)
        // Nothing has extended a new session, so it has expired on time and has closed its connection earlier.
        guard resumes else { return #expect(Array(scene.server.closed.keys) == [id]) }
        #expect(scene.server.closed.isEmpty)
        #expect(scene.server.machine.nextDeadline == scene.server.now.advanced(byMilliseconds: 1))
        scene.pass(1)
        #expect(scene.server.closed == [id: .noLoginInTime])
    }

    @Test("A server with too many waiting Kerberos logins neither answers nor closes, so that kazoo tries again")
    func busy() throws {
        var scene = try Scene()
        let id = try scene.resume().id
        scene.server.send(.sasl(token: [1]), on: id)
        scene.server.machine.handle(.judged(.busy), on: id, at: scene.server.moment)
        scene.pass(10_000)
        #expect(try scene.server.nextFrame(id) == nil && scene.server.closed.isEmpty)
        #expect(scene.server.notes.contains { $0.level == .warning })
    }

    @Test("A wrong session password is refused before the login")
    func wrongSessionPassword() throws {
        var scene = try Scene()
        let id = scene.server.open()
        let request = ConnectRequest(
            lastZxidSeen: .zero, timeoutMilliseconds: 10_000, session: scene.session.session, password: [1],
            readOnly: false)
        scene.server.handshake(id, request)
        #expect(scene.server.closed == [id: .unknownSession(scene.session.session)])
    }

    @Test("A read-only server resumes a local session, and refuses a global one", arguments: [false, true])
    func readOnly(isLocal: Bool) throws {
        var scene = try Scene(isLocal: isLocal)
        scene.server.machine.stopServing(at: scene.server.moment)
        scene.server.machine.startServing(as: .readOnly, at: scene.server.moment)
        let id = scene.server.open()
        scene.server.handshake(id, .again(scene.session, readOnly: true))
        guard isLocal else { return #expect(scene.server.closed[id] == .judgedElsewhere(scene.session.session)) }
        #expect(try scene.server.connectResponse(id)?.readOnly == true)
        try scene.logIn(id)
        #expect(try scene.server.perform(.ping, on: id).header.error == .ok)
    }
}
