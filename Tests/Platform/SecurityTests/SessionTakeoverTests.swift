import ConclaveClient
import ConclaveCore
import ConclaveIdentity
import ConclaveServer
import ConclaveSystem
import ConclaveWire
import Foundation
import TestFixtures
import TestLanes
import Testing

@Suite("Sessions on three servers that require SASL", .live)
struct SessionTakeoverTests {
    private static let thread = OwnThread()
    private let options = ZooKeeperClient.Options(credentials: [.sasl(user: "bob", password: "secret")])

    private func withServers(_ body: ([ZooKeeperServer], Folder) async throws -> Void) async throws {
        let folder = try Folder()
        let ports = try (0..<6).map { _ in try ReservedPort() }
        for port in ports { port.lend() }
        var lines = ["clientPort=0", "initLimit=20", "syncLimit=20", "tickTime=1000", "maxSessionTimeout=600000"]
        lines += ["sessionRequireClientSASLAuth=true", "conclave.users=\(try folder.write("users", "bob:secret"))"]
        // A stall of the test machine must not cause an election, which would close the owner's connection.
        lines.append("conclave.leaderTimeout=0")
        lines += (0..<3).map { "server.\($0 + 1)=127.0.0.1:\(ports[$0].number):\(ports[$0 + 3].number)" }
        var servers: [ZooKeeperServer] = []
        do {
            for id in Int64(1)...3 {
                var configuration = try folder.configuration(lines)
                configuration.dataDirectory += "\(id)"
                configuration.ensemble?.myID = ServerID(rawValue: id)
                servers.append(try await ZooKeeperServer.start(configuration))
            }
            for server in servers { await server.untilServing() }
            try await body(servers, folder)
        } catch {
            Issue.record(error)
        }
        for server in servers { await server.stop() }
        withExtendedLifetime((ports, folder)) {}
    }

    /// Keeps the blocking calls of a raw client off Swift's thread pool.
    private func onOwnThread<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value) async throws -> Value {
        try await Task.detached(executorPreference: Self.thread) { try body() }.value
    }

    /// Logs in with a client that neither pings nor reconnects, so that a lost connection cannot go unnoticed.
    private static func logIn(port: Int, timeout: Int32 = 600_000) throws -> RawClient {
        let client = try RawClient.connected(port: port, timeout: timeout)
        guard case .token(let challenge?) = try client.perform(.sasl(token: [])).body else {
            throw SecurityError("the server sent no challenge")
        }
        let login = Login(user: "bob", password: "secret")
        try client.perform(.sasl(token: DigestMD5(.clients, nonce: "n").respond(to: challenge, as: login).response))
        return client
    }

    private static func resume(_ session: ConnectResponse, port: Int) throws -> RawClient {
        let client = try RawClient(port: port)
        try client.handshake(session: session)
        return client
    }

    @Test("A client that resumes a session and announces that it has no login gets no connect response")
    func noResponseWithoutLogin() async throws {
        try await withServers { servers, _ in
            let ports = servers.map(\.port)
            try await onOwnThread {
                let owned = try Self.logIn(port: ports[0]).session
                var request = ConnectRequest(
                    lastZxidSeen: .zero, timeoutMilliseconds: 20_000, session: owned.session, password: owned.password,
                    readOnly: false)
                request.announcesNoLogin = true
                var writer = ByteWriter()
                writer.writeConnectFrame(request)
                for port in ports {
                    let client = try RawClient(port: port)
                    try client.send(writer.bytes)
                    #expect(try client.isClosedWithoutAnswer())
                }
            }
        }
    }

    @Test("A client that resumes a session without logging in does not disconnect its owner, on any server")
    func ownerStays() async throws {
        try await withServers { servers, _ in
            let ports = servers.map(\.port)
            try await onOwnThread {
                for owner in try ports.map({ try Self.logIn(port: $0) }) {
                    for port in ports {
                        for request in [ClientRequest.ping, .closeSession] {
                            let reply = try Self.resume(owner.session, port: port).perform(request)
                            #expect(reply.header.error == .saslRequired)
                            try owner.create("/node", flags: 3)
                        }
                    }
                }
            }
        }
    }

    @Test("A session expires although clients without a login keep resuming it, and its owner learns of the expiry")
    func expiry() async throws {
        try await withServers { servers, _ in
            let ports = servers.map(\.port)
            let session = try await onOwnThread { try Self.logIn(port: ports[0], timeout: 8_000).session }
            let hasExpired = try await comesTrue(polls: 300, every: .milliseconds(100)) {
                try await onOwnThread {
                    // Shortly before the session expires, the servers close such connections without a response.
                    ports.map { try? Self.resume(session, port: $0).session.timeoutMilliseconds } == [0, 0, 0]
                }
            }
            #expect(hasExpired)
            var options = options
            options.resume = SessionTicket(session: session.session, password: session.password)
            for server in servers {
                let found = await code {
                    try await ZooKeeperClient.connect(to: server.connectString, options: options).close()
                }
                #expect(found == .sessionExpired)
            }
        }
    }

    @Test("A restarted client closes its predecessor's session through any server")
    func sessionFile() async throws {
        try await withServers { servers, folder in
            for server in servers {
                let session = try await onOwnThread { [port = servers[0].port] in
                    let predecessor = try Self.logIn(port: port)
                    try predecessor.create("/lock", flags: 1)
                    return predecessor.session
                }
                let path = folder.path + "/session"
                let file = try SessionFile(path, servers: server.connectString)
                file.record(SessionTicket(session: session.session, password: session.password))
                // Releasing the file empties it, so put back what a crash would have left.
                let record = try Data(contentsOf: URL(filePath: path))
                file.release()
                try record.write(to: URL(filePath: path))
                var options = options
                options.sessionFile = path
                try await withZooKeeperClient(connectedTo: server.connectString, options: options) { client in
                    try await until { try await !client.children(of: "/").names.contains("lock") }
                }
            }
        }
    }
}
