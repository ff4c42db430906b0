import ConclaveClient
import ConclaveCore
import Foundation
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Shortcuts for many tasks of one client at one lock", .virtual)
struct LockShortcutTests {
    /// Starts a waiter, and returns when its node is there and watched.
    private func queue(
        _ lock: DistributedLock, _ observer: ZooKeeperClient, log: StepLog = StepLog()
    ) async throws -> Task<LockGrant, any Error> {
        let task = startTask { try await log.observe { try await lock.acquire() } }
        try await log.settle(at: 1, "answer exists", with: observer)
        return task
    }

    @Test(
        "500 tasks hold a lock one at a time in token order, and read at most 2 KiB per grant (4 with two sessions)",
        arguments: [1, 2])
    func bytes(processes: Int) async throws {
        try await Live.run { live in
            var sessions: [(client: ZooKeeperClient, relay: Relay)] = []
            for _ in 0..<processes { sessions.append(try await live.connectCounted()) }
            defer { for session in sessions { session.relay.stop() } }
            let (holders, tokens) = (Shared(0), Shared<[FencingToken]>([]))
            try await withThrowingTaskGroup(of: Void.self) { group in
                for number in 0..<500 {
                    let client = sessions[number % processes].client
                    let lock = DistributedLock(client, at: live.path)
                    group.addTask {
                        try await lock.withLock { grant in
                            holders.change { $0 += 1 }
                            tokens.change { $0.append(grant.token) }
                            // Two round trips of work give the other session time to set its watch.
                            for _ in 0..<2 { _ = try await client.exists(live.path) }
                            #expect(holders.change { exchange(&$0, with: 0) } == 1)
                        }
                    }
                }
                try await group.waitForAll()
            }
            #expect(tokens.value == Set(tokens.value).sorted())
            // Between two sessions a release that comes before the next one's watch costs a listing.
            #expect(sessions.reduce(0) { $0 + $1.relay.answerBytes } / 500 <= (processes == 1 ? 2_048 : 4_096))
            #expect(try await live.names(with: sessions[0].client) == [])
        }
    }

    @Test(
        "A session that joins 300 waiters reads at most 2 KiB, and watches the last waiter",
        .enabled(if: !LiveServer.isForeign))
    func longQueue() async throws {
        try await Live.run { live in
            let ((client, relay), other) = (try await live.connectCounted(), try await live.connect())
            defer { relay.stop() }
            // After its first write a client knows whose server it has.
            try await client.ensurePath(live.path)
            try await client.sync()
            var nodes: [String] = []
            for _ in 0..<300 {
                let prefix = "\(live.path)/_c_\(AttemptID(drawnBy: other).text)-lock-"
                nodes.append(try await other.create(prefix, mode: .ephemeralSequential).path)
            }
            let (log, before) = (StepLog(), relay.answerBytes)
            let waiter = startTask {
                try await log.observe { try await DistributedLock(client, at: live.path).acquire() }
            }
            try await log.settle(at: 1, "answer exists \(nodes[299])-released", with: other)
            #expect(relay.answerBytes - before <= 2_048)
            // The one before it goes without a receipt.
            try await other.delete(nodes[299])
            try await log.settle(at: 1, "answer exists \(nodes[298])", with: other)
            await other.close()
            #expect(try await waiter.value.isHeld)
        }
    }

