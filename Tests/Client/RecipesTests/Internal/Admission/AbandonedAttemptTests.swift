import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestFixtures
import TestLanes
import Testing

@testable import Recipes

@Suite("Admission of lock attempts after an abandoned attempt", .onServer, .live)
struct AbandonedAttemptTests {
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

    @Test("A cancelled lock call delays its session's next call at that path until it ends, even if it succeeds")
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
}
