// Four kinds of callers. Each writes its bodies in place, for that is what the compiler has to accept.
import Recipes
import Synchronization

/// Uses a scope, and counts in a local variable and in state of its own.
protocol Caller: Sendable {
    func use(_ scope: Scope, _ client: ZooKeeperClient, _ stage: Stage) async throws
    var total: Int { get async }
}

actor ActorCaller: Caller {
    private(set) var total = 0

    private func add(_ number: Int) -> Int {
        self.preconditionIsolated()
        total += number
        return number
    }

    func use(_ scope: Scope, _ client: ZooKeeperClient, _ stage: Stage) async throws {
        var local = 0
        defer { total += local }
        switch scope {
        case .lock: try await DistributedLock(client, at: path).withLock { _ in local = add(await stage.stay()) }
        case .triedLock:
            try await DistributedLock(client, at: path).tryWithLock { _ in local = add(await stage.stay()) }
        case .read: try await ReadWriteLock(client, at: path).withReadLock { _ in local = add(await stage.stay()) }
        case .write: try await ReadWriteLock(client, at: path).withWriteLock { _ in local = add(await stage.stay()) }
        case .upgradable:
            try await ReadWriteLock(client, at: path).withUpgradableReadLock { _ in local = add(await stage.stay()) }
        case .triedRead:
            try await ReadWriteLock(client, at: path).tryWithReadLock { _ in local = add(await stage.stay()) }
        case .triedWrite:
            try await ReadWriteLock(client, at: path).tryWithWriteLock { _ in local = add(await stage.stay()) }
        case .multiLock: try await MultiLock(client, at: [path]).withLock { _ in local = add(await stage.stay()) }
        case .triedMultiLock:
            try await MultiLock(client, at: [path]).tryWithLock { _ in local = add(await stage.stay()) }
        case .lease:
            try await DistributedSemaphore(client, at: path, limit: 1).withLease { _ in local = add(await stage.stay())
            }
        case .triedLease:
            try await DistributedSemaphore(client, at: path, limit: 1).tryWithLease { _ in
                local = add(await stage.stay())
            }
        case .term: try await MasterElection(client, at: path).whileLeader { _ in local = add(await stage.stay()) }
        case .terms:
            try await MasterElection(client, at: path).run { _ in
                local = add(await stage.stay())
                return .stop
            }
        case .singleton:
            try await Singleton(client, at: path).run(until: never) { _ in local = add(await stage.stay()) }
        case .slot: try await WorkerSlots(client, at: path, count: 1).withSlot { _ in local = add(await stage.stay()) }
        case .membership:
            try await Group(client, at: path).withMembership(as: "a") { _ in local = add(await stage.stay()) }
        case .once: try await Once(client, at: path).run { _ in local = add(await stage.stay()) }
        case .schedule: try await Schedule(client, at: path, often).run { _ in local = add(await stage.stay()) }
        case .command:
            try await CommandChannel(client, at: path).run(as: "a", startingAt: .oldest) { _ in
                local = add(await stage.stay())
                return .init()
            }
        case .delivery:
            try await DistributedQueue<Int>(client, at: path).consume { _ in local = add(await stage.stay()) }
        case .urgentDelivery:
            try await PriorityQueue<Int>(client, at: path).consume { _ in local = add(await stage.stay()) }
        case .dueDelivery:
            try await DelayQueue<Int>(client, at: path).consume(until: never) { _ in
                local = add(await stage.stay())
            }
        case .barrier: try await DoubleBarrier(client, at: path, count: 1).together { local = add(await stage.stay()) }
        case .worker: try await ProgressBoard(client, at: path).withWorker("a") { _ in local = add(await stage.stay()) }
        case .registration:
            try await Services<String>(client, at: path).withRegistration(instance) { _ in
                local = add(await stage.stay())
            }
        case .revision:
            try await SharedConfiguration<Int>(client, at: path).follow(as: "a", until: never) { _ in
                local = add(await stage.stay())
            }
        case .client:
            try await withEnsembleClient(connectingTo: stage.servers, stopsOnSignal: true) { _ in
                local = add(await stage.stay())
            }
        }
    }
}

@MainActor final class MainCaller: Caller {
    private(set) var total = 0

