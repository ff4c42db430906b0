import ConclaveClient
import Recipes
import TestLanes
import Testing
import VirtualTime

/// Runs examples of locks, semaphores, elections and once, including those of the manual.
@Suite("Examples: locks and elections", .virtual)
struct LockAndElectionExamples {
    struct Store: Sendable {
        func write(_ order: Int, fencingToken: FencingToken) async throws {}
    }

    let store = Store()
    let order = 4711

    @Sendable static func importNextFile(fencingToken: FencingToken) async throws {}
    @Sendable static func move(fencingToken: FencingToken) async throws {}
    @Sendable static func writeReport() async throws {}
    @Sendable static func longWork() async throws {
        // Gives nothing, and ends when the task is cancelled.
        let (nothing, source) = AsyncStream<Void>.makeStream()
        for await _ in nothing {}
        withExtendedLifetime(source) {}
    }
    @Sendable static func isOutdated() async throws -> Bool { true }
    @Sendable static func save(token: FencingToken) async throws {}
    @Sendable static func stopBilling() async {}
    @Sendable static func runBilling(term: FencingToken) async throws {}

    @Test("The manual's semaphore examples run, with a fixed and with a shared limit")
    func semaphores() async throws {
        try await Live.withEnsemble { ensemble in
            let imports = DistributedSemaphore(ensemble, at: "/semaphores/imports", limit: 4, identity: "host-7")
            try await imports.withLease(timeout: .seconds(30)) { lease in
                try await Self.importNextFile(fencingToken: lease.token)
            }

            // Several at once, all or none.
            let two = try await imports.acquire(permits: 2)
            await two.release()

            // A limit that can be changed at any time, by everybody, for everybody.
            let workers = DistributedSemaphore(
                ensemble, at: "/semaphores/workers", limitAt: "/limits/workers", initially: 10)
            try await workers.setLimit(12)
            #expect(try await workers.currentLimit() == 12)
        }
    }

    @Test("The manual's multi-lock examples run")
    func together() async throws {
        try await Live.withEnsemble { ensemble in
            let transfer = MultiLock(ensemble, at: ["/locks/account-7", "/locks/account-9"])
            try await transfer.withLock { grant in try await Self.move(fencingToken: grant.token) }

            // Mixed: one for reading, one for writing.
            let report = MultiLock(ensemble, [.read("/locks/catalogue"), .write("/locks/report")])
            let written: Void? = try await report.tryWithLock { _ in try await Self.writeReport() }
            #expect(written != nil)
        }
    }

    @Test("The manual's examples of lock positions, revocation, sequencers, reentrancy and lock delay run")
    func exclusive() async throws {
        let (store, order) = (store, order)
        try await Live.withEnsemble { ensemble in
            let orders = DistributedLock(ensemble, at: "/locks/orders", identity: "host-7")
            try await orders.withLock(onPosition: { position in #expect(position.ahead == 0) }) { grant in
                try await store.write(order, fencingToken: grant.token)
            }

            let asking = startTask {
                // Somewhere: ask the holder.
                while true {
                    if let holder = try await orders.contenders().first {
                        return try await orders.requestRevocation(of: holder)
                    }
                }
            }
            // In the holder: hear it.
            try await orders.withLock { grant in
                try await withThrowingTaskGroup { group in
                    group.addTask { try await Self.longWork() }
                    group.addTask { _ = try await grant.revocationRequested() }
                    try await group.next()  // the work is done, or somebody asks for the lock
                    group.cancelAll()
                }
            }
            #expect(try await asking.value)

            let grant = try await orders.acquire()
            try await ensemble.session.create("/orders-last")
            let text = grant.sequencer.description  // send this along
            guard let sequencer = Sequencer(text), try await sequencer.isValid(using: ensemble) else {
                Issue.record("not valid")
                return
            }
            try await ensemble.session.transaction(
                sequencer.checks(using: ensemble) + [.setData("/orders-last", Array("4711".utf8))])
            await grant.release()

            let ledger = DistributedLock(ensemble, at: "/locks/ledger", isReentrant: true)
            try await ledger.withLock { outer in
                try await ledger.withLock { inner in #expect(inner.token == outer.token) }  // no request
            }

            let tape = DistributedLock(ensemble, at: "/locks/tape", lockDelay: .seconds(30))
            try await tape.withLock { _ in }
        }
    }

    @Test("The manual's example of an upgradable read lock runs")
    func upgradable() async throws {
        try await Live.withEnsemble { ensemble in
            let catalogue = ReadWriteLock(ensemble, at: "/locks/catalogue")
            // Read, and decide under the same hold whether to write.
            try await catalogue.withUpgradableReadLock { grant in
                guard try await Self.isOutdated() else { return }
                try await catalogue.upgrade(grant)  // waits until the readers before it have gone
                try await Self.save(token: grant.token)
            }
        }
    }

    @Test("The manual's examples of a hand-over, a first-come election and a singleton run")
    func election() async throws {
        try await Live.withEnsemble { ensemble in
            let billing = MasterElection(ensemble, at: "/masters/billing", identity: "host-7:8080")
            let term = try await billing.campaign()
            let other = MasterElection(ensemble, at: "/masters/billing", identity: "host-9:8080")
            let next = startTask { try await other.campaign() }
            try await Live.waitUntil(2, contendAt: "/masters/billing", with: ensemble.session)

            let candidates = try await billing.candidates()
            if let successor = candidates.first(where: { $0.identity == "host-9:8080" }) {
                await Self.stopBilling()
                // false: this one still leads
                let isTaken = try await term.handOver(to: successor, within: .seconds(60))
                #expect(isTaken)
            }
            await (try await next.value).resign()

            let election = MasterElection(ensemble, at: "/masters/simple", order: .firstCome)
            try await election.whileLeader { _ in }

            let service = Singleton(ensemble, at: "/singletons/billing", identity: "host-7")
            try await service.run { term in try await Self.runBilling(term: term.token) }
        }
    }

    @Test("The manual's Once example migrates only once when it is run twice")
    func once() async throws {
        try await Live.withEnsemble { ensemble in
            var migrations = 0
            // Swift 6.2 does not apply the package's default isolation to this local function.
            nonisolated(nonsending) func migrate(fencingToken: FencingToken) async throws { migrations += 1 }

            for _ in 1...2 {
                try await Once(ensemble, at: "/migrations/v42").run { grant in
                    try await migrate(fencingToken: grant.token)
                }
            }
            #expect(migrations == 1)
        }
    }

    @Test("A lock's body can change the state of the actor that calls it")
    func isolation() async throws {
        actor Ledger {
            var total = 0

            func count(under lock: DistributedLock) async throws {
                try await lock.withLock { _ in total += 1 }
            }
        }
        try await Live.withEnsemble { ensemble in
            let ledger = Ledger()
            try await ledger.count(under: DistributedLock(ensemble, at: "/locks/ledger"))
            #expect(await ledger.total == 1)
        }
    }
}

extension Live {
    /// Runs an example with the manual's client, whose root is the test's own path.
    static func withEnsemble(_ body: @Sendable (EnsembleClient) async throws -> Void) async throws {
        try await run { live in
            try await withEnsembleClient(connectingTo: LiveServer.servers + live.chroot()) { ensemble in
                try await ensemble.ready()
                try await body(ensemble)
            }
        }
    }
}
