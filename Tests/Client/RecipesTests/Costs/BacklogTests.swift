import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Foundation
import TestFixtures
import TestLanes
import Testing

@testable import Recipes

@Suite("Attempts that give up, and many readers", .onServer, .live)
struct BacklogTests {
    @Test("While the servers do not answer, attempts that follow an abandoned one create no node")
    func noBacklog() async throws {
        try await Live.run { live in
            let ((client, relay), other) = (try await live.connectCounted(), try await live.connect())
            defer { relay.stop() }
            let lock = ReadWriteLock(client, at: live.path)
            relay.holdAnswers()
            let first = Task { try await lock.acquireRead() }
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
            let first = Task { try await lock.acquire() }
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

    @Test("Cancelling an admitted call holds back the next call at once, even if the cancelled call later succeeds")
    func cancelledBeforeNoticing() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let admit: @Sendable (Duration?) async throws -> Admission? = {
                let deadline = Deadline(after: $0, on: client.runtime)
                return try await Admission(to: .lock(NodeName(live.path)), for: live.path, of: client, by: deadline)
            }
            let (started, resumed) = (OneShot<Void>(), OneShot<Void>())
            let slow = Task {
                try await admit(nil)?.run {
                    started.fire(())
                    await resumed.outcome()
                }
            }
            await started.outcome()
            slow.cancel()
            await #expect(throws: ZooKeeperError.self) { _ = try await admit(.milliseconds(2)) }
            resumed.fire(())
            try await slow.value
            try await admit(nil)?.run {}
        }
    }

    @Test(
        "Readers of two sessions that alternate read at most 1 KiB each, and a writer still waits for all of them",
        .enabled(if: ProcessInfo.processInfo.environment["CONCLAVE_TEST_SERVERS"] == nil))
    func readers() async throws {
        try await Live.run { live in
            let sessions = [try await live.connectCounted(), try await live.connectCounted()]
            defer { for session in sessions { session.relay.stop() } }
            let locks = sessions.map { ReadWriteLock($0.client, at: live.path) }
            var grants: [LockGrant] = []
            for number in 0..<200 { grants.append(try await locks[number % 2].acquireRead()) }
            #expect(sessions.reduce(0) { $0 + $1.relay.answerBytes } / 200 <= 1_024)
            let (other, log) = (try await live.connect(), StepLog())
            let writer = Task { try await log.observe { try await ReadWriteLock(other, at: live.path).acquireWrite() } }
            try await log.settle(at: 1, "answer exists", with: other)
            // The newest reader's listing showed only itself. Its release must not tell the writer that it is first.
            await grants.removeLast().release()
            try await log.settle(at: 1, "answer getChildren", with: other)
            try await sessions[0].client.sync()
            #expect(try await locks[0].tryAcquireRead() == nil)
            for grant in grants { await grant.release() }
            #expect(try await writer.value.isHeld)
        }
    }

    @Test("A task started in a lock's body does not inherit the hold once that scope has ended")
    func followUp() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let (released, signal) = AsyncStream<Void>.makeStream()
            let successor = try await DistributedLock(client, at: live.path + "/a").withLock { _ in
                Task {
                    for await _ in released {}
                    return try await DistributedLock(client, at: live.path + "/b").withLock { _ in
                        TaskHolds.current.count
                    }
                }
            }
            signal.finish()
            #expect(try await successor.value == 1)
        }
    }

    @Test("A cancelled alarm releases what it has captured at once, and a due alarm fires")
    func alarms() async throws {
        let runtime = try SystemRuntime()
        weak var captured: Shared<Int>?
        let alarm = {
            let state = Shared(0)
            captured = state
            return runtime.alarm(at: runtime.now.advanced(by: .seconds(3_600))) { state.change { $0 += 1 } }
        }()
        #expect(captured != nil)
        alarm.cancel()
        #expect(captured == nil)
        let due = runtime.now.advanced(by: .milliseconds(1))
        let fired = try await awaitCallback { done in _ = runtime.alarm(at: due) { done(runtime.now) } }
        #expect(fired >= due)
    }
}
