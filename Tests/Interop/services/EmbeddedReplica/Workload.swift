import Foundation
import RecipesEmbedded

/// The work of a replica. It holds a lock of its own, competes for leadership, and appends to a ledger while it leads.
struct Workload {
    let ensemble: EnsembleClient
    let name: String
    let isIdle: Bool

    func run() async throws {
        try await withThrowingTaskGroup { group in
            group.addTask { try await Singleton(ensemble, at: "/billing", identity: name).run(lead) }
            group.addTask { try await holdLock() }
            for try await _ in group {}
        }
    }

    private func lead(_ term: LeadershipTerm) async throws {
        report("began", term.token, term.sequencer)
        defer { report("ended", term.token) }
        sample("leads", term.token) { term.isLeading }
        while isIdle { try await Task.sleep(for: .seconds(3600)) }
        for number in 0... {
            let entry = "\(term.token)-\(number)"
            do {
                try await term.guarded([.create("/ledger/\(entry)-", [], mode: .persistentSequential)])
                report("wrote", entry)
            } catch {
                report("unacknowledged", entry, error)
                // If this request fails too, the next iteration repeats it.
                if error.code == .noNode { _ = try? await ensemble.session.create("/ledger") }
            }
            try await Task.sleep(for: .milliseconds(20))
        }
    }

    private func holdLock() async throws {
        while true {
            do {
                try await DistributedLock(ensemble, at: "/locks/\(name)").withLock { grant in
                    report("locked", grant.token)
                    defer { report("unlocked", grant.token) }
                    sample("holds", grant.token) { grant.isHeld }
                    try await Task.sleep(for: .seconds(3600))
                }
            } catch {
                try await Task.sleep(for: .milliseconds(100))
                report("lockError", error)
            }
        }
    }

    /// Reports every 10 ms that a hold is valid, until it is not. The thread also runs while all tasks are busy.
    private func sample(_ kind: String, _ token: FencingToken, isValid: @escaping @Sendable () -> Bool) {
        guard !isIdle else { return }
        Thread.detachNewThread {
            // The time is read before the check, so that a pause between the two cannot make the hold look longer.
            while case let time = DispatchTime.now(), isValid() {
                report(kind, token, at: time)
                Thread.sleep(forTimeInterval: 0.01)
            }
            report("invalid", token)
        }
    }
}
