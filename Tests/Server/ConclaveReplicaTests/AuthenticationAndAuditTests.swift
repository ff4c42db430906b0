import ConclaveConsensus
import ConclaveCore
import ConclaveIdentity
import ConclaveTree
import ConclaveWire
import Testing

@testable import ConclaveReplica

@Suite("Authentication, open ACLs and the audit log")
struct AuthenticationAndAuditTests {
    private func harness(_ change: (inout AccessOptions) -> Void) -> MachineHarness {
        var options = ServerOptions()
        options.access.logins = ["bob", "root", "super"].map { Login(user: $0, password: "secret") }
        options.access.schemes = [.sasl, .x509]
        change(&options.access)
        return MachineHarness(options)
    }

    /// - Returns: a new connection, and the response to its challenge.
    private func challenged(_ server: inout MachineHarness, _ user: String, _ password: String = "secret") throws -> (
        ConnectionID, ClientRequest
    ) {
        let id = try server.connect().id
        guard case .token(let challenge?) = try server.perform(.sasl(token: []), on: id).body else {
            throw MachineHarness.HarnessError.noReply
        }
        let answer = try DigestMD5(.clients, nonce: "n").respond(
            to: challenge, as: Login(user: user, password: password))
        return (id, .sasl(token: answer.response))
    }

    @Test(
        "With authentication enforced, any request before the login gets an error and the connection is closed",
        arguments: [ClientRequest.ping, .create("/a"), .whoAmI, .closeSession])
    func strangers(request: ClientRequest) throws {
        var server = harness { $0.requiredSchemes = [.sasl, .x509] }
        let id = try challenged(&server, "bob").0
        _ = try server.perform(.auth(scheme: "digest", credential: Array("a:b".utf8)), on: id)
        server.send(request, on: id, xid: 9)
        #expect(try server.nextFrame(id)?.hexDigits == "000000090000000000000000ffffff84")
        #expect(server.closed[id] == .authenticationFailed && server.log.count == 1)
    }

