import ConclaveClient
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Locks at nested, occupied and identical paths", .virtual)
struct LockPathTests {
    @Test("A lock is not blocked by nested locks whose names end in ten digits", arguments: [true, false])
    func numberedLocks(isTry: Bool) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let all = DistributedLock(client, at: live.path)
            // As a sequence number has ten digits, so may a customer's.
            for name in ["0000000001", "customer-0000000002"] {
                let one = DistributedLock(client, at: live.path + "/" + name)
                try await one.withLock { _ in
                    if isTry {
                        #expect(try await all.tryWithLock { _ in true } == true)
                        #expect(try await MultiLock(client, at: [live.path]).tryWithLock { _ in true } == true)
                    } else {
                        try await all.withLock(timeout: .seconds(120)) { _ in }
                        try await MultiLock(client, at: [live.path]).withLock(timeout: .seconds(120)) { _ in }
                    }
                }
            }
            let grant = try await all.acquire()
            #expect(try await all.contenders().map(\.token) == [grant.token])
            #expect(try await MasterElection(client, at: live.path).leader()?.token == grant.token)
            // The lock waits behind a contender whose node has another library's name.
            try await client.create(live.path + "/any-", [], mode: .ephemeralSequential)
            await grant.release()
            #expect(try await all.tryAcquire() == nil)
        }
    }

    @Test("A first-come lock throws nodeExists with the path if a persistent node occupies its lock node")
    func noLock() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            try await client.ensurePath(live.path + "/lock")
            let lock = DistributedLock(client, at: live.path, order: .firstCome)
            await #expect(throws: ZooKeeperError(.nodeExists, path: live.path + "/lock")) { try await lock.acquire() }
        }
    }

    @Test("A task that holds a lock on one cluster may wait for the same path on another")
    func twoClusters() async throws {
        try await Live.run { live in
            try await TestServer.run { other in
                let (here, there) = (try await live.connect(), try await live.connect(to: other.connectString))
                for order in [DistributedLock.Order.fair, .firstCome] {
                    let path = live.path + "/\(order)"
                    let far = DistributedLock(there, at: path, order: order)
                    let busy = try await far.acquire()
                    try await DistributedLock(here, at: path, order: order).withLock { _ in
                        let isWaiting = OneShot<Void>()
                        let task = startTask {
                            try await ClientStep.$observer.withValue({ step in
                                if step.hasPrefix("answer exists") { isWaiting.fire(()) }
                            }) { try await far.withLock { $0.isHeld } }
                        }
                        try await isWaiting.wait()
                        await busy.release()
                        let isHeld = try await task.value
                        #expect(isHeld)
                    }
                }
                await there.close()
            }
        }
    }
}
