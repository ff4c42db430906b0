import ConclaveClient
import Recipes

/// A service with a master that puts charges into a queue, and workers that book them under a lock for each customer.
struct BillingService: Sendable {
    /// The mistakes that can be planted in the service.
    enum Bug: CaseIterable {
        /// A balance is written without the token.
        case unfencedWrite
        /// The master catches every error and carries on.
        case staleMaster
        /// A job does not check whether it has been done.
        case repeatedJob
        /// The token is recorded after the read instead of before it.
        case lateToken
    }

    private struct Overtaken: Error {}

    let ensemble: EnsembleClient
    let ledger: TestLedger
    let bug: Bug?

    func run() async throws {
        let charges = DistributedQueue<TestLedger.Charge>(ensemble, at: "/billing/charges")
        try await withThrowingTaskGroup { group in
            group.addTask {
                try await Singleton(ensemble, at: "/billing/master").run { try await lead($0.token, feeding: charges) }
            }
            group.addTask { try await charges.consume(concurrency: 4) { try await book($0.item) } }
            group.addTask { try await answerReads() }
            for try await _ in group {}
        }
    }

    /// Reads that need no lock, such as those of a status page.
    private func answerReads() async throws {
        while true {
            _ = try await ledger.value(of: TestLedger.masterRow)
            try await ensemble.runtime.sleep(for: .milliseconds(5))
        }
    }

    private func lead(_ token: FencingToken, feeding charges: DistributedQueue<TestLedger.Charge>) async throws {
        try await fence(TestLedger.masterRow, with: token)
        while await ledger.isOpen {
            do {
                let period = try await ledger.value(of: TestLedger.masterRow) + 1
                for customer in TestLedger.customers {
                    try await charges.put(.init(customer: customer, period: period))
                }
                guard try await ledger.close(period, token: token) else { throw Overtaken() }
                try await ensemble.runtime.sleep(for: .milliseconds(40))
            } catch  where bug == .staleMaster {
                try? await fence(TestLedger.masterRow, with: token)
            }
        }
    }

    private func book(_ charge: TestLedger.Charge) async throws {
        try await DistributedLock(ensemble, at: "/billing/customers/\(charge.customer)").withLock { grant in
            if bug != .lateToken { try await fence(charge.customer, with: grant.token) }
            if bug != .repeatedJob, try await ledger.isBooked(charge) { return }
            let balance = try await ledger.value(of: charge.customer)
            if bug == .lateToken { try await fence(charge.customer, with: grant.token) }
            let token = bug == .unfencedWrite ? nil : grant.token
            guard try await ledger.book(charge, balance: balance + 1, token: token) else { throw Overtaken() }
        }
    }

    private func fence(_ row: Int, with token: FencingToken) async throws {
        guard try await ledger.record(token, in: row) else { throw Overtaken() }
    }
}
