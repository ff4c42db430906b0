import ConclaveClient
import ConclaveCore
import Foundation
import TestFixtures
import TestLanes
import Testing

@testable import Recipes

@Suite("Many tasks of one client on one lock", .onServer, .live)
struct CrowdTests {
    /// Starts a waiter, and returns when its node is there and watched.
    private func queue(
        _ lock: DistributedLock, _ observer: ZooKeeperClient, log: StepLog = StepLog()
    ) async throws -> Task<LockGrant, any Error> {
        let task = Task { try await log.observe { try await lock.acquire() } }
        try await log.settle(at: 1, "answer exists", with: observer)
        return task
    }

    @Test("Tasks hold one at a time, in the order of their tokens, and a grant reads at most 2 KiB", arguments: [1, 2])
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
        "A session that joins a long queue reads only its end, and waits for the last of it",
        .enabled(if: ProcessInfo.processInfo.environment["CONCLAVE_TEST_SERVERS"] == nil))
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
            let waiter = Task { try await log.observe { try await DistributedLock(client, at: live.path).acquire() } }
            try await log.settle(at: 1, "answer exists \(nodes[299])-released", with: other)
            #expect(relay.answerBytes - before <= 2_048)
            // The one before it goes without a receipt.
            try await other.delete(nodes[299])
            try await log.settle(at: 1, "answer exists \(nodes[298])", with: other)
            await other.close()
            #expect(try await waiter.value.isHeld)
        }
    }

    @Test("Tasks whose creates all go unanswered look for their nodes together", arguments: [false, true])
    func unanswered(giveUp: Bool) async throws {
        try await Live.run { live in
            let ((client, relay), other) = (try await live.connectCounted(), try await live.connect())
            defer { relay.stop() }
            let first = try await DistributedLock(other, at: live.path).acquire()
            let (lock, sent) = (DistributedLock(client, at: live.path), StepLog())
            relay.holdAnswers()
            let tasks = (0..<300).map { _ in Task { try await sent.observe { try await lock.withLock { _ in } } } }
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

    @Test("Readers do not list for each of them")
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

    @Test("Readers of two sessions that alternate behind a writer get in with a listing or two")
    func alternatingReaders() async throws {
        try await Live.run { live in
            let clients = [try await live.connect(), try await live.connect(), try await live.connect()]
            let writer = try await ReadWriteLock(clients[2], at: live.path).acquireWrite()
            var readers: [(log: StepLog, task: Task<LockGrant, any Error>)] = []
            for number in 0..<40 {
                let (log, lock) = (StepLog(), ReadWriteLock(clients[number % 2], at: live.path))
                readers.append((log, Task { try await log.observe { try await lock.acquireRead() } }))
                try await log.settle(at: 1, "answer exists", with: clients[2])
            }
            await writer.release()
            for reader in readers { #expect(try await reader.task.value.isHeld) }
            #expect(readers.reduce(0) { $0 + $1.log.count("send getChildren") } <= 4)
        }
    }

    @Test("Tasks that come at once to a new semaphore take no more leases than it has")
    func newSemaphore() async throws {
        try await Live.run { live in
            let clients = [try await live.connect(), try await live.connect()]
            for round in 0..<20 {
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

    @Test("The next task is granted without a request, and another library's contender keeps its place")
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

    @Test("A waiter whose node was removed is not handed the lock, but queues again")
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

    @Test("Behind a holder that has handed out its sequencer, the next task waits until that is invalid")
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

    @Test("Tasks that give up leave no gap, no node and no seat")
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