    private func add(_ number: Int) -> Int {
        MainActor.preconditionIsolated()
        total += number
        return number
    }

    func use(_ scope: Scope, _ client: ZooKeeperClient, _ stage: Stage) async throws {
        var local = 0
        defer { total += local }
        switch scope {
        case .lock: try await DistributedLock(client, at: path).withLock { _ in local = add(await stage.stay()) }
        case .triedLock:
            try await DistributedLock(client, at: path).tryWithLock { _ in local = add(await stage.stay()) }
        case .read: try await ReadWriteLock(client, at: path).withReadLock { _ in local = add(await stage.stay()) }
        case .write: try await ReadWriteLock(client, at: path).withWriteLock { _ in local = add(await stage.stay()) }
        case .upgradable:
            try await ReadWriteLock(client, at: path).withUpgradableReadLock { _ in local = add(await stage.stay()) }
        case .triedRead:
            try await ReadWriteLock(client, at: path).tryWithReadLock { _ in local = add(await stage.stay()) }
        case .triedWrite:
            try await ReadWriteLock(client, at: path).tryWithWriteLock { _ in local = add(await stage.stay()) }
        case .multiLock: try await MultiLock(client, at: [path]).withLock { _ in local = add(await stage.stay()) }
        case .triedMultiLock:
            try await MultiLock(client, at: [path]).tryWithLock { _ in local = add(await stage.stay()) }
        case .lease:
            try await DistributedSemaphore(client, at: path, limit: 1).withLease { _ in local = add(await stage.stay())
            }
        case .triedLease:
            try await DistributedSemaphore(client, at: path, limit: 1).tryWithLease { _ in
                local = add(await stage.stay())
            }
        case .term: try await MasterElection(client, at: path).whileLeader { _ in local = add(await stage.stay()) }
        case .terms:
            try await MasterElection(client, at: path).run { _ in
                local = add(await stage.stay())
                return .stop
            }
        case .singleton:
            try await Singleton(client, at: path).run(until: never) { _ in local = add(await stage.stay()) }
        case .slot: try await WorkerSlots(client, at: path, count: 1).withSlot { _ in local = add(await stage.stay()) }
        case .membership:
            try await Group(client, at: path).withMembership(as: "a") { _ in local = add(await stage.stay()) }
        case .once: try await Once(client, at: path).run { _ in local = add(await stage.stay()) }
        case .schedule: try await Schedule(client, at: path, often).run { _ in local = add(await stage.stay()) }
        case .command:
            try await CommandChannel(client, at: path).run(as: "a", startingAt: .oldest) { _ in
                local = add(await stage.stay())
                return .init()
            }
        case .delivery:
            try await DistributedQueue<Int>(client, at: path).consume { _ in local = add(await stage.stay()) }
        case .urgentDelivery:
            try await PriorityQueue<Int>(client, at: path).consume { _ in local = add(await stage.stay()) }
        case .dueDelivery:
            try await DelayQueue<Int>(client, at: path).consume(until: never) { _ in
                local = add(await stage.stay())
            }
        case .barrier: try await DoubleBarrier(client, at: path, count: 1).together { local = add(await stage.stay()) }
        case .worker: try await ProgressBoard(client, at: path).withWorker("a") { _ in local = add(await stage.stay()) }
        case .registration:
            try await Services<String>(client, at: path).withRegistration(instance) { _ in
                local = add(await stage.stay())
            }
        case .revision:
            try await SharedConfiguration<Int>(client, at: path).follow(as: "a", until: never) { _ in
                local = add(await stage.stay())
            }
        case .client:
            try await withEnsembleClient(connectingTo: stage.servers, stopsOnSignal: true) { _ in
                local = add(await stage.stay())
            }
        }
    }
}

/// Not `Sendable`.
final class Connection {
    private(set) var count = 0
    /// Where it must be used.
    private let owner: (any Actor)?

    init(owner: (any Actor)? = nil) { self.owner = owner }

    nonisolated(nonsending) func send(_ number: Int) async -> Int {
        owner?.preconditionIsolated()
        count += number
        return number
    }
}

/// Its bodies name no actor: they run where their caller does.
final class PlainCaller: Caller {
    private let sum = Atomic(0)

    var total: Int { sum.load(ordering: .relaxed) }

