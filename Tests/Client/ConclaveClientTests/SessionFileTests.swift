import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Foundation
import TestLanes
import Testing
import VirtualTime

/// A path for a session file, gone with the test.
private final class Place: Sendable {
    private let directory: TemporaryDirectory
    let path: String

    init() throws {
        directory = try TemporaryDirectory(prefix: "conclave-test")
        path = directory.path + "/session"
    }

    deinit { directory.remove() }

    var options: ZooKeeperClient.Options {
        var options = ZooKeeperClient.Options()
        options.sessionFile = path
        return options
    }

    func read() throws -> [UInt8] { try PrivateFile.read(path, limitBytes: 4_096) }

    /// In place: the file stays the same one.
    func write(_ bytes: [UInt8]) throws {
        let file = try LockedFile(path)
        defer { file.close() }
        try file.replace(with: bytes)
    }

    /// Leaves the file as a process does that is killed.
    func leave(_ ticket: SessionTicket, servers: String = "zk", boot: [UInt8]? = LockedFile.bootID) throws {
        let file = try SessionFile(path, servers: servers, boot: boot)
        file.record(ticket)
        let bytes = try read()
        file.release()
        try write(bytes)
    }

    /// The session that the next client would end.
    func predecessor(servers: String = "zk", boot: [UInt8]? = LockedFile.bootID) throws -> SessionTicket? {
        let file = try SessionFile(path, servers: servers, boot: boot)
        defer { file.release() }
        return file.predecessor
    }

    /// Why no client can have it.
    func refusal() -> String {
        do {
            try SessionFile(path, servers: "zk").release()
            return ""
        } catch {
            return error.code == .badArguments && error.message.contains(path) ? error.message : "wrong: \(error)"
        }
    }
}

@Suite("Reading and validating a session file")
struct SessionFileTests {
    private let ticket = SessionTicket(session: SessionID(rawValue: 0x10), password: [UInt8](1...16))
    private let place: Place

    init() throws { place = try Place() }

    @Test("A session file returns a dead process's ticket, even after a start that never got a session")
    func found() throws {
        try place.leave(ticket, servers: "a:1,b:2/shop")
        #expect(try place.predecessor(servers: "a:1,b:2/shop") == ticket)
        #expect(try place.predecessor(servers: "b:2,a:1") == ticket)
    }

    @Test("A session file's ticket is ignored if it is from another or an unknown boot, or for other servers")
    func elsewhere() throws {
        try place.leave(ticket, boot: [1])
        #expect(try place.predecessor(boot: [2]) == nil)
        #expect(try place.predecessor(servers: "other", boot: [1]) == nil)
        #expect(try place.predecessor(boot: [1]) == ticket)
        try place.leave(ticket, boot: nil)
        #expect(try place.predecessor(boot: nil) == nil)
    }

    @Test("A running client's session file is refused, and a copy of it is ignored, even at the same path")
    func copies() throws {
        let (living, other) = (try SessionFile(place.path, servers: "zk"), try Place())
        defer { living.release() }
        living.record(ticket)
        #expect(place.refusal().contains("still alive"))
        let bytes = try place.read()
        try other.write(bytes)
        #expect(try other.predecessor() == nil)
        try FileManager.default.removeItem(atPath: place.path)
        try place.write(bytes)
        #expect(try place.predecessor() == nil)
    }

    @Test("A truncated or zeroed session file opens without an error and yields no ticket")
    func torn() throws {
        try place.leave(ticket)
        let bytes = try place.read()
        for content in bytes.indices.map({ Array(bytes[..<$0]) }) + [bytes.map { _ in 0 }] {
            try place.write(content)
            #expect(try place.predecessor() == nil)
        }
    }

    @Test("A session record starts with its magic word and version, and any flipped bit invalidates it")
    func format() {
        let record = SessionRecord(origin: [UInt8](1...32), ticket: ticket)
        #expect(record.bytes.starts(with: Array("conclave-session".utf8) + [0, 0, 0, 1]) && record.bytes.count == 84)
        #expect(SessionRecord(record.bytes) == record)
        for bit in 0..<record.bytes.count * 8 {
            var bytes = record.bytes
            bytes[bit / 8] ^= 1 << UInt8(bit % 8)
            #expect(SessionRecord(bytes) == nil)
        }
    }

    @Test("A session file that other users can write is ignored and then made private")
    func mode() throws {
        try place.leave(ticket)
        try #require(chmod(place.path, 0o666) == 0)
        #expect(try place.predecessor() == nil)
        #expect(PrivateFile.stamp(place.path)?.isPublic == false)
    }

