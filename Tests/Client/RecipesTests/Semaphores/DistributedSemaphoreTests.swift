import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestFixtures
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Semaphore", .virtual)
struct DistributedSemaphoreTests {
    @Test("A client warns only when another library has exceeded a holder's limit", arguments: [1, 2])
    func otherLimit(foreignLeases: Int) async throws {
        try await Live.run { live in
            let recorder = ClientRecorder()
            let client = try await live.connect(options: recorder.options)
            let grant = try await DistributedSemaphore(client, at: live.path, limit: 1).acquire()
            // The last of these is the lease that Curator's first waiter creates in advance.
            for _ in 0..<foreignLeases {
                try await client.create(live.path + "/leases/lease-", mode: .ephemeralSequential)
            }
            #expect(try await DistributedSemaphore(client, at: live.path, limit: 9).tryAcquire() == nil)
            let warnings = recorder.recipes.values.filter { $0.kind == .failed }.compactMap(\.reason)
            #expect(warnings.map { $0.hasPrefix("2 leases are held") } == (foreignLeases == 2 ? [true] : []))
            await grant.release()
        }
    }

    @Test(
        "A client with a higher limit obeys a holder's limit until that holder has left",
        arguments: [(false, false), (true, false), (false, true)])
    func differentLimits(isLowStored: Bool, isHighStored: Bool) async throws {
        try await Live.run { live in
            func semaphore(_ limit: Int, isStored: Bool) async throws -> DistributedSemaphore {
                let (client, path) = (try await live.connect(), live.path + "/s")
                return isStored
                    ? DistributedSemaphore(client, at: path, limitAt: live.path + "/limit", initially: Int32(limit))
                    : DistributedSemaphore(client, at: path, limit: limit)
            }
            let high = try await semaphore(4, isStored: isHighStored)
            let low = try await semaphore(2, isStored: isLowStored).acquire()
            let second = try await high.acquire()
            #expect(try await high.tryAcquire() == nil)
            let waiting = startTask { try await high.acquire(permits: 3) }
            try await until { try await high.contenders().count == 3 }
            #expect(try await high.contenders().map(\.isHolder) == [true, true, false])
            await low.release()
            #expect(try await waiting.value.isHeld && second.isHeld)
        }
    }

    @Test(
        "Concurrent tasks of several sessions never hold more leases than the limit, and all get a lease",
        .alsoOnSockets)
    func limit() async throws {
        try await Live.run { live in
            let clients = [try await live.connect(), try await live.connect(), try await live.connect()]
            let inside = Shared((now: 0, most: 0, runs: 0))
            try await withThrowingTaskGroup { group in
                for number in 0..<12 {
                    let semaphore = DistributedSemaphore(clients[number % 3], at: live.path, limit: 3)
                    group.addTask {
                        for _ in 0..<4 {
                            try await semaphore.withLease { _ in
                                inside.change {
                                    $0.now += 1
                                    $0.most = max($0.most, $0.now)
                                    $0.runs += 1
                                }
                                await Task.yield()
                                inside.change { $0.now -= 1 }
                            }
                        }
                    }
                }
                try await group.waitForAll()
            }
            #expect(inside.value.runs == 48)
            #expect((1...3).contains(inside.value.most))
            #expect(try await DistributedSemaphore(clients[0], at: live.path, limit: 3).contenders().isEmpty)
        }
    }

