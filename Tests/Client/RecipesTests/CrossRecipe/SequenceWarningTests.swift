import ConclaveClient
import ConclaveCore
import TestFixtures
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("The warning before a path's sequence numbers end", .virtual)
struct SequenceWarningTests {
    enum Use: CaseIterable {
        case queue, deadLetters, ids, commands, lock, multiLock, election, semaphore

        /// The node whose children are numbered.
        var parent: String {
            switch self {
            case .deadLetters: "/a/p-dead"
            case .commands: "/a/commands"
            case .semaphore: "/a/locks"
            case .queue, .ids, .lock, .multiLock, .election: "/a/p"
            }
        }

        func takeNumber(_ client: ZooKeeperClient) async throws {
            switch self {
            case .queue: try await DistributedQueue<String>(client, at: parent).put("job")
            case .deadLetters:
                let queue = DistributedQueue<String>(client, at: "/a/p", deliveries: 1)
                try await queue.put("job")
                try await queue.receive().giveBack()
            case .ids: _ = try await SequentialIDs(client, at: parent).next()
            case .commands: _ = try await CommandChannel(client, at: "/a").publish("go")
            case .lock: try await DistributedLock(client, at: parent).withLock { _ in }
            case .multiLock: try await MultiLock(client, at: ["/a/o", parent]).withLock { _ in }
            case .election: try await MasterElection(client, at: parent).campaign().resign()
            case .semaphore: try await DistributedSemaphore(client, at: "/a", limit: 1).withLease { _ in }
            }
        }
    }

    @Test("A recipe warns once, with the path, when it reaches nine tenths of the numbers", arguments: Use.allCases)
    func warns(_ use: Use) async throws {
        let recorder = ClientRecorder()
        func warned() -> [String] {
            recorder.recipes.values.filter { $0.kind == .runningOut && $0.level == .warning }.map(\.path)
        }
        try await CountersNearTheEnd.run(
            ["/a": 0, use.parent: SequenceWarning.threshold - 3], options: recorder.options
        ) { connect in
            let client = try await connect()
            try await use.takeNumber(client)
            #expect(warned() == [])
            for _ in 0..<6 { try await use.takeNumber(client) }
            #expect(warned() == [use.parent])
        }
    }
}
