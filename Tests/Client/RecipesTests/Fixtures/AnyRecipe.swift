import ConclaveClient
import ConclaveCore
import Testing

@testable import Recipes

/// A common interface to the locks, semaphores and elections, for tests that run on each of them.
struct AnyRecipe: Sendable, CustomTestStringConvertible {
    let testDescription: String
    let acquire: @Sendable () async throws(ZooKeeperError) -> any AnyGrant
    let tryAcquire: @Sendable () async throws(ZooKeeperError) -> (any AnyGrant)?
    let contenders: @Sendable () async throws(ZooKeeperError) -> [Contender]
    let waitUntilClean: @Sendable () async -> Void

    enum Kind: String, CaseIterable, Sendable, CustomTestStringConvertible {
        case fair, firstCome, read, write, election, withDeadline, delayed, semaphore, sharedLimit, multiLock
        case simpleElection, upgradable
        var testDescription: String { rawValue }
    }

    init(_ kind: Kind, _ client: ZooKeeperClient, at path: String) {
        testDescription = kind.rawValue
        switch kind {
        case .fair, .firstCome, .withDeadline, .delayed:
            let lock = DistributedLock(
                client, at: path, order: kind == .firstCome ? .firstCome : .fair,
                lockDelay: kind == .delayed ? .zero : nil)
            let timeout: Duration? = kind == .withDeadline ? .seconds(600) : nil
            acquire = { () async throws(ZooKeeperError) in try await lock.acquire(timeout: timeout) }
            tryAcquire = { () async throws(ZooKeeperError) in try await lock.tryAcquire() }
            contenders = { () async throws(ZooKeeperError) in
                var names: [String] = []
                if let children = try? await client.children(of: path) { names = children.names }
                #expect(HoldMarker.orphans(among: names).isEmpty)
                return try await lock.contenders()
            }
            waitUntilClean = { await lock.waitUntilClean() }
        case .upgradable:
            let lock = ReadWriteLock(client, at: path)
            acquire = { () async throws(ZooKeeperError) in
                let grant = try await lock.acquireUpgradableRead()
                try await lock.upgrade(grant)
                return grant
            }
            tryAcquire = { () async throws(ZooKeeperError) in try await lock.tryAcquireWrite() }
            contenders = { () async throws(ZooKeeperError) in try await lock.contenders() }
            waitUntilClean = { await lock.waitUntilClean() }
        case .read, .write:
            let lock = ReadWriteLock(client, at: path)
            acquire = { () async throws(ZooKeeperError) in
                kind == .read ? try await lock.acquireRead() : try await lock.acquireWrite()
            }
            tryAcquire = { () async throws(ZooKeeperError) in
                kind == .read ? try await lock.tryAcquireRead() : try await lock.tryAcquireWrite()
            }
            contenders = { () async throws(ZooKeeperError) in try await lock.contenders() }
            waitUntilClean = { await lock.waitUntilClean() }
        case .semaphore, .sharedLimit:
            let semaphore =
                kind == .semaphore
                ? DistributedSemaphore(client, at: path, limit: 1)
                : DistributedSemaphore(client, at: path, limitAt: path + "/limit", initially: 1)
            acquire = { () async throws(ZooKeeperError) in try await semaphore.acquire() }
            tryAcquire = { () async throws(ZooKeeperError) in try await semaphore.tryAcquire() }
            contenders = { () async throws(ZooKeeperError) in try await semaphore.contenders() }
            waitUntilClean = { await semaphore.waitUntilClean() }
        case .multiLock:
            let paths = [path + "/b", path + "/a"]
            let lock = MultiLock(client, at: paths)
            acquire = { () async throws(ZooKeeperError) in try await lock.acquire() }
            tryAcquire = { () async throws(ZooKeeperError) in try await lock.tryAcquire() }
            contenders = { () async throws(ZooKeeperError) in
                let first = try await Contenders(client, at: paths[0]).list()
                let second = try await Contenders(client, at: paths[1]).list()
                return first.map(\.token) == second.map(\.token) ? first : first + second
            }
            waitUntilClean = { await lock.waitUntilClean() }
        case .election, .simpleElection:
            let order: DistributedLock.Order = kind == .election ? .fair : .firstCome
            let election = MasterElection(client, at: path, order: order)
            acquire = { () async throws(ZooKeeperError) in try await election.campaign() }
            tryAcquire = { () async throws(ZooKeeperError) in try await election.tryCampaign() }
            contenders = { () async throws(ZooKeeperError) in try await election.candidates() }
            waitUntilClean = { await election.waitUntilClean() }
        }
    }
}

protocol AnyGrant: Sendable {
    var token: FencingToken { get }
    func release() async
    func lost() async throws(CancellationError) -> HoldLoss?
}

extension LockGrant: AnyGrant {}

extension LeadershipTerm: AnyGrant {
    func release() async { await resign() }
}