    @Test("Acquiring and releasing a semaphore takes three round trips, for one permit or for five")
    func cost() async throws {
        try await Live.run { live in
            let semaphore = DistributedSemaphore(try await live.connect(), at: live.path, limit: 5)
            await (try await semaphore.acquire()).release()
            for permits in [1, 5] {
                #expect(
                    try await StepLog.roundTrips { await (try await semaphore.acquire(permits: permits)).release() }
                        == 3)
            }
        }
    }

    @Test("Raising a semaphore's limit admits a waiter, and lowering it keeps existing leases but blocks new ones")
    func changedLimit() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let limit = live.path + "/counts/limit"
            let semaphore = DistributedSemaphore(client, at: live.path + "/s", limitAt: limit, initially: 1)
            #expect(try await semaphore.currentLimit() == 1)
            let first = try await semaphore.acquire()
            let other = DistributedSemaphore(
                try await live.connect(), at: live.path + "/s", limitAt: limit, initially: 7)
            let waiting = startTask { try await other.acquire() }
            try await Live.waitUntil(1, contendAt: live.path + "/s/locks", with: client)
            try await semaphore.setLimit(2)
            let second = try await waiting.value
            #expect(second.token > first.token)
            #expect(try await client.data(at: limit).bytes == [0, 0, 0, 2])
            try await other.setLimit(0)
            #expect(try await semaphore.currentLimit() == 0)
            #expect(first.isHeld && second.isHeld)
            await first.release()
            await second.release()
            #expect(try await semaphore.tryAcquire() == nil)
            await #expect(throws: ZooKeeperError.self) {
                try await DistributedSemaphore(client, at: live.path, limit: 1).setLimit(2)
            }
            await #expect(throws: ZooKeeperError(.deadlineExceeded, path: live.path + "/s")) {
                try await semaphore.acquire(timeout: .milliseconds(20))
            }
            await semaphore.waitUntilClean()
            #expect(try await semaphore.contenders().isEmpty)
        }
    }

    @Test("Several permits are acquired all or none, up to the limit, and losing one lease loses the whole grant")
    func permits() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let semaphore = DistributedSemaphore(client, at: live.path, limit: 3)
            let two = try await semaphore.acquire(permits: 2)
            #expect(two.paths.count == 2)
            #expect(try await semaphore.tryAcquire(permits: 2) == nil)
            let one = try #require(try await semaphore.tryAcquire())
            #expect(try await semaphore.contenders().count == 3)
            #expect(try await two.guarded([]).isEmpty)
            await one.release()
            try await client.delete(two.paths[1])
            #expect(try await two.lost() == .nodeRemoved)
            await #expect(throws: ZooKeeperError(.holdLost, path: two.path)) { try await two.guarded([]) }
            for permits in [0, -1, 4] {
                await #expect(throws: ZooKeeperError(.badArguments, path: live.path)) {
                    try await semaphore.acquire(permits: permits)
                }
            }
        }
    }

    @Test("When one lease of a grant is deleted, the grant's other leases are released")
    func partlyRemoved() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let semaphore = DistributedSemaphore(client, at: live.path, limit: 3)
            let three = try await semaphore.acquire(permits: 3)
            try await client.delete(three.paths[0])
            #expect(try await three.lost() == .nodeRemoved)
            while try await !semaphore.contenders().isEmpty {}
        }
    }

    @Test("A semaphore lists its holders before its waiters, and marks which are which")
    func contenders() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let semaphore = DistributedSemaphore(client, at: live.path, limit: 1, identity: "first")
            let lease = try await semaphore.acquire()
            let other = try await live.connect()
            let waiting = startTask {
                try await DistributedSemaphore(other, at: live.path, limit: 1, identity: "second").acquire()
            }
            try await Live.waitUntil(1, contendAt: live.path + "/locks", with: client)
            let list = try await semaphore.contenders()
            #expect(list.map(\.identity) == ["first", "second"])
            #expect(list.map(\.isHolder) == [true, false])
            #expect(list.map(\.position) == [0, 1])
            #expect(list[0].token == lease.token)
            await lease.release()
            await (try await waiting.value).release()
        }
    }

    @Test("Nested leases succeed up to the semaphore's limit, and one more throws selfDeadlock")
    func selfDeadlock() async throws {
        try await Live.run { live in
            let semaphore = DistributedSemaphore(try await live.connect(), at: live.path, limit: 2)
            try await semaphore.withLease { _ in
                try await semaphore.withLease { _ in
                    _ = await #expect(throws: ZooKeeperError(.selfDeadlock, path: live.path)) {
                        try await semaphore.withLease { _ in }
                    }
                }
            }
            #expect(try await semaphore.tryWithLease { _ in 5 } == 5)
        }
    }

    @Test("Waiters get the leases of a semaphore in order of arrival")
    func order() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let order = Shared<[Int]>([])
            let first = try await DistributedSemaphore(client, at: live.path, limit: 1).acquire()
            try await withThrowingTaskGroup { group in
                for number in 0..<4 {
                    let waiter = try await live.connect()
                    group.addTask {
                        try await DistributedSemaphore(waiter, at: live.path, limit: 1).withLease { _ in
                            order.change { $0.append(number) }
                        }
                    }
                    try await Live.waitUntil(number + 1, contendAt: live.path + "/locks", with: client)
                }
                await first.release()
                try await group.waitForAll()
            }
            #expect(order.value == [0, 1, 2, 3])
        }
    }

    @Test("A semaphore waiter whose node is deleted queues again and gets a lease")
    func removed() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let busy = try await DistributedSemaphore(client, at: live.path, limit: 1).acquire()
            let other = DistributedSemaphore(try await live.connect(), at: live.path, limit: 1)
            let waiting = startTask { try await other.acquire() }
            let queue = live.path + "/locks"
            try await Live.waitUntil(1, contendAt: queue, with: client)
            let waiter = try #require(try await Contenders(client, at: queue).list().first)
            try await client.delete(waiter.path)
            await busy.release()
            let grant = try await waiting.value
            #expect(grant.isHeld)
            await grant.release()
            #expect(try await other.contenders().isEmpty)
        }
    }

    @Test("A semaphore recreates the deleted parent of its leases, also for a caller that has to wait")
    func emptyParent() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let semaphore = DistributedSemaphore(client, at: live.path, limitAt: live.path + "/limit", initially: 1)
            for _ in 0..<2 {
                await (try await semaphore.acquire()).release()
                try await client.delete(live.path + "/leases")
            }
            try await semaphore.setLimit(0)
            let isWaiting = OneShot<Void>()
            let waiting = startTask {
                try await ClientStep.$observer.withValue({ step in
                    if step.hasPrefix("answer exists") { isWaiting.fire(()) }
                }) { try await semaphore.acquire() }
            }
            try await isWaiting.wait()
            try await semaphore.setLimit(1)
            await (try await waiting.value).release()
        }
    }

    @Test("A shared semaphore limit that is not four bytes long is refused, and no contender is left behind")
    func badLimit() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let limit = live.path + "/limit"
            try await client.ensurePath(live.path)
            try await client.create(limit, [1])
            let semaphore = DistributedSemaphore(client, at: live.path, limitAt: limit, initially: 1)
            await #expect(throws: ZooKeeperError(.badConfiguration, path: limit)) { try await semaphore.acquire() }
            await #expect(throws: ZooKeeperError(.badConfiguration, path: limit)) { try await semaphore.tryAcquire() }
            await #expect(throws: ZooKeeperError(.badConfiguration, path: limit)) { try await semaphore.currentLimit() }
            await semaphore.waitUntilClean()
            #expect(try await semaphore.contenders().isEmpty)
        }
    }

    @Test(
        "A semaphore's or multi-lock's tryAcquire that races with a rival at any step leaves no stray node",
        arguments: [AnyRecipe.Kind.semaphore, .sharedLimit, .multiLock])
    func overtaken(_ kind: AnyRecipe.Kind) async throws {
        try await Live.run { live in
            let recipe = AnyRecipe(kind, try await live.connect(), at: live.path)
            let rival = AnyRecipe(kind, try await live.connect(), at: live.path)
            for step in 1... {
                let other = Shared<(any AnyGrant)?>(nil)
                let trigger = StepTrigger(at: step) {
                    await ClientStep.$observer.withValue(nil) {
                        do {
                            let grant = try await rival.tryAcquire()
                            other.change { $0 = grant }
                        } catch {
                            Issue.record(error)
                        }
                    }
                }
                let grant = try await trigger.observe { try await recipe.tryAcquire() }
                let grants = [grant, other.value].compactMap { $0 }
                #expect(grants.count <= 1, "step \(step)")
                #expect(try await rival.contenders().map(\.token) == grants.map(\.token), "step \(step)")
                for grant in grants { await grant.release() }
                guard trigger.hasFired else { break }
            }
        }
    }
}