    @Test(
        "300 tasks whose create replies are lost share listings to find their nodes, and leave none behind",
        arguments: [false, true])
    func unanswered(giveUp: Bool) async throws {
        try await Live.run { live in
            let ((client, relay), other) = (try await live.connectCounted(), try await live.connect())
            defer { relay.stop() }
            let first = try await DistributedLock(other, at: live.path).acquire()
            let (lock, sent) = (DistributedLock(client, at: live.path), StepLog())
            relay.holdAnswers()
            let tasks = (0..<300).map { _ in startTask { try await sent.observe { try await lock.withLock { _ in } } } }
            try await Live.waitUntil(301, contendAt: live.path, with: other)
            if giveUp {
                for task in tasks { task.cancel() }
                for task in tasks { _ = await task.result }
            }
            let before = relay.answerBytes
            relay.drop()
            if !giveUp { try await sent.settle(at: 900, "answer exists", with: other) }
            await first.release()
            for task in tasks { #expect(((try? await task.value) == nil) == giveUp) }
            await lock.waitUntilClean()
            #expect(try await live.names(with: other) == [])
            // A listing has 17 KB.
            #expect((relay.answerBytes - before) / 300 <= 3_000)
        }
    }

    @Test("300 read locks of one session read at most 2 KiB each, and keep a writer out")
    func readers() async throws {
        try await Live.run { live in
            let (client, relay) = try await live.connectCounted()
            defer { relay.stop() }
            let lock = ReadWriteLock(client, at: live.path)
            var grants: [LockGrant] = []
            for _ in 0..<300 { grants.append(try await lock.acquireRead()) }
            #expect(relay.answerBytes / 300 <= 2_048)
            #expect(try await lock.tryAcquireWrite() == nil)
            for grant in grants { await grant.release() }
        }
    }

    @Test("40 readers of two sessions that wait behind a writer are granted with at most four listings")
    func alternatingReaders() async throws {
        try await Live.run { live in
            let clients = [try await live.connect(), try await live.connect(), try await live.connect()]
            let writer = try await ReadWriteLock(clients[2], at: live.path).acquireWrite()
            var readers: [(log: StepLog, task: Task<LockGrant, any Error>)] = []
            for number in 0..<40 {
                let (log, lock) = (StepLog(), ReadWriteLock(clients[number % 2], at: live.path))
                readers.append((log, startTask { try await log.observe { try await lock.acquireRead() } }))
                try await log.settle(at: 1, "answer exists", with: clients[2])
            }
            await writer.release()
            for reader in readers { #expect(try await reader.task.value.isHeld) }
            #expect(readers.reduce(0) { $0 + $1.log.count("send getChildren") } <= 4)
        }
    }

    @Test("Tasks that race for a new semaphore never hold more leases than its limit")
    func newSemaphore() async throws {
        try await Live.run { live in
            let clients = [try await live.connect(), try await live.connect()]
            for round in 0..<effort(4, full: 20) {
                let holders = Shared(0)
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for number in 0..<12 {
                        let client = clients[number % 2]
                        group.addTask {
                            try await DistributedSemaphore(client, at: "\(live.path)/\(round)/s", limit: 1).withLease {
                                _ in
                                holders.change { $0 += 1 }
                                try await client.sync()
                                #expect(holders.change { exchange(&$0, with: 0) } == 1)
                            }
                        }
                    }
                    try await group.waitForAll()
                }
            }
        }
    }

    @Test("A lock passes to the session's next task without a request, but never past another library's contender")
    func order() async throws {
        try await Live.run { live in
            let (client, other) = (try await live.connect(), try await live.connect())
            let (lock, log) = (DistributedLock(client, at: live.path), StepLog())
            let first = try await lock.acquire()
            let second = try await queue(lock, other, log: log)
            let foreign = try await other.create(live.path + "/foreign-", mode: .ephemeralSequential).path
            let thirdLog = StepLog()
            let third = try await queue(lock, other, log: thirdLog)
            await first.release()
            let grant = try await second.value
            #expect(log.count("send") == 0)
            await grant.release()
            try await thirdLog.settle(at: 1, "answer exists \(foreign)", with: other)
            #expect(try await lock.contenders().first?.path == foreign)
            try await other.delete(foreign)
            #expect(try await third.value.isHeld)
        }
    }

    @Test("A waiting task whose node was deleted is not handed the lock, but queues again")
    func removed() async throws {
        try await Live.run { live in
            let (client, other) = (try await live.connect(), try await live.connect())
            let lock = DistributedLock(client, at: live.path)
            let first = try await lock.acquire()
            let second = try await queue(lock, other)
            let third = try await queue(lock, other)
            let node = try await lock.contenders()[1]
            try await other.delete(node.path)
            try await client.sync()
            await first.release()
            let grant = try await third.value
            await grant.release()
            #expect(try await second.value.token > grant.token)
        }
    }

    @Test("If the holder has handed out its sequencer, the session's next task waits until the release is confirmed")
    func sequencer() async throws {
        try await Live.run { live in
            let (client, other) = (try await live.connect(), try await live.connect())
            let lock = DistributedLock(client, at: live.path)
            for isHandedOut in [false, true] {
                let first = try await lock.acquire()
                if isHandedOut { #expect(try await first.sequencer.isValid(using: other)) }
                let next = try await queue(lock, other)
                let wasWaiting = Shared(false)
                // The answer is held back here. The line still has both, or the next one alone.
                await ClientStep.$observer.withValue({ step in
                    guard step.hasPrefix("answer") else { return }
                    wasWaiting.change { $0 = LocalWaiter.SharedLine.at(live.path, of: client).count == 2 }
                }) { await first.release() }
                #expect(wasWaiting.value == isHandedOut)
                await (try await next.value).release()
            }
        }
    }

    @Test("Cancelled waiters leave no node or local state, and the task behind them is granted without a request")
    func givingUp() async throws {
        try await Live.run { live in
            let (client, other) = (try await live.connect(), try await live.connect())
            let (lock, log) = (DistributedLock(client, at: live.path), StepLog())
            let first = try await lock.acquire()
            var quitters: [Task<LockGrant, any Error>] = []
            for _ in 0..<5 { quitters.append(try await queue(lock, other)) }
            let last = try await queue(lock, other, log: log)
            for quitter in quitters { quitter.cancel() }
            for quitter in quitters { _ = await quitter.result }
            await lock.waitUntilClean()
            await first.release()
            let grant = try await last.value
            #expect(log.count("send") == 0)
            await grant.release()
            #expect(try await live.names(with: client) == [])
            #expect(LocalWaiter.SharedLine.at(live.path, of: client).count == 0)
        }
    }
}
