import Foundation
import RecipesEmbedded
import TestLanes
import Testing

@Suite("An embedded member whose data has moved to a dedicated server", .live)
struct MovedDataTests {
    /// What remains in the data directory after the move.
    enum Remainder: CaseIterable {
        case allButTheFolder
        case emptyFolder
        /// Release a745ac62 writes no `conclave.epoch`.
        case filesOfEarlierRelease
    }

    @Test("A member refuses to start after the move, and resumes when its data is back", arguments: Remainder.allCases)
    func rollback(remainder: Remainder) async throws {
        try await Replicas.run { replicas in
            try await replicas.startAll()
            let before = try await DistributedLock(try #require(replicas.clients[0]), at: "/lock").withLock { $0.token }
            await replicas.stopAll()
            replicas.configure = { $0.client.connectTimeout = .milliseconds(50) }
            let files = FileManager.default
            for index in 0..<3 {
                let directory = replicas.directory(index)
                let (folder, moved) = (directory + "/version-2", directory + "-moved")
                try files.moveItem(atPath: folder, toPath: moved)
                switch remainder {
                case .allButTheFolder: break
                case .emptyFolder: try files.createDirectory(atPath: folder, withIntermediateDirectories: false)
                case .filesOfEarlierRelease: try files.removeItem(atPath: directory + "/conclave.epoch")
                }
                // The second attempt shows that a refused start leaves nothing behind that would admit the next one.
                for _ in 0..<2 {
                    let error = await #expect(throws: ZooKeeperError.self) { try await replicas.start(index) }
                    #expect(error?.code == .badConfiguration && error?.message.contains("To go back") == true)
                }
                if remainder == .emptyFolder { try files.removeItem(atPath: folder) }
                try files.moveItem(atPath: moved, toPath: folder)
            }
            replicas.configure = { _ in }
            try await replicas.startAll()
            let after = try await DistributedLock(try #require(replicas.clients[0]), at: "/lock").withLock { $0.token }
            #expect(after > before)
        }
    }

    @Test("A member that has lost only its version-2 heals while the others have a leader")
    func lostFolder() async throws {
        try await Replicas.run { replicas in
            try await replicas.startAll()
            await replicas.stop(0)
            try FileManager.default.removeItem(atPath: replicas.directory(0) + "/version-2")
            try await replicas.start(0)
            try await replicas.untilReady()
            #expect(FileManager.default.fileExists(atPath: replicas.directory(0) + "/version-2/currentEpoch"))
        }
    }

    @Test("A member whose data is gone still refuses to start if another ensemble serves at a member's address")
    func otherEnsemble() async throws {
        try await Replicas.run { replicas in
            try await replicas.startAll()
            await replicas.stopAll()
            try FileManager.default.removeItem(atPath: replicas.directory(0) + "/version-2")
            let members = replicas.members
            replicas.members = [members[1]]
            try await replicas.start(3, role: .standalone)
            try await replicas.untilReady()
            replicas.members = members
            let error = await #expect(throws: ZooKeeperError.self) { try await replicas.start(0) }
            #expect(error?.message.contains("To go back") == true)
        }
    }
}
