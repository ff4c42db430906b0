import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("The identity in a holder's node", .virtual)
struct DefaultIdentityTests {
    enum Holder: CaseIterable {
        case lock, firstCome, reader, downgraded, multi, semaphore, sharedLimit, workerSlot, once
        case claim, priorityClaim, delayedClaim, scheduledRun

        /// Holds the recipe, and returns the identities that other clients see meanwhile.
        func seen(as identity: String?, at path: String, _ client: ZooKeeperClient) async throws -> [String?] {
            let contenders = { try await Contenders(client, at: path).list().map(\.identity) }
            switch self {
            case .lock, .firstCome:
                let lock = DistributedLock(
                    client, at: path, order: self == .lock ? .fair : .firstCome, identity: identity)
                return try await lock.withLock { _ in try await lock.contenders().map(\.identity) }
            case .reader:
                return try await ReadWriteLock(client, at: path, identity: identity).withReadLock { _ in
                    try await contenders()
                }
            case .downgraded:
                let lock = ReadWriteLock(client, at: path, identity: identity)
                return try await lock.withWriteLock { grant in
                    _ = try await lock.downgrade(grant)
                    return try await contenders()
                }
            case .multi:
                return try await MultiLock(client, at: [path], identity: identity).withLock { _ in
                    try await contenders()
                }
            case .semaphore, .sharedLimit:
                let semaphore =
                    self == .semaphore
                    ? DistributedSemaphore(client, at: path, limit: 1, identity: identity)
                    : DistributedSemaphore(client, at: path, limitAt: path + "-limit", initially: 1, identity: identity)
                return try await semaphore.withLease { _ in try await semaphore.contenders().map(\.identity) }
            case .workerSlot:
                let slots = WorkerSlots(client, at: path, count: 1, identity: identity)
                return try await slots.withSlot { _ in try await slots.holders().map(\.identity) }
            case .once:
                let once = Once(client, at: path, identity: identity)
                var seen: [String] = []
                _ = try await once.run { _ in seen = try await once.runners.list().map(\.identity) }
                return seen
            case .claim:
                let queue = DistributedQueue<String>(client, at: path, identity: identity)
                try await queue.put("job")
                let delivery = try await queue.receive()
                defer { withExtendedLifetime(delivery) {} }
                return try await queue.list().map(\.consumer)
            case .priorityClaim:
                let queue = PriorityQueue<String>(client, at: path, identity: identity)
                try await queue.put("job", priority: 1)
                let delivery = try await queue.receive()
                defer { withExtendedLifetime(delivery) {} }
                return try await queue.list().map(\.consumer)
            case .delayedClaim:
                let queue = DelayQueue<String>(client, at: path, identity: identity)
                try await queue.put("job", after: .zero)
                let delivery = try await queue.receive()
                defer { withExtendedLifetime(delivery) {} }
                return try await queue.list().map(\.consumer)
            case .scheduledRun:
                let schedule = Schedule(client, at: path, try Timetable(every: .seconds(1)), identity: identity)
                let hasRun = OneShot<Void>()
                try await schedule.run(until: { try await hasRun.wait() }) { _ in hasRun.fire(()) }
                return [try await Schedule.status(client, at: path)?.runs.last?.identity]
            }
        }
    }

    @Test(
        "A holder is named after its process unless the caller gives an identity, which may be empty",
        arguments: Holder.allCases, [nil, "", "host-7"])
    func holder(_ holder: Holder, identity: String?) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let seen = try await holder.seen(as: identity, at: live.path + "/recipe", client)
            #expect(seen == [identity ?? client.runtime.processIdentity])
        }
    }

    @Test("A process's identity is its host name and its id, and the leader of an election has none", .live)
    func process() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let lock = DistributedLock(client, at: live.path + "/lock")
            let holders = try await lock.withLock { _ in try await lock.contenders() }
            #expect(holders.map(\.identity) == ["\(ProcessEnvironment.hostName):\(ProcessEnvironment.processID)"])
            let election = MasterElection(client, at: live.path + "/election")
            #expect(try await election.whileLeader { _ in try await election.candidates().map(\.identity) } == [""])
        }
    }
}
