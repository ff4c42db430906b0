import ConclaveClient
import ConclaveCore
import TestFixtures
import TestLanes
import Testing

@testable import ConclaveServer

/// Real servers whose disks stand still. A tick has 100 ms, syncLimit is 50 ticks.
@Suite("Stalled disks", .live)
struct StalledDiskTests {
    /// Writes of 100 KB each, several at a time.
    private func write(_ count: Int, with client: ZooKeeperClient) async throws {
        let data = [UInt8](repeating: 7, count: 100_000)
        try await withThrowingTaskGroup(of: Void.self) { group in
            for _ in 0..<8 {
                group.addTask { for _ in 0..<count / 8 { _ = try await client.setData(at: "/large", to: data) } }
            }
            try await group.waitForAll()
        }
    }

    @Test("An observer with a stalled disk buffers a bounded number of bytes, and catches up when the disk resumes")
    func observer() async throws {
        let configure: @Sendable (inout ServerConfiguration) -> Void = {
            // On a busy machine, so many writes can hold up the healthy servers for longer than the usual 50 ticks.
            $0.ensemble?.syncLimitTicks = 100
            // In a debug build, the digests of so much data would take most of the test's time limit.
            $0.digestEnabled = false
        }
        try await withQuorum(observers: 1, configure: configure) { quorum in
            let leader = try await quorum.untilLeader()
            let client = try await ZooKeeperClient.connect(to: try quorum.connectString(of: leader))
            _ = try await client.create("/large")
            try quorum.stopDisk(of: 4)
            // 96 MB, which count twice while they wait: for more than 64 MiB there is no room.
            try await write(960, with: client)
            let waiting = try #require(try await quorum.bytesForDisk(of: 4))
            #expect(waiting > 64 << 20 && waiting < 70 << 20)
            try await quorum.untilNotServing(4)
            try quorum.resumeDisk(of: 4)
            try await quorum.untilServing()
            let reader = try await ZooKeeperClient.connect(to: try quorum.connectString(of: 4))
            try await reader.sync("/large")
            #expect(try await reader.exists("/large")?.version == 960)
            // What it shows may still be on its way to its disk: the session of the reader.
            #expect(try #require(try await quorum.bytesForDisk(of: 4)) < 10_000)
            await reader.close()
            await client.close()
        }
    }

    @Test("A leader with a stalled disk is replaced, and no acknowledged write is lost")
    func leader() async throws {
        try await withQuorum(observers: 0) { quorum in
            let leader = try await quorum.untilLeader()
            let others = try quorum.servers.filter { $0 != leader }.map { try quorum.connectString(of: $0) }
            let client = try await ZooKeeperClient.connect(to: others.joined(separator: ","))
            _ = try await client.create("/large")
            try quorum.stopDisk(of: leader)
            _ = try await client.create("/acknowledged")
            let next = try await quorum.untilLeader(otherThan: leader)
            #expect(next != leader)
            try quorum.resumeDisk(of: leader)
            try await quorum.untilServing()
            let reader = try await ZooKeeperClient.connect(to: try quorum.connectString(of: leader))
            try await reader.sync("/")
            #expect(try await reader.exists("/acknowledged") != nil)
            await reader.close()
            await client.close()
        }
    }
}
