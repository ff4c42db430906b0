import ConclaveClient
import ConclaveCore
import TestFixtures
import TestLanes
import Testing

@testable import Recipes

@Suite("Positions in the queues of all kinds of locks", .live, .onServer)
struct PositionTests {
    enum Kind: CaseIterable {
        case write, multiLock, semaphore

        func acquire(_ client: ZooKeeperClient, _ path: String, _ heard: Heard<[Int]>) async throws -> LockGrant {
            let tell: @Sendable (QueuePosition) -> Void = { heard.put([$0.ahead, $0.total]) }
            return switch self {
            case .write: try await ReadWriteLock(client, at: path).acquireWrite(onPosition: tell)
            case .multiLock:
                try await MultiLock(client, at: [path + "/\(client.sessionID)", path + "/all"]).acquire(
                    onPosition: tell)
            case .semaphore: try await DistributedSemaphore(client, at: path, limit: 1).acquire(onPosition: tell)
            }
        }
    }

    @Test(
        "A waiter is told its position, even when a contender other than its predecessor leaves",
        arguments: Kind.allCases)
    func told(_ kind: Kind) async throws {
        try await Live.run { live in
            let holder = try await kind.acquire(try await live.connect(), live.path, Heard())
            var waiters: [(task: Task<Void, any Error>, heard: Heard<[Int]>)] = []
            for ahead in 1...3 {
                let heard = Heard<[Int]>()
                waiters.append(
                    (Task { try await kind.acquire(try await live.connect(), live.path, heard).release() }, heard))
                await heard.until { !$0.isEmpty }
                #expect(heard.values.first == [ahead, ahead + 1])
            }
            waiters[0].task.cancel()
            await waiters[2].heard.until { $0.last == [2, 3] }
            await holder.release()
            for waiter in waiters.dropFirst() { try await waiter.task.value }
        }
    }
}
