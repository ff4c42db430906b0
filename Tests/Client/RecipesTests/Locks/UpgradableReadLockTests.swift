import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Upgradable read locks", .virtual)
struct UpgradableReadLockTests {
    @Test(
        "An upgradable reader shares with earlier readers, blocks later ones, and upgrades when the earlier leave",
        .alsoOnSockets)
    func upgrade() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let lock = ReadWriteLock(client, at: live.path)
            let other = ReadWriteLock(try await live.connect(), at: live.path)
            let reading = try await other.acquireRead()
            let grant = try await lock.acquireUpgradableRead()
            #expect(grant.mode == .shared && grant.isHeld && reading.isHeld)
            #expect(try await other.tryAcquireRead() == nil)
            let rival = startTask { try await other.acquireUpgradableRead() }
            try await Live.waitUntil(3, contendAt: live.path, with: client)
            await #expect(throws: ZooKeeperError(.deadlineExceeded, path: live.path)) {
                try await lock.upgrade(grant, timeout: .zero)
            }
            #expect(grant.isHeld && grant.mode == .shared)
            let upgrading = startTask { try await lock.upgrade(grant) }
            await reading.release()
            try await upgrading.value
            #expect(grant.mode == .exclusive && grant.isHeld)
            #expect(try await grant.guarded([]).isEmpty)
            let token = grant.token
            await grant.release()
            let next = try await rival.value
            #expect(next.token > token)
            // It decides not to write, and lets others read.
            let plain = try await other.downgrade(next)
            await #expect(throws: ZooKeeperError(.badArguments, path: plain.path)) {
                try await other.upgrade(plain)
            }
            await plain.release()
        }
    }

    @Test("Downgrading an upgradable reader admits waiting readers, and losing its node fails a pending upgrade")
    func upgradeAbandoned() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let other = try await live.connect()
            let lock = ReadWriteLock(client, at: live.path)
            let mine = try await lock.acquireUpgradableRead()
            let behind = startTask { try await ReadWriteLock(other, at: live.path).acquireRead() }
            try await Live.waitUntil(2, contendAt: live.path, with: client)
            let plain = try await lock.downgrade(mine)
            let reader = try await behind.value
            #expect(plain.isHeld && reader.isHeld && plain.mode == .shared)
            await plain.release()
            // Behind the other one's reader.
            let again = try await lock.acquireUpgradableRead()
            let armed = OneShot<Void>()
            let upgrading = startTask {
                try await ClientStep.$observer.withValue({ step in
                    if step.hasPrefix("answer exists") { armed.fire(()) }
                }) { try await lock.upgrade(again) }
            }
            try await armed.wait()
            try await other.delete(again.path)
            await #expect(throws: ZooKeeperError(.holdLost, path: again.path)) { try await upgrading.value }
            await reader.release()
        }
    }

    @Test("An upgradable reader keeps its read lock when its upgrade is cancelled or times out")
    func upgradeCancelled() async throws {
        try await Live.run { live in
            let lock = ReadWriteLock(try await live.connect(), at: live.path)
            let other = ReadWriteLock(try await live.connect(), at: live.path)
            let reading = try await other.acquireRead()
            let grant = try await lock.acquireUpgradableRead()
            let upgrading = startTask { try await lock.upgrade(grant) }
            upgrading.cancel()
            await #expect(throws: ZooKeeperError(.cancelled, path: live.path)) { try await upgrading.value }
            await #expect(throws: ZooKeeperError(.deadlineExceeded, path: live.path)) {
                try await lock.upgrade(grant, timeout: .milliseconds(10))
            }
            #expect(grant.isHeld && grant.mode == .shared)
            await reading.release()
            try await lock.upgrade(grant)
            #expect(grant.mode == .exclusive)
            await grant.release()
            try await lock.withUpgradableReadLock { grant in
                try await lock.upgrade(grant)
                #expect(grant.mode == .exclusive)
            }
        }
    }
}
