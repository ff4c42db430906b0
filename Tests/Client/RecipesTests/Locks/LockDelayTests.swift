import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Lock delays, and the ACLs of lock and election nodes", .virtual)
struct LockDelayTests {
    @Test("The next holder waits for the lock delay after a session expiry, but not after a release")
    func lockDelay() async throws {
        try await Live.run { live in
            let delay = Duration.milliseconds(300)
            let observer = try await live.connect()
            let first = try await live.connect()
            let lock = DistributedLock(first, at: live.path, lockDelay: delay)
            await (try await lock.acquire()).release()
            #expect(try await live.names(with: observer).isEmpty)
            let grant = try await lock.acquire()
            #expect(try await live.names(with: observer).count == 2)
            // A waiter respects the delay although it was not given one.
            let second = DistributedLock(observer, at: live.path)
            let waiting = startTask { try await second.acquire() }
            try await Live.waitUntil(2, contendAt: live.path, with: observer)
            let start = TestClock.now
            try await Live.expire(first)
            let next = try await waiting.value
            #expect(TestClock.now - start >= delay)
            #expect(next.token > grant.token)
            #expect(next.isHeld)
            await next.release()
            #expect(try await live.names(with: observer).isEmpty)
            // What is over delays nobody any more.
            let last = try await second.tryAcquire()
            #expect(last != nil)
            await last?.release()
        }
    }

    @Test("During a lock delay, tryAcquire fails and acquire times out, and both leave only the delay marker")
    func tryLockDelay() async throws {
        try await Live.run { live in
            let first = try await live.connect()
            let lock = DistributedLock(first, at: live.path, lockDelay: .seconds(600))
            let lost = try await lock.acquire()
            try await Live.expire(first)
            let client = try await live.connect()
            let second = DistributedLock(client, at: live.path)
            #expect(try await second.tryAcquire() == nil)
            let names = try await live.names(with: client)
            #expect(names.count == 1 && names.allSatisfy { HoldMarker($0) != nil })
            await #expect(throws: ZooKeeperError(.deadlineExceeded, path: live.path)) {
                try await second.acquire(timeout: .milliseconds(20))
            }
            await second.waitUntilClean()
            #expect(try await second.contenders().isEmpty)
            await lost.release()
        }
    }

    @Test("tryAcquire succeeds once the lock delay has passed, and not before")
    func tryAfterLockDelay() async throws {
        try await Live.run { live in
            let first = try await live.connect()
            let lost = try await DistributedLock(first, at: live.path, lockDelay: .milliseconds(200)).acquire()
            try await Live.expire(first)
            let client = try await live.connect()
            let second = DistributedLock(client, at: live.path)
            let start = TestClock.now
            var grant = try await second.tryAcquire()
            while grant == nil { grant = try await second.tryAcquire() }
            // By the server's clock, which counts in milliseconds.
            #expect(TestClock.now - start >= .milliseconds(150))
            await grant?.release()
            #expect(try await live.names(with: client).isEmpty)
            await lost.release()
        }
    }

    @Test("A multi-lock waits for a lock delay at any of its paths, and a failed tryAcquire leaves no contender")
    func jointLockDelay() async throws {
        try await Live.run { live in
            let (first, client) = (try await live.connect(), try await live.connect())
            let paths = [live.path + "/a", live.path + "/b"]
            let delay = Duration.milliseconds(300)
            let lost = try await DistributedLock(first, at: paths[1], lockDelay: delay).acquire()
            let joint = MultiLock(client, at: paths)
            async let grant = joint.acquire()
            try await Live.waitUntil(2, contendAt: paths[1], with: client)
            let start = TestClock.now
            try await Live.expire(first)
            let next = try await grant
            #expect(TestClock.now - start >= delay)
            #expect(next.token > lost.token)
            await next.release()
            #expect(try await client.children(of: paths[1]).names.isEmpty)
            await lost.release()

            let second = try await live.connect()
            let again = try await DistributedLock(second, at: paths[0], lockDelay: .seconds(600)).acquire()
            try await Live.expire(second)
            #expect(try await joint.tryAcquire() == nil)
            await joint.waitUntilClean()
            #expect(try await client.children(of: paths[0]).names.allSatisfy { HoldMarker($0) != nil })
            #expect(try await client.children(of: paths[1]).names.isEmpty)
            await again.release()
        }
    }

    @Test("All nodes of a lock and of an election get the requested ACL")
    func accessControl() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let acl = [ACL(.all, for: .anyone), ACL(.read, for: Identity(scheme: "ip", id: "127.0.0.1"))]
            let grant = try await DistributedLock(
                client, at: live.path + "/lock", lockDelay: .seconds(1), acl: acl
            ).acquire()
            let election = MasterElection(client, at: live.path + "/election", acl: acl)
            let term = try await election.campaign()
            async let next = election.campaign()
            try await Live.waitUntil(2, contendAt: live.path + "/election", with: client)
            // The hand-over leaves its record only if it passes another candidate.
            let passed = startTask { try await election.campaign() }
            defer { passed.cancel() }
            try await Live.waitUntil(3, contendAt: live.path + "/election", with: client)
            #expect(try await term.handOver(to: try await election.candidates()[1], within: .seconds(60)))
            _ = try await next
            for (parent, count) in [("/lock", 2), ("/election", 3)] {
                let names = try await client.children(of: live.path + parent).names
                #expect(names.count == count)
                for name in names {
                    #expect(try await client.acl(of: live.path + parent + "/" + name).acl == acl, "\(name)")
                }
            }
            await grant.release()
        }
    }

    @Test("A deleted lock node leaves its delay marker, and a waiter cancelled during the delay leaves nothing")
    func delayedWaiterCancelled() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let lock = DistributedLock(client, at: live.path, lockDelay: .seconds(600))
            let grant = try await lock.acquire()
            try await client.delete(grant.path)
            #expect(try await grant.lost() == .nodeRemoved)
            let waiter = DistributedLock(client, at: live.path, lockDelay: .seconds(500))
            let waiting = startTask { try await waiter.acquire() }
            try await Live.waitUntil(1, contendAt: live.path, with: client)
            waiting.cancel()
            await #expect(throws: ZooKeeperError(.cancelled, path: live.path)) { try await waiting.value }
            await waiter.waitUntilClean()
            let names = try await live.names(with: client)
            #expect(names.compactMap(HoldMarker.init).map(\.delayMilliseconds) == [600_000])
            #expect(names.count == 1)
        }
    }

    @Test("A lock delay is refused if it is negative, over an hour, or set on a first-come lock")
    func badDelays() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            for lock in [
                DistributedLock(client, at: live.path, lockDelay: .seconds(-1)),
                DistributedLock(client, at: live.path, lockDelay: .seconds(3_601)),
                DistributedLock(client, at: live.path, order: .firstCome, lockDelay: .seconds(1)),
            ] {
                await #expect(throws: ZooKeeperError(.badArguments, path: live.path)) { try await lock.acquire() }
            }
        }
    }

    @Test("During a lock delay, the first waiter is neither listed nor revoked as the holder")
    func noHolder() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let lock = DistributedLock(client, at: live.path, lockDelay: .seconds(60))
            let grant = try await lock.acquire()
            try await client.delete(grant.path)
            _ = try await grant.lost()
            let waiting = startTask { try await lock.acquire() }
            defer { waiting.cancel() }
            try await Live.waitUntil(1, contendAt: live.path, with: client)
            let waiter = try #require(try await lock.contenders().first)
            #expect(try await !lock.requestRevocation(of: waiter) && !waiter.isHolder)
        }
    }
}