    nonisolated(nonsending) func use(_ scope: Scope, _ client: ZooKeeperClient, _ stage: Stage) async throws {
        let connection = Connection(owner: #isolation)
        var local = 0
        defer { sum.store(local + connection.count, ordering: .relaxed) }
        switch scope {
        case .lock:
            try await DistributedLock(client, at: path).withLock { _ in local = await connection.send(stage.stay()) }
        case .triedLock:
            try await DistributedLock(client, at: path).tryWithLock { _ in local = await connection.send(stage.stay()) }
        case .read:
            try await ReadWriteLock(client, at: path).withReadLock { _ in local = await connection.send(stage.stay()) }
        case .write:
            try await ReadWriteLock(client, at: path).withWriteLock { _ in local = await connection.send(stage.stay()) }
        case .upgradable:
            try await ReadWriteLock(client, at: path).withUpgradableReadLock { _ in
                local = await connection.send(stage.stay())
            }
        case .triedRead:
            try await ReadWriteLock(client, at: path).tryWithReadLock { _ in local = await connection.send(stage.stay())
            }
        case .triedWrite:
            try await ReadWriteLock(client, at: path).tryWithWriteLock { _ in
                local = await connection.send(stage.stay())
            }
        case .multiLock:
            try await MultiLock(client, at: [path]).withLock { _ in local = await connection.send(stage.stay()) }
        case .triedMultiLock:
            try await MultiLock(client, at: [path]).tryWithLock { _ in local = await connection.send(stage.stay()) }
        case .lease:
            try await DistributedSemaphore(client, at: path, limit: 1).withLease { _ in
                local = await connection.send(stage.stay())
            }
        case .triedLease:
            try await DistributedSemaphore(client, at: path, limit: 1).tryWithLease { _ in
                local = await connection.send(stage.stay())
            }
        case .term:
            try await MasterElection(client, at: path).whileLeader { _ in local = await connection.send(stage.stay()) }
        case .terms:
            try await MasterElection(client, at: path).run { _ in
                local = await connection.send(stage.stay())
                return .stop
            }
        case .singleton:
            try await Singleton(client, at: path).run(until: never) { _ in local = await connection.send(stage.stay()) }
        case .slot:
            try await WorkerSlots(client, at: path, count: 1).withSlot { _ in
                local = await connection.send(stage.stay())
            }
        case .membership:
            try await Group(client, at: path).withMembership(as: "a") { _ in local = await connection.send(stage.stay())
            }
        case .once: try await Once(client, at: path).run { _ in local = await connection.send(stage.stay()) }
        case .schedule:
            try await Schedule(client, at: path, often).run { _ in local = await connection.send(stage.stay()) }
        case .command:
            try await CommandChannel(client, at: path).run(as: "a", startingAt: .oldest) { _ in
                local = await connection.send(stage.stay())
                return .init()
            }
        case .delivery:
            try await DistributedQueue<Int>(client, at: path).consume { _ in
                local = await connection.send(stage.stay())
            }
        case .urgentDelivery:
            try await PriorityQueue<Int>(client, at: path).consume { _ in
                local = await connection.send(stage.stay())
            }
        case .dueDelivery:
            try await DelayQueue<Int>(client, at: path).consume(until: never) { _ in
                local = await connection.send(stage.stay())
            }
        case .barrier:
            try await DoubleBarrier(client, at: path, count: 1).together { local = await connection.send(stage.stay()) }
        case .worker:
            try await ProgressBoard(client, at: path).withWorker("a") { _ in local = await connection.send(stage.stay())
            }
        case .registration:
            try await Services<String>(client, at: path).withRegistration(instance) { _ in
                local = await connection.send(stage.stay())
            }
        case .revision:
            try await SharedConfiguration<Int>(client, at: path).follow(as: "a", until: never) { _ in
                local = await connection.send(stage.stay())
            }
        case .client:
            try await withEnsembleClient(connectingTo: stage.servers) { _ in local = await connection.send(stage.stay())
            }
        }
    }
}

/// Calls a helper that is not isolated.
actor HelpedCaller: Caller {
    private let helper = PlainCaller()

    var total: Int { helper.total }

    func use(_ scope: Scope, _ client: ZooKeeperClient, _ stage: Stage) async throws {
        try await helper.use(scope, client, stage)
    }
}