    @Test(
        "A certificate identity is not inherited by a resumed session, and an auth request cannot claim it",
        arguments: [[Scheme.x509], [.x509, .sasl]])
    func takeover(required: [Scheme]) throws {
        var server = harness { $0.requiredSchemes = required }
        let (first, session) = try server.connect()
        server.machine.handle(.secured(subject: "CN=a"), on: first, at: server.moment)
        let claim = ClientRequest.auth(scheme: "x509", credential: Array("CN=a".utf8))
        for request in [claim, .ping] { #expect(try server.perform(request, on: first).header.error == .ok) }
        for (request, code) in [(claim, ZooKeeperError.Code.authenticationFailed), (.ping, .saslRequired)] {
            let id = server.open()
            server.handshake(
                id,
                ConnectRequest(
                    lastZxidSeen: .zero, timeoutMilliseconds: 9_000, session: session.session,
                    password: session.password, readOnly: false))
            guard required.contains(.sasl) else { return #expect(server.closed == [id: .authenticationFailed]) }
            _ = try server.connectResponse(id)
            #expect(try server.perform(request, on: id).header.error == code)
        }
    }

    @Test("A configured super user passes every ACL, and the SASL user named super passes only SASL ACLs")
    func superUsers() throws {
        var server = harness { $0.superUsers = ["root"] }
        let maker = try server.connect().id
        _ = try server.perform(.create("/s", acl: [ACL(.all, for: Identity(scheme: "sasl", id: "eve"))]), on: maker)
        _ = try server.perform(.create("/x", acl: [ACL(.all, for: Identity(scheme: "x509", id: "CN=e"))]), on: maker)
        for (user, wanted) in [("bob", [false, false]), ("super", [true, false]), ("root", [true, true])] {
            let (id, response) = try challenged(&server, user)
            _ = try server.perform(response, on: id)
            let reads = try ["/s", "/x" as NodePath].map {
                try server.perform(.getData(path: $0, watch: false), on: id)
            }
            #expect(reads.map { $0.header.error == .ok } == wanted)
        }
    }

    @Test(
        "A SASL response replayed from another connection does not log in, and no second attempt is accepted",
        arguments: [false, true],
        [false, true])
    func replay(isRequired: Bool, keeps: Bool) throws {
        var server = harness { ($0.requiredSchemes, $0.keepsFailedClients) = (isRequired ? [.sasl] : [], keeps) }
        let recorded = try challenged(&server, "bob").1
        let (id, own) = try challenged(&server, "bob")
        let code: ZooKeeperError.Code = isRequired ? .saslRequired : keeps ? .ok : .authenticationFailed
        #expect(try server.perform(recorded, on: id).header.error == code)
        #expect((server.closed[id] == nil) == (code == .ok))
        guard code == .ok else { return }
        #expect(try server.perform(own, on: id).body == .token(nil))
        #expect(try server.perform(.whoAmI, on: id).body == .identities([Identity(scheme: "ip", id: "127.0.0.1")]))
    }

    @Test("A digest password sent from another machine without TLS is reported only once")
    func passwords() throws {
        var server = harness { _ in }
        for address in ["127.0.0.1", "10.0.0.1", "10.0.0.2", "10.0.0.3"] {
            let id = try server.connect(address: address).id
            if address == "10.0.0.1" { server.machine.handle(.secured(subject: nil), on: id, at: server.moment) }
            _ = try server.perform(.auth(scheme: "digest", credential: Array("a:b".utf8)), on: id)
        }
        #expect(server.notes.map { $0.message.prefix(8) } == ["10.0.0.2"])
    }

    @Test(
        "An ACL that lets anyone write causes a warning or is refused, in a create, a multi and a setACL",
        arguments: [AccessOptions.OpenNodes.warn, .refuse])
    func openNodes(rule: AccessOptions.OpenNodes) throws {
        var server = harness { $0.openNodes = rule }
        let id = try server.connect().id
        #expect(try server.perform(.create("/r", acl: .readOnly), on: id).header.error == .ok && server.notes.isEmpty)
        let everywhere = [ACL(.write, for: Identity(scheme: "ip", id: "0.0.0.0/0"))]
        let requests: [ClientRequest] = [
            .create("/a"), .multi([.create("/b")]), .setACL(path: "/", acl: everywhere, version: -1),
        ]
        for request in requests {
            #expect(try server.perform(request, on: id).header.error == (rule == .warn ? .ok : .invalidACL))
        }
        #expect(server.notes.map(\.kind) == [.nodeOpen])
    }

    @Test("Every write gets an audit line, with hashes hidden and user names escaped, even if its client has left")
    func audit() throws {
        var server = harness { $0.audits = true }
        let (id, session) = try server.connect()
        _ = try server.perform(.auth(scheme: "digest", credential: Array("a\tb\n:secret".utf8)), on: id)
        let requests: [ClientRequest] = [
            .create("/e", flags: 3), .delete(path: "/no", version: -1), .getData(path: "/", watch: false),
            .multi([.create("/a"), .check(path: "/a", version: 0), .setData(path: "/a", data: [], version: -1)]),
            .multi([.create("/b"), .create("/a")]),
            .setACL(path: "/a", acl: [ACL(.read, for: Identity(scheme: "digest", id: "u:hash"))], version: -1),
            .closeSession,
        ]
        // A create that cannot be decoded, under the same number as all the others.
        server.deliver([0, 0, 0, 8, 0, 0, 0, 5, 0, 0, 0, 1], on: id)
        for request in requests { server.send(request, on: id, xid: 5) }
        server.disconnect(id)
        server.sync()
        let start = "session=\(session.session)\tuser=a^Ib^J,127.0.0.1\tip=127.0.0.1\toperation="
        let lines = server.takeAuditEntries().map { $0.line(serverUser: "zk").replacing(start, with: "") }
        #expect(
            lines == [
                "create\tznode=/e0000000000\tznode_type=ephemeral_sequential\tresult=success",
                "delete\tznode=/no\tresult=failure",
                "create\tznode=/a\tznode_type=persistent\tresult=success", "setData\tznode=/a\tresult=success",
                "multiOperation\tresult=failure",
                "setAcl\tznode=/a\tacl=digest:u:x:r\tresult=success",
                "session=\(session.session)\tuser=zk\toperation=ephemeralZNodeDeletionOnSessionCloseOrExpire\tznode=/e0000000000\tresult=success",
            ])
        server.send(.create("/lost"), on: try server.connect().id)
        server.machine.stopServing(at: server.moment)
        #expect(server.takeAuditEntries().map { $0.line(serverUser: "").hasSuffix("result=invoked") } == [true])
    }

    @Test(
        "A connection logs in with one Kerberos token, and is closed if it sends more while that is verified",
        arguments: [false, true])
    func kerberos(isImpatient: Bool) throws {
        var server = harness { ($0.acceptsKerberos, $0.requiredSchemes) = (true, [.sasl]) }
        let id = try server.connect().id
        for _ in 0..<(isImpatient ? 3 : 1) { server.send(.sasl(token: [1]), on: id) }
        #expect(server.kerberosTokens == [[1]])
        server.machine.handle(.judged(.accepted(user: "alice@HOME")), on: id, at: server.moment)
        server.drain()
        guard !isImpatient else { return #expect(server.closed[id] == .authenticationFailed) }
        _ = try server.nextFrame(id)
        _ = try server.perform(.create("/a", acl: .creatorOnly), on: id)
        #expect("\(try server.perform(.getACL(path: "/a"), on: id).body)".contains("alice@HOME"))
    }
}
