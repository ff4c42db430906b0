import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite(
    "Handing a lock to another session before the release is committed", .virtual, .enabled(if: !LiveServer.isForeign))
struct EarlyHandOverTests {
    enum Pair: CaseIterable, Sendable {
        case locks, writerAndReader, writers
        case holderWithSequencer, holderWithDelay, upgradableReader, candidates

        var isEarly: Bool { [.locks, .writerAndReader, .writers].contains(self) }

        func acquire(_ client: ZooKeeperClient, at path: String, isLast: Bool) async throws -> any Sendable {
            switch self {
            case .locks, .holderWithSequencer: try await DistributedLock(client, at: path).acquire()
            case .holderWithDelay:
                try await DistributedLock(client, at: path, lockDelay: isLast ? nil : .seconds(1)).acquire()
            case .writerAndReader where isLast: try await ReadWriteLock(client, at: path).acquireRead()
            case .upgradableReader where isLast: try await ReadWriteLock(client, at: path).acquireUpgradableRead()
            case .writers, .writerAndReader, .upgradableReader: try await ReadWriteLock(client, at: path).acquireWrite()
            case .candidates: try await MasterElection(client, at: path).campaign()
            }
        }

        func release(_ held: any Sendable) async {
            if let term = held as? LeadershipTerm { return await term.resign() }
            guard let grant = held as? LockGrant else { return }
            if self == .holderWithSequencer { _ = grant.sequencer }
            await grant.release()
        }
    }

    /// Returns a hold of `clients[1]` that has had to wait, and the task in which `clients[2]` waits behind it.
    private func line(
        _ pair: Pair, _ clients: [ZooKeeperClient], at path: String
    ) async throws -> (holder: any Sendable, next: Task<any Sendable, any Error>) {
        let first = try await pair.acquire(clients[0], at: path, isLast: false)
        var tasks: [Task<any Sendable, any Error>] = []
        for place in 1...2 {
            let log = StepLog()
            tasks.append(
                startTask {
                    try await log.observe { try await pair.acquire(clients[place], at: path, isLast: place == 2) }
                })
            try await log.settle(at: 3, "answer exists", with: clients[0])
        }
        await pair.release(first)
        return (try await tasks[0].value, tasks[1])
    }

    @Test("A waiter holds before the commit, unless something depends on the released node", arguments: Pair.allCases)
    func early(_ pair: Pair) async throws {
        try await Live.run { live in
            let clients = [try await live.connect(), try await live.connect(), try await live.connect()]
            let (holder, next) = try await line(pair, clients, at: live.path)
            await pair.release(holder)
            let held = try await next.value
            let seen = clients[2].lastZxidSeen
            let release = try #require(try await clients[1].exists(live.path)).pzxid
            #expect((seen < release) == pair.isEarly)
            await pair.release(held)
        }
    }

    @Test("The next holder does not find its predecessor among the contenders")
    func listing() async throws {
        try await Live.run { live in
            let clients = [try await live.connect(), try await live.connect(), try await live.connect()]
            let (holder, next) = try await line(.writerAndReader, clients, at: live.path)
            let before = try await clients[0].children(of: live.path).names
            await Pair.writerAndReader.release(holder)
            let held = try await next.value
            let registry = HoldRegistry.shared
            #expect(registry.unfinished(among: before, at: live.path, of: clients[2]).map(\.isShared) == [true])
            #expect(registry.unfinished(among: before, at: live.path, of: clients[0]).count == 2)
            #expect(!registry.isTaken(before, at: live.path, of: clients[2], shared: true))
            #expect(registry.isTaken(before, at: live.path, of: clients[2], shared: false))
            #expect(registry.isTaken(before, at: live.path, of: clients[0], shared: true))
            await Pair.writerAndReader.release(held)
        }
    }

    @Test("The next holder has seen a write that its predecessor sent before the release and did not wait for")
    func writeInFlight() async throws {
        try await Live.run { live in
            let clients = [try await live.connect(), try await live.connect(), try await live.connect()]
            let (holder, next) = try await line(.locks, clients, at: live.path + "/lock")
            var pipeline = Pipeline(clients[1])
            let write = pipeline.create(live.path + "/value", [], mode: .persistent, acl: .open)
            await pipeline.send()
            await Pair.locks.release(holder)
            let held = try await next.value
            let seen = clients[2].lastZxidSeen
            #expect(try await write.value().stat.czxid <= seen)
            await Pair.locks.release(held)
        }
    }
}
