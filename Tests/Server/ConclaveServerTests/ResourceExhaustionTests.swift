import ConclaveCore
import ConclaveReplica
import ConclaveSystem
import Foundation
import Synchronization
import TestFixtures
import TestLanes
import Testing

@testable import ConclaveServer

/// The file descriptors that a server reserves, and its behaviour on a full disk.
@Suite("Running out of descriptors and disk space", .live)
struct ResourceExhaustionTests {
    @Test(
        "An eighth of the file descriptors, at most 64, is reserved for storage, and as many for peers",
        arguments: [(0, 0), (128, 16), (512, 64), (1 << 20, 64), (Int.max, 64)])
    func descriptors(limit: Int, storage: Int) {
        let reserve = DescriptorReserve(limit: limit)
        #expect(reserve.storage == storage && reserve.storageAndServers == 2 * storage)
        #expect(4 * reserve.connectionsPerHTTPPort == storage)
    }

    @Test("A rate-limited warning is logged at once, and then at most every ten seconds with a count of repeats")
    func rareWarning() {
        var warning = LogRateLimiter.rare
        let start = Instant(milliseconds: 5)
        #expect(warning.happened(now: start) == 1)
        #expect(warning.happened(3, now: start) == nil)
        #expect(warning.happened(now: start.advanced(byMilliseconds: 9_999)) == nil)
        #expect(warning.happened(now: start.advanced(byMilliseconds: 10_000)) == 5)
        #expect(warning.happened(now: start.advanced(byMilliseconds: 30_000)) == 1)
    }

    @Test("On a full disk, snapshots are postponed with a rate-limited warning, and writes continue")
    func fullDisk() async throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "conclave-\(UUID().uuidString)").path
        defer { try? FileManager.default.removeItem(atPath: directory) }
        var configuration = ServerConfiguration.temporary(dataDirectory: directory)
        configuration.snapshotEvery = 20
        let warnings = Warnings()
        configuration.onEvent = { warnings.record($0) }
        var server = try await ZooKeeperServer.start(configuration)
        server.setDiskFull(true)
        let client = try RawClient.connected(port: server.port)
        for index in 0..<200 { try client.create("/n\(index)") }
        await server.stop()
        // Once under way and once at the end, when one is written for a quick start.
        #expect(warnings.texts.filter { $0.contains("postponed a snapshot") }.count == 2, "\(warnings.texts)")
        func snapshots() throws -> [String] {
            try FileManager.default.contentsOfDirectory(atPath: directory + "/version-2")
                .filter { $0.hasPrefix("snapshot.") }
        }
        #expect(try snapshots() == ["snapshot.0"])
        server = try await ZooKeeperServer.start(configuration)
        let reader = try RawClient.connected(port: server.port)
        #expect(try reader.data(at: "/n199") == [])
        await server.stop()
        #expect(try snapshots().count > 1)
    }
}

private final class Warnings: Sendable {
    private let state = Mutex<[String]>([])

    var texts: [String] { state.withLock { $0 } }

    func record(_ event: ServerEvent) {
        if event.level == .warning { state.withLock { $0.append(event.message) } }
    }
}
