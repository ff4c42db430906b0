import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Lock attempts after an abandoned attempt", .virtual)
struct PendingCleanupTests {
    @Test("While the servers do not answer, attempts that follow an abandoned one create no node")
    func noBacklog() async throws {
        try await Live.run { live in
            let ((client, relay), other) = (try await live.connectCounted(), try await live.connect())
            defer { relay.stop() }
            let lock = ReadWriteLock(client, at: live.path)
            relay.holdAnswers()
            let first = startTask { try await lock.acquireRead() }
            try await Live.waitUntil(1, contendAt: live.path, with: other)
            first.cancel()
            _ = await first.result
            let log = StepLog()
            for _ in 0..<20 {
                let error = await log.observe {
                    await #expect(throws: ZooKeeperError.self) { try await lock.acquireRead(timeout: .milliseconds(2)) }
                }
                #expect(error?.code == .deadlineExceeded)
            }
            #expect(log.count("send") == 0)
            relay.drop()
            await (try await lock.acquireWrite()).release()
            #expect(try await live.names(with: other) == [])
        }
    }

    @Test("A first-come lock holds back the next attempt until an abandoned claim has been cleaned up")
    func firstComeBacklog() async throws {
        try await Live.run { live in
            let ((client, relay), other) = (try await live.connectCounted(), try await live.connect())
            defer { relay.stop() }
            let lock = DistributedLock(client, at: live.path, order: .firstCome)
            await (try await lock.acquire()).release()
            relay.holdAnswers()
            let first = startTask { try await lock.acquire() }
            while try await live.names(with: other).isEmpty { try await other.sync() }
            first.cancel()
            _ = await first.result
            let log = StepLog()
            let error = await log.observe {
                await #expect(throws: ZooKeeperError.self) { try await lock.acquire(timeout: .milliseconds(2)) }
            }
            #expect(error?.code == .deadlineExceeded && error?.path == live.path)
            #expect(log.count("send") == 0)
            relay.drop()
            #expect(try await lock.acquire().isHeld)
        }
    }
}

@Suite("The order of the lock calls that wait for a cleanup", .virtualOnly)
struct CleanupOrderTests {
    @Test(
        "Calls that have waited for a cleanup are served in order of arrival, although some of them give up",
        arguments: WaitingRecipe.ordered)
    func order(_ recipe: WaitingRecipe) async throws {
        try await Live.run { live in
            let ((client, relay), other) = (try await live.connectCounted(), try await live.connect())
            defer { relay.stop() }
            let grants = try await recipe.hold(at: live.path, with: other)
            relay.holdAnswers()
            await #expect(throws: ZooKeeperError.self) {
                try await recipe.acquire(at: live.path, with: client, timeout: .milliseconds(100))
            }
            let served = Shared<[Int]>([])
            var calls: [Task<Void, any Error>] = []
            for number in 0..<30 {
                let timeout: Duration? = number.isMultiple(of: 3) ? .milliseconds(70) : nil
                calls.append(
                    startTask {
                        let grant = try await recipe.acquire(at: live.path, with: client, timeout: timeout)
                        served.change { $0.append(number) }
                        await grant.release()
                    })
                try await client.runtime.sleep(for: .milliseconds(50))
            }
            relay.drop()
            for grant in grants { await grant.release() }
            for call in calls { _ = await call.result }
            #expect(served.value == (0..<30).filter { !$0.isMultiple(of: 3) })
        }
    }

    @Test("Consecutive readers continue together after a cleanup, and none of them overtakes a writer")
    func readers() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let cleaned = OneShot<Void>()
            client.cleanUp(at: live.path) { _ in await cleaned.outcome() }
            let continued = Shared<Set<Int>>([])
            let groups = [[0, 1, 2], [3], [4], [5, 6]]
            let sent = (0...6).map { _ in OneShot<Void>() }
            var calls: [Task<Void, any Error>] = []
            for (number, isReader) in [true, true, true, false, false, true, true].enumerated() {
                calls.append(
                    startTask {
                        let turns = try await client.awaitTurns(at: [live.path], isShared: isReader)
                        continued.change { $0.formUnion([number]) }
                        try await sent[number].wait()
                        withExtendedLifetime(turns) {}
                    })
                try await client.runtime.sleep(for: .milliseconds(50))
            }
            #expect(continued.value.isEmpty)
            cleaned.fire(())
            for group in groups {
                for number in group {
                    try await client.runtime.sleep(for: .milliseconds(50))
                    #expect(continued.value == Set(0...group[group.count - 1]))
                    sent[number].fire(())
                }
            }
            for call in calls { try await call.value }
        }
    }
}
