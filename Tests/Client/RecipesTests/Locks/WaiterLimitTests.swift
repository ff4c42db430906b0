import ConclaveClient
import ConclaveCore
import TestFixtures
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("The client's limit for the calls that wait at one path", .virtualOnly)
struct WaiterLimitTests {
    private func options(_ limit: Int) -> ZooKeeperClient.Options {
        var options = ZooKeeperClient.Options()
        options.maximumWaitersPerPath = limit
        return options
    }

    /// Starts a task, and gives it the time to begin its wait.
    private func start(
        on client: any SessionSource, _ call: @escaping @Sendable () async throws -> Void
    ) async throws -> Task<Void, any Error> {
        let task = startTask { try await call() }
        try await client.runtime.sleep(for: .milliseconds(300))
        return task
    }

    @Test(
        "A call beyond the limit fails with a known outcome and sends nothing, and the accepted calls are served",
        arguments: WaitingRecipe.allCases)
    func refusal(_ recipe: WaitingRecipe) async throws {
        try await Live.run { live in
            let client = try await live.connect(options: options(2))
            let grants = try await recipe.hold(at: live.path, with: client)
            let served = Shared<[Int]>([])
            var calls: [Task<Void, any Error>] = []
            for number in 1...2 {
                calls.append(
                    try await start(on: client) {
                        let grant = try await recipe.acquire(at: live.path, with: client, timeout: nil)
                        served.change { $0.append(number) }
                        await grant.release()
                    })
            }
            let log = StepLog()
            let error = await log.observe {
                await #expect(throws: ZooKeeperError.self) {
                    try await recipe.acquire(at: live.path, with: client, timeout: .seconds(5))
                }
            }
            #expect(error?.code == .throttled && error?.isOutcomeUnknown == false && error?.isUnavailable == false)
            #expect(error?.path?.hasPrefix(live.path) == true && log.count("send") == 0)
            try await recipe.acquire(at: live.path + "/other", with: client, timeout: nil).release()
            for grant in grants { await grant.release() }
            for call in calls { try await call.value }
            #expect((WaitingRecipe.ordered.contains(recipe) ? served.value : served.value.sorted()) == [1, 2])
            try await recipe.acquire(at: live.path, with: client, timeout: nil).release()
        }
    }

    @Test(
        "A call that times out, is cancelled or only tries leaves room for the next", arguments: WaitingRecipe.allCases)
    func room(_ recipe: WaitingRecipe) async throws {
        try await Live.run { live in
            let client = try await live.connect(options: options(1))
            let grants = try await recipe.hold(at: live.path, with: client)
            func failure(within timeout: Duration) async -> ZooKeeperError.Code? {
                await #expect(throws: ZooKeeperError.self) {
                    try await recipe.acquire(at: live.path, with: client, timeout: timeout)
                }?.code
            }
            #expect(await failure(within: .milliseconds(100)) == .deadlineExceeded)
            let call = try await start(on: client) {
                _ = try await recipe.acquire(at: live.path, with: client, timeout: nil)
            }
            #expect(await failure(within: .milliseconds(100)) == .throttled)
            #expect(await failure(within: .zero) == .deadlineExceeded)
            call.cancel()
            _ = await call.result
            #expect(await failure(within: .milliseconds(100)) == .deadlineExceeded)
            withExtendedLifetime(grants) {}
        }
    }

    @Test("A multi-lock that is refused at one of its paths is not counted at the others")
    func multiLock() async throws {
        try await Live.run { live in
            let (client, free, busy) = (try await live.connect(options: options(1)), live.path + "/a", live.path + "/b")
            let grant = try await DistributedLock(client, at: busy).acquire()
            let call = try await start(on: client) { try await DistributedLock(client, at: busy).withLock { _ in } }
            await #expect(throws: ZooKeeperError(.throttled, path: busy)) {
                try await MultiLock(client, at: [free, busy]).acquire()
            }
            try await DistributedLock(client, at: free).withLock { _ in }
            await grant.release()
            try await call.value
        }
    }

    @Test("A holder's nested call learns of its deadlock although the limit is reached")
    func nested() async throws {
        try await Live.run { live in
            let client = try await live.connect(options: options(1))
            let lock = DistributedLock(client, at: live.path)
            let waiter = startTask {
                try await client.runtime.sleep(for: .milliseconds(200))
                try await lock.withLock { _ in }
            }
            try await lock.withLock { _ in
                try await client.runtime.sleep(for: .milliseconds(500))
                let error = await #expect(throws: ZooKeeperError.self) { try await lock.acquire() }
                #expect(error?.code == .selfDeadlock)
            }
            try await waiter.value
        }
    }

    @Test("An accepted call goes on waiting in the next session, and still counts there")
    func nextSession() async throws {
        try await Live.run { live in
            let grant = try await DistributedLock(try await live.connect(), at: live.path).acquire()
            try await withEnsembleClient(connectingTo: LiveServer.servers, options: options(1)) { ensemble in
                let lock = DistributedLock(ensemble, at: live.path)
                let call = try await start(on: ensemble) { try await lock.withLock { _ in } }
                let first = ensemble.session
                try await Live.expire(first)
                await Live.poke(first)
                await #expect(throws: ZooKeeperError(.throttled, path: live.path)) {
                    try await lock.acquire(timeout: .seconds(1))
                }
                await grant.release()
                try await call.value
            }
        }
    }

    @Test("Elections, queues, worker numbers and Once are exempt from the limit")
    func exempt() async throws {
        try await Live.run { live in
            let client = try await live.connect(options: options(1))
            let queue = DistributedQueue<String>(client, at: live.path + "/queue", limit: 1)
            let work: @Sendable () async throws -> Void = { try await client.runtime.sleep(for: .milliseconds(200)) }
            try await withThrowingDiscardingTaskGroup { group in
                for _ in 1...4 {
                    for order in [DistributedLock.Order.fair, .firstCome] {
                        let election = MasterElection(client, at: live.path + "/\(order)", order: order)
                        group.addTask { try await election.whileLeader { _ in try await work() } }
                    }
                    let slots = WorkerSlots(client, at: live.path + "/slots", count: 1)
                    group.addTask { try await slots.withSlot { _ in try await work() } }
                    group.addTask { _ = try await Once(client, at: live.path + "/once").run { _ in try await work() } }
                    group.addTask { _ = try await queue.take() }
                }
                try await work()
                for _ in 1...4 { group.addTask { try await queue.put("job") } }
            }
        }
    }

    @Test("A limit below one is refused when the client is made", arguments: [0, -1])
    func invalid(_ limit: Int) {
        #expect(throws: ZooKeeperError(.badArguments)) {
            try EnsembleClient(connectingTo: LiveServer.servers, options: options(limit))
        }
    }
}