    @Test("A symbolic link, a pipe or a file with other content is refused as a session file, and not overwritten")
    func strangers() throws {
        let (link, pipe) = (try Place(), try Place())
        try place.write(Array("port=80".utf8))
        try #require(symlink(place.path, link.path) == 0 && mkfifo(pipe.path, 0o600) == 0)
        #expect(link.refusal().contains("symbolic link") && pipe.refusal().contains("regular file"))
        #expect(place.refusal().contains("other content"))
        #expect(try place.read() == Array("port=80".utf8))
    }

    @Test("A session file that another user owns is refused", .enabled(if: geteuid() == 0))
    func otherUser() throws {
        try place.leave(ticket)
        try #require(chown(place.path, 1, 1) == 0)
        #expect(place.refusal().contains("owned by this user"))
    }
}

@Suite("Clients with a session file", .virtual)
struct SessionFileClientTests {
    private let place: Place

    init() throws { place = try Place() }

    /// A session that outlasts the test unless somebody closes it, and whose client never comes back.
    private func deadSession(at servers: String, owning path: String) async throws -> SessionTicket {
        let dead = try await ZooKeeperClient.connect(to: servers, options: .init(sessionTimeout: .seconds(40)))
        try await dead.create(path, [], mode: .ephemeral)
        dead.runtime.submit { dead.driver.loopEnded() }
        for await _ in dead.states {}
        return dead.ticket
    }

    @Test(
        "ZooKeeperClient and EnsembleClient both close the session that a dead process left in the session file",
        arguments: [false, true])
    func ends(isEnsemble: Bool) async throws {
        try await withClient { observer, servers in
            try place.leave(try await deadSession(at: servers, owning: "/held"), servers: servers)
            let (_, gone) = try await observer.watchData(at: "/held")
            try await expectEnd(within: .seconds(30)) {
                if isEnsemble {
                    try await withEnsembleClient(connectingTo: servers, options: place.options) { _ in
                        _ = try await gone.fired()
                    }
                } else {
                    try await withZooKeeperClient(connectedTo: servers, options: place.options) { _ in
                        _ = try await gone.fired()
                    }
                }
            }
        }
    }

    @Test("A connected client stores its ticket, locks other clients out of the file, and empties it on close")
    func living() async throws {
        try await withClient { _, servers in
            let client = try await ZooKeeperClient.connect(to: servers, options: place.options)
            try await client.create("/held", [], mode: .ephemeral)
            #expect(SessionRecord(try place.read())?.ticket == client.ticket)
            #expect(PrivateFile.stamp(place.path)?.isPublic == false)
            let error = await #expect(throws: ZooKeeperError.self) {
                _ = try await ZooKeeperClient.connect(to: servers, options: place.options)
            }
            #expect(error?.message.contains(place.path) == true)
            #expect(try await client.exists("/held") != nil)
            await client.close()
            #expect(try place.read() == [] && place.refusal() == "")
        }
    }

    @Test("An EnsembleClient keeps the session file locked across sessions, and stores the current ticket in it")
    func successive() async throws {
        let ensemble = try EnsembleClient(connectingTo: LiveServer.servers, options: place.options)
        for _ in 0..<2 {
            #expect(place.refusal().contains("still alive"))
            let session = ensemble.session
            _ = try await session.exists("/")
            #expect(SessionRecord(try place.read())?.ticket == session.ticket)
            await session.close()
        }
        await ensemble.close()
        #expect(try place.read() == [] && place.refusal() == "")
    }

    @Test("A client starts normally if the stored session has expired, and does not close a session that it resumes")
    func expiredAndResumed() async throws {
        try await withClient { _, servers in
            try place.leave(
                SessionTicket(session: SessionID(rawValue: 0x10), password: [UInt8](1...16)), servers: servers)
            try await withZooKeeperClient(connectedTo: servers, options: place.options) { _ = try await $0.exists("/") }
            var options = place.options
            let ticket = try await deadSession(at: servers, owning: "/held")
            options.resume = ticket
            try place.leave(ticket, servers: servers)
            try await withZooKeeperClient(connectedTo: servers, options: options) { client in
                try await client.create("/more", [], mode: .ephemeral)
                let held = try await client.exists("/held")
                #expect(held != nil)
            }
        }
    }

    @Test("A client that reaches no server releases the session file and leaves the stored ticket in it")
    func unreachable() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        server.refuse(true)
        let ticket = SessionTicket(session: FakeServer.session, password: FakeServer.password)
        try place.leave(ticket, servers: server.connectString)
        var options = place.options
        options.connectTimeout = .milliseconds(50)
        let error = await #expect(throws: ZooKeeperError.self) {
            _ = try await ZooKeeperClient.connect(to: server.connectString, options: options)
        }
        #expect(error?.code == .unreachable)
        #expect(try place.predecessor(servers: server.connectString) == ticket)
    }
}
