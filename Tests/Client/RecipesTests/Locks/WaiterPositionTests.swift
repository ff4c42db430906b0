import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Positions of waiters at locks and semaphores", .virtual)
struct WaiterPositionTests {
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
                    (startTask { try await kind.acquire(try await live.connect(), live.path, heard).release() }, heard))
                await heard.until { !$0.isEmpty }
                #expect(heard.values.first == [ahead, ahead + 1])
            }
            waiters[0].task.cancel()
            await waiters[2].heard.until { $0.last == [2, 3] }
            await holder.release()
            for waiter in waiters.dropFirst() { try await waiter.task.value }
        }
    }

    @Test("A lock waiter is told its position when it joins, and again as contenders ahead of it leave")
    func position() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let first = try await DistributedLock(client, at: live.path).acquire()
            let second = startTask { [other = try await live.connect()] in
                try await DistributedLock(other, at: live.path).acquire()
            }
            try await Live.waitUntil(2, contendAt: live.path, with: client)
            let seen = Shared<[QueuePosition]>([])
            let (queued, moved) = (OneShot<Void>(), OneShot<Void>())
            let report = PositionReport(every: .milliseconds(5)) { position in
                seen.change { $0.append(position) }
                if position.ahead == 2 { queued.fire(()) }
                if position.ahead == 1 { moved.fire(()) }
            }
            let third = startTask { [other = try await live.connect()] in
                try await DistributedLock(other, at: live.path).acquire(.never, isLimited: true, report: report)
            }
            try await queued.wait()
            // Nothing wakes the third one when the first goes: it looks by itself.
            await first.release()
            try await moved.wait()
            await (try await second.value).release()
            await (try await third.value).release()
            #expect(seen.value.map(\.ahead) == [2, 1, 0])
            #expect(seen.value.map(\.total) == [3, 2, 1])
            let alone = Shared<[Int]>([])
            try await DistributedLock(client, at: live.path).withLock(
                onPosition: { position in alone.change { $0.append(position.ahead) } }
            ) { _ in }
            #expect(alone.value == [0])
        }
    }
}
