import Foundation
import RecipesEmbedded
import TestLanes
import Testing

@Suite("An embedded ensemble that is deployed with other members", .live)
struct ChangedMembersTests {
    private func token(_ client: EnsembleClient?) async throws -> FencingToken {
        try await DistributedLock(try #require(client), at: "/lock").withLock { $0.token }
    }

    /// Returns the id and the client port of each member in the list that a replica has stored.
    private func storedPorts(_ replicas: Replicas, _ index: Int) -> [Int: Substring] {
        let text = (try? String(contentsOfFile: replicas.directory(index) + "/conclave.servers", encoding: .utf8)) ?? ""
        let lines = text.split(separator: "\n").compactMap { $0.wholeMatch(of: /server\.(\d+)=.*:(\d+)/) }
        return Dictionary(uniqueKeysWithValues: lines.map { (Int($0.1) ?? 0, $0.2) })
    }

    private func port(_ entry: String) -> Substring { entry.split(separator: ":")[1] }

    @Test("A new replica replaces a member, which sets its data aside and continues as a client")
    func replacement() async throws {
        try await Replicas.run { replicas in
            try await replicas.startAll()
            let before = try await token(replicas.clients[0])
            let entries = replicas.members + [try replicas.newEntry()]
            replicas.members = Array(entries[1...])
            for index in entries.indices.reversed() {
                #expect(storedPorts(replicas, 0).keys.sorted() == [1, 2, 3])
                await replicas.stop(index)
                try await replicas.start(index, role: .member(entries[index]))
                try await replicas.untilReady()
            }
            let expected = [2: port(entries[1]), 3: port(entries[2]), 4: port(entries[3])]
            try await until { entries.indices.allSatisfy { storedPorts(replicas, $0) == expected } }
            try await until {
                FileManager.default.fileExists(atPath: replicas.directory(0) + "/version-2/conclave.replaced")
            }

            // The newcomer now has a vote, and the former member needs no entry to start again.
            for index in [0, 1] { await replicas.stop(index) }
            try await replicas.start(0, role: .member(entries[0]))
            try await replicas.untilReady()
            #expect(try await token(replicas.clients[0]) > before)
        }
    }

    @Test("Members that all move to other ports keep their ids and their quorum")
    func newPorts() async throws {
        try await Replicas.run { replicas in
            try await replicas.startAll()
            let before = try await token(replicas.clients[0])
            replicas.members = try (0..<3).map { _ in try replicas.newEntry() }.reversed()
            for index in 0..<3 {
                await replicas.stop(index)
                try await replicas.start(index)
                try await replicas.untilReady()
            }
            let expected = Dictionary(uniqueKeysWithValues: zip(1..., replicas.members.map(port)))
            try await until { (0..<3).allSatisfy { storedPorts(replicas, $0) == expected } }
            #expect(try await token(replicas.clients[0]) > before)
        }
    }

    @Test("A member whose new ports overlap its old ones fails to start, and starts again with the old list")
    func overlappingPorts() async throws {
        try await Replicas.run { replicas in
            try await replicas.startAll()
            await replicas.stop(0)
            let old = replicas.members[0]
            replicas.members[0] = old.dropLast(port(old).count) + String(try #require(Int(port(old))) - 1)
            let error = await #expect(throws: ZooKeeperError.self) { try await replicas.start(0) }
            #expect(error?.message.contains("overlap") == true, "\(String(describing: error))")
            replicas.members[0] = old
            try await replicas.start(0)
            try await replicas.untilReady()
        }
    }

    @Test("A replica with a shorter member list keeps the stored list, and reports the member that disagrees")
    func wrongList() async throws {
        try await Replicas.run { replicas in
            try await replicas.startAll()
            await replicas.stop(0)
            let dropped = replicas.members.removeLast()
            try await replicas.start(0)
            await replicas.events[0]?.until { $0.contains { $0.message.contains("\(dropped) asks for") } }
            try await replicas.untilReady()
            #expect(storedPorts(replicas, 0).count == 3)
        }
    }

    @Test("A new replica that matches no entry of the member list fails to start with badConfiguration")
    func unlisted() async throws {
        try await Replicas.run { replicas in
            let error = await #expect(throws: ZooKeeperError.self) { try await replicas.start(0, role: .member("a")) }
            #expect(error?.code == .badConfiguration)
        }
    }
}
