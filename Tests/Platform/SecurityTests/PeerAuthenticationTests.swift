import ConclaveClient
import ConclaveConsensus
import ConclaveCore
import ConclaveIdentity
import ConclaveReplica
import ConclaveSystem
import Foundation
import TestLanes
import Testing

@testable import ConclaveServer

@Suite("Authentication between servers")
struct PeerAuthenticationTests {
    static let ports: [PeerPort] = [.election, .quorum]
    private let known = Login(user: "zk", password: "secret")
    private let seven = ServerID(rawValue: 7)

    /// What server 7 says first.
    private func opening(_ port: PeerPort) -> [UInt8] {
        guard port == .election else {
            return QuorumPacket(.followerInfo, data: LearnerInfo(serverID: seven, configurationVersion: 0).data).bytes
        }
        var writer = ByteWriter()
        ElectionHandshake(server: seven, addresses: [PeerAddress(host: "h", port: 1)]).encode(into: &writer)
        return writer.bytes + Array(1...9)
    }

    private func gate(_ port: PeerPort, isRequired: Bool = true) -> PeerGate {
        PeerGate(port, demanding: .init(DigestMD5(.servers, nonce: "a"), logins: [known], isRequired: isRequired))
    }

    /// Byte by byte. What comes behind the verdict is added to it.
    private func talk(_ port: PeerPort, _ password: String, isRequired: Bool = true) -> (
        PeerGate.Verdict, PeerLogin.Progress
    ) {
        var gate = gate(port, isRequired: isRequired)
        var login = PeerLogin(port, DigestMD5(.servers, nonce: "b"), as: Login(user: "zk", password: password))
        var (verdict, progress) = (PeerGate.Verdict.undecided, PeerLogin.Progress.inProgress)
        var out = opening(port).flatMap { login.send([$0]) }
        while !out.isEmpty {
            var back: [UInt8] = []
            let byte = out.removeFirst()
            if case .passed(let id, let bytes) = verdict {
                verdict = .passed(id, bytes + [byte])
            } else {
                verdict = gate.received([byte], reply: &back)
            }
            for byte in back { progress = login.received([byte], reply: &out) }
        }
        return (verdict, progress)
    }

    @Test(
        "A peer's opening bytes pass unchanged after a SASL login, and a wrong password fails on both sides",
        arguments: ports)
    func login(port: PeerPort) {
        #expect(talk(port, "secret") == (.passed(seven, opening(port)), .done([])))
        #expect(
            talk(port, "wrong") == (
                .refused("SASL: the password of zk is wrong"),
                .failed("it refuses our name or our password")
            ))
        #expect(talk(port, "wrong", isRequired: false).1 == .failed("it does not prove that it knows our password"))
    }

    @Test("A peer without a valid login never passes the gate, unless the login is optional", .aside, arguments: ports)
    func noLogin(port: PeerPort) {
        var (optional, reply) = (gate(port, isRequired: false), [UInt8]())
        #expect(
            optional.received(opening(port), reply: &reply) == .passed(seven, opening(port)) && optional.flaw != nil)
        let packets = LoginPacket(.inProgress).bytes + LoginPacket(.done, [1, 2]).bytes
        let forged = (port == .election ? opening(port).dropLast(9) : []) + packets + opening(port)
        for bytes in mutations(of: opening(port)) + mutations(of: forged) {
            var gate = gate(port)
            var verdict = gate.received(bytes, reply: &reply)
            if verdict == .undecided { verdict = gate.ended() }
            if case .passed = verdict { Issue.record("passed: \(bytes)") }
        }
    }

    @Test("A peer's certificate must name the host of its server id, and unlisted ids are refused on request")
    func admission() throws {
        let lines = ["initLimit=1", "syncLimit=1", "server.1=a:1:2", "server.7=b:1:2"]
        let members = try #require(Folder().configuration(lines).ensemble).configuration.members
        var admission = PeerAdmission()
        admission.checksCertificate = true
        func admits(_ id: Int64, _ host: String) -> Bool {
            admission.objection(to: ServerID(rawValue: id), among: members) { $0 == host } == nil
        }
        #expect([admits(7, "b"), admits(7, "a"), admits(9, "a"), admits(9, "c")] == [true, false, true, false])
        admission.unlisted = .refused
        #expect(admits(7, "b") && !admits(9, "a"))
    }

    @Test(
        "An ensemble with TLS and SASL replicates, and excludes a server whose certificate is for another host",
        .openSSL,
        .live)
    func ensemble() async throws {
        let (authority, heard) = (try Authority(), Heard<ServerEvent>())
        let ports = try (0..<6).map { _ in try ReservedPort() }
        for port in ports { port.lend() }
        let logins = "QuorumServer { M required user_zk=s; }; QuorumLearner { M required username=zk password=s; };"
        var lines = ["clientPort=0", "initLimit=20", "syncLimit=20", "sslQuorum=true"]
        lines.append("conclave.loginFile=\(try authority.folder.write("jaas", logins))")
        lines += ["enableSasl", "learnerRequireSasl", "serverRequireSasl"].map { "quorum.auth.\($0)=true" }
        lines += (0..<3).map { "server.\($0 + 1)=127.0.0.1:\(ports[$0].number):\(ports[$0 + 3].number)" }
        var servers: [ZooKeeperServer] = []
        for id in Int64(1)...3 {
            var configuration = try authority.folder.configuration(
                lines + authority.lines("ssl.quorum", host: id == 3 ? "elsewhere" : "127.0.0.1"))
            configuration.dataDirectory += "\(id)"
            // Server 3 is never heard, so the others need the permit for a first start without it.
            try FileManager.default.createDirectory(
                atPath: configuration.dataDirectory, withIntermediateDirectories: true)
            try authority.folder.write("data\(id)/initialize", "")
            configuration.ensemble?.myID = ServerID(rawValue: id)
            configuration.onEvent = { heard.put($0) }
            servers.append(try await ZooKeeperServer.start(configuration))
        }
        await heard.until(saying: "it claims to be server 3, but its certificate is not for 127.0.0.1")
        for (server, wanted) in zip(servers, [ZooKeeperError.Code.ok, .nodeExists]) {
            await server.untilServing()
            let found = await code {
                try await withZooKeeperClient(connectedTo: server.connectString) { try await $0.create("/a") }
            }
            #expect(found == wanted)
        }
        #expect(!servers[2].isServing)
        for server in servers { await server.stop() }
        withExtendedLifetime(ports) {}
    }
}
