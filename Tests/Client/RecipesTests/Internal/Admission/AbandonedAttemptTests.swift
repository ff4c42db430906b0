import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestFixtures
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Admission of lock attempts after an abandoned attempt", .virtual)
struct AbandonedAttemptTests {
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

    @Test("A cancelled lock call delays its session's next call at that path until it ends, even if it succeeds")
    func cancelledBeforeNoticing() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let admit: @Sendable (Duration?) async throws -> Admission? = {
                let deadline = Deadline(after: $0, on: client.runtime)
                return try await Admission(
                    .init(.exclusiveLock, at: live.path, warningAs: nil), for: live.path, of: client, by: deadline)
            }
            let (started, resumed) = (OneShot<Void>(), OneShot<Void>())
            let slow = startTask {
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

    /// Runs `body` while the client's calls with this need are held back, as in an overload that does not end.
    private func whileOverloaded(
        _ need: AdmissionGates.Need, at path: String, of client: ZooKeeperClient, _ body: () async throws -> Void
    ) async rethrows {
        let key = AdmissionGates.Key(path: NodeName(path), need: need)
        client.locals[AdmissionGates.self].change(key, on: client.runtime) { control, now in
            let (count, later) = (RecipeLimits.giveUps.value, now.advanced(by: .seconds(3_600)))
            for _ in 0..<count { _ = control.admit(now: now) }
            for _ in 0..<count { control.abandoned(.init(start: now, deadline: later), now: later) }
            control.awaitsCleanup = true
        }
        try await body()
    }

    @Test("A client that holds calls back during an overload warns once, and names the path")
    func warning() async throws {
        try await Live.run { live in
            let recorder = ClientRecorder()
            let client = try await live.connect(options: recorder.options)
            await whileOverloaded(.exclusiveLock, at: live.path, of: client) {
                for _ in 0..<3 {
                    await #expect(throws: ZooKeeperError.self) {
                        try await DistributedLock(client, at: live.path).acquire(timeout: .milliseconds(2))
                    }
                }
            }
            #expect(recorder.recipes.values.filter { $0.level == .warning }.map(\.path) == [live.path])
        }
    }

    @Test("A call is not held back behind calls that need something else at the same path")
    func otherNeeds() async throws {
        try await Live.run { live in
            let (client, path) = (try await live.connect(), live.path + "/jobs")
            try await whileOverloaded(.room(limit: 1), at: path, of: client) {
                await #expect(throws: ZooKeeperError.self) {
                    try await DistributedQueue<String>(client, at: path, limit: 1).put("a", timeout: .milliseconds(2))
                }
                try await DistributedQueue<String>(client, at: path).put("b")
                try await DistributedQueue<String>(client, at: path, limit: 5).put("c")
            }
            try await whileOverloaded(.itemToClaim, at: path + "-state", of: client) {
                let items = try await DistributedQueue<String>(client, at: path).take(upTo: 3)
                #expect(items == ["b", "c"])
            }
            try await whileOverloaded(.exclusiveLock, at: live.path + "/lock", of: client) {
                try await ReadWriteLock(client, at: live.path + "/lock").acquireRead().release()
            }
        }
    }
}
