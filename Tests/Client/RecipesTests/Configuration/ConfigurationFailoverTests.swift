import ConclaveClient
import ConclaveCore
import ConclaveServer
import Foundation
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Configuration across lost sessions and rebuilt ensembles", .virtual)
struct ConfigurationFailoverTests {
    @Test(
        "Configuration subscribers and caches adopt the values of a rebuilt ensemble whose zxids are not higher", .live,
        arguments: [1, 20])
    func setUpAnew(revisions: Int) async throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: "conclave-\(UUID().uuidString)").path
        defer { try? FileManager.default.removeItem(atPath: folder) }
        func start(_ name: String, times: Int) async throws -> ZooKeeperServer {
            let server = try await ZooKeeperServer.start(.temporary(dataDirectory: folder + "/" + name))
            try await withZooKeeperClient(connectedTo: server.connectString) { client in
                for _ in 0..<times {
                    try await SharedConfiguration<String>(client, at: "/database").publish(name)
                    try await ConfigurationSet(client, at: "/set").update { try $0.set("key", to: name) }
                }
            }
            return server
        }
        let (old, new) = (try await start("old", times: revisions), try await start("new", times: 1))
        let sessions = Switch(try await ZooKeeperClient.connect(to: old.connectString))
        let options = ConfigurationOptions<String>(backupFile: folder + "/backup")
        let database = SharedConfiguration(sessions, at: "/database", options: options)
        var (values, sets) = (
            database.updates.makeAsyncIterator(), ConfigurationSet(sessions, at: "/set").updates.makeAsyncIterator()
        )
        let cache = NodeCache(sessions, at: "/database")
        try await cache.ready()
        #expect(try await values.next()?.value == "old")
        #expect(try await sets.next()?.value(of: "key") == "old")

        let lost = sessions.replace(by: try await ZooKeeperClient.connect(to: new.connectString))
        try await LiveServer.$servers.withValue(old.connectString) { try await Live.expire(lost) }
        await Live.poke(lost)
        let revision = try await values.next()
        #expect(revision?.value == "new" && revision?.skipped == 0)
        #expect(try await sets.next()?.value(of: "key") == "new")
        #expect(database.lastKnownGood?.value == "new")
        await database.waitUntilBackedUp()
        #expect(SharedConfiguration(sessions, at: "/database", options: options).lastKnownGood?.value == "new")
        for try await _ in cache.changes where cache.node?.bytes == Array("new".utf8) { break }
        await sessions.session.close()
        await old.stop()
        await new.stop()
    }

    @Test("A subscriber acknowledges revisions across lost sessions, even if one expires while it applies a revision")
    func follow() async throws {
        try await Live.run { live in
            let ensemble = try EnsembleClient(connectingTo: LiveServer.servers)
            let publisher = SharedConfiguration<String>(try await live.connect(), at: live.path)
            @Sendable func loseSession() async throws {
                let session = ensemble.session
                try await Live.expire(session)
                await Live.poke(session)
            }
            let first = try await publisher.publish("one")
            let following = startTask {
                try await SharedConfiguration<String>(ensemble, at: live.path).follow(as: "host-7") { revision in
                    if revision.value == "one" { try await loseSession() }
                }
            }
            #expect(try await publisher.answers(to: first, from: 1).map(\.refusal) == [nil])
            let second = try await publisher.publish("two")
            _ = try await publisher.answers(to: second, from: 1)
            try await loseSession()
            #expect(try await publisher.answers(to: second, from: 1).map(\.version) == [second.version])
            following.cancel()
            try await following.value
            await ensemble.close()
        }
    }

    /// Sessions that a test hands out.
    private final class Switch: SessionSource {
        private let present: Shared<ZooKeeperClient>

        init(_ first: ZooKeeperClient) { present = Shared(first) }

        var session: ZooKeeperClient { present.value }

        /// - Returns: the one before.
        func replace(by next: ZooKeeperClient) -> ZooKeeperClient {
            present.change { present in
                defer { present = next }
                return present
            }
        }
    }
}
