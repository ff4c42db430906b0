import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// In a request, the version -1 stands for any version. A node on Apache's servers reaches it after 2³² − 1 writes.
@Suite("The version -1", .virtual)
struct WrappedVersionTests {
    @Test("No conditional write that expects the version -1 changes a node of another version", .alsoOnSockets)
    func otherVersion() async throws {
        try await Live.run { live in
            let (client, path) = (try await live.connect(), live.path)
            try await client.create(path, [1])
            await #expect(throws: ZooKeeperError(.badVersion, path: path)) {
                try await client.setData(at: path, to: [2], version: -1)
            }
            let refusal = ZooKeeperError(.badArguments, path: path)
            await #expect(throws: refusal) { try await client.delete(path, version: -1) }
            await #expect(throws: refusal) { try await client.setACL(of: path, to: .open, version: -1) }
            let operations: [WriteOperation] = [
                .setData(path, [2], version: -1), .delete(path, version: -1), .check(path, version: -1),
            ]
            for operation in operations {
                await #expect(throws: refusal) { try await client.transaction([operation]) }
            }
            let node = try await client.data(at: path)
            #expect(node.bytes == [1] && node.stat.version == 0 && node.stat.aversion == 0)
        }
    }

    @Test("Concurrent additions to a counter at the version -1 are all counted")
    func counter() async throws {
        try await CountersNearTheEnd.run(["/n": 0], version: -1) { connect in
            var counters: [SharedCounter] = []
            for _ in 0..<4 { counters.append(SharedCounter(try await connect(), at: "/n")) }
            for task in counters.map({ counter in startTask { try await counter.add(1) } }) { _ = try await task.value }
            #expect(try await counters[0].get() == 4)
        }
    }

    @Test("Clients that reserve blocks of ids at the version -1 get different blocks")
    func blocks() async throws {
        try await CountersNearTheEnd.run(["/n": 0], version: -1) { connect in
            var generators: [SequentialIDs] = []
            for _ in 0..<4 { generators.append(SequentialIDs(try await connect(), at: "/n", form: .blocks(of: 10))) }
            var ids: [Int64] = []
            for task in generators.map({ ids in startTask { try await ids.next() } }) {
                ids.append(try await task.value)
            }
            #expect(ids.sorted() == [0, 10, 20, 30])
        }
    }

    @Test("A first-come lock guards writes and changes hands while its version wraps around", arguments: [-2, -1])
    func firstComeLock(version: Int32) async throws {
        try await CountersNearTheEnd.run(["/n": 0], version: version) { connect in
            for turn in 0..<3 {
                let grant = try await DistributedLock(try await connect(), at: "/n", order: .firstCome).acquire()
                try await grant.guarded([.create("/proof-\(turn)", [])])
                await grant.release()
            }
            #expect(try await connect().exists("/n")?.version == (version == -2 ? 3 : 2))
        }
    }
}
