import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Read/write lock", .virtual)
struct ReadWriteLockTests {
    @Test("Readers share a read-write lock, and a writer excludes both readers and writers", .alsoOnSockets)
    func sharing() async throws {
        try await Live.run { live in
            let lock = ReadWriteLock(try await live.connect(), at: live.path)
            let other = ReadWriteLock(try await live.connect(), at: live.path)
            let first = try await lock.acquireRead()
            let second = try await other.acquireRead()
            #expect(first.mode == .shared)
            #expect(try await other.tryAcquireWrite() == nil)
            #expect(try await lock.contenders().map(\.isHolder) == [true, true])
            await first.release()
            await second.release()
            let writer = try await lock.acquireWrite()
            #expect(writer.mode == .exclusive)
            #expect(try await other.tryAcquireRead() == nil)
            #expect(try await other.tryAcquireWrite() == nil)
            #expect(writer.token > second.token)
            await writer.release()
        }
    }

    @Test("Under concurrent readers and writers, a writer never overlaps with another holder")
    func exclusion() async throws {
        try await Live.run { live in
            let counter = UnprotectedCounter()
            let readers = Shared(0)
            let writers = Shared(0)
            let clients = [try await live.connect(), try await live.connect()]
            try await withThrowingTaskGroup { group in
                for number in 0..<8 {
                    let lock = ReadWriteLock(clients[number % 2], at: live.path)
                    group.addTask {
                        for _ in 0..<3 {
                            try await lock.withReadLock { _ in
                                readers.change { $0 += 1 }
                                await Task.yield()
                                #expect(writers.value == 0)
                                readers.change { $0 -= 1 }
                            }
                            try await lock.withWriteLock { _ in
                                writers.change { $0 += 1 }
                                await counter.increment()
                                #expect(writers.value == 1)
                                #expect(readers.value == 0)
                                writers.change { $0 -= 1 }
                            }
                        }
                    }
                }
                try await group.waitForAll()
            }
            #expect(counter.count == 24)
        }
    }

    @Test("A reader that comes after a waiting writer waits behind it")
    func fairness() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let reading = try await ReadWriteLock(client, at: live.path).acquireRead()
            let writer = startTask { [other = try await live.connect()] in
                try await ReadWriteLock(other, at: live.path).acquireWrite()
            }
            try await Live.waitUntil(2, contendAt: live.path, with: client)
            #expect(try await ReadWriteLock(client, at: live.path).tryAcquireRead() == nil)
            await reading.release()
            await (try await writer.value).release()
        }
    }

    @Test("Downgrading a write lock keeps its token and admits the waiting reader, but not the waiting writer")
    func downgrade() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let lock = ReadWriteLock(client, at: live.path)
            let writing = try await lock.acquireWrite()
            let others = ReadWriteLock(try await live.connect(), at: live.path)
            let reader = startTask { try await others.acquireRead() }
            try await Live.waitUntil(2, contendAt: live.path, with: client)
            let writer = startTask { try await others.acquireWrite() }
            try await Live.waitUntil(3, contendAt: live.path, with: client)
            let reading = try await lock.downgrade(writing)
            #expect(!writing.isHeld)
            #expect(writing.loss == nil)
            #expect(reading.mode == .shared)
            #expect(reading.token == writing.token)
            let second = try await reader.value
            #expect(try await lock.contenders().map(\.isHolder) == [true, true, false])
            #expect(try await reading.guarded([]).isEmpty)
            await second.release()
            await reading.release()
            await (try await writer.value).release()
            await #expect(throws: ZooKeeperError.self) { try await lock.downgrade(writing) }
        }
    }

    @Test("Acquiring a read lock inside a write lock, or the reverse, throws selfDeadlock")
    func selfDeadlock() async throws {
        try await Live.run { live in
            let lock = ReadWriteLock(try await live.connect(), at: live.path)
            try await lock.withWriteLock { _ in
                _ = await #expect(throws: ZooKeeperError(.selfDeadlock, path: live.path)) {
                    try await lock.acquireRead()
                }
            }
            try await lock.withReadLock { _ in
                try await lock.withReadLock { _ in }
                await #expect(throws: ZooKeeperError(.selfDeadlock, path: live.path)) { try await lock.acquireWrite() }
            }
        }
    }
}
