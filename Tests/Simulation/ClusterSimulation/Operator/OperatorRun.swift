import ConclaveCore
import ConclaveSimulator
import ConclaveStorage

/// A run of one ensemble with an operator. The operator grows the ensemble and handles its disks at random moments,
/// both correctly and wrongly, and then does what the servers' messages say.
package struct OperatorRun: Sendable {
    /// Mistakes that the judges must find.
    package enum Bug: String, CaseIterable, Sendable {
        /// One restored member rolls the ensemble back.
        case forgetsClusterID
        /// Empty servers erase the only copy.
        case keepsNothing
        /// A member serves a tree that differs from that of the others.
        case servesWrongDigest
    }

    /// The settings that a seed draws for all servers.
    struct Settings {
        var planted: Bug?
        var initLimit: Int64 = 10
        var syncLimit: Int64 = 5
        var leaderTimeoutMilliseconds: Int64 = 1_600
        var snapshotEvery = 1_000
        var commitLogCount = 500
        var snapshotSizeFactor = 0.33
        var diskMilliseconds: Int64 = 0
        /// The servers at the other site, and how long a packet takes to get there.
        var distant: [ServerID] = []
        var distanceMilliseconds: Int64 = 1

        init() {}

        init(_ random: inout SeededRandom, planted: Bug?) {
            self.planted = planted
            snapshotEvery = Int(random.magnitude(10...400))
            commitLogCount = Int(random.magnitude(2...500))
            snapshotSizeFactor = [0.33, 0, -1][random.index(below: 3)]
            diskMilliseconds = random.magnitude(1...30)
            distant = (1...5).filter { _ in random.chance(perMille: 350) }.map { ServerID(rawValue: $0) }
            distanceMilliseconds = random.chance(perMille: 500) ? 1 : random.between(20...150)
        }
    }

    static let tickMilliseconds: Int64 = 500

    package let seed: UInt64
    package let failure: (rule: String, text: String)?
    /// The names of the steps that the operator has taken.
    package let steps: [String]
    package let acknowledged: Int
    /// The number of acknowledged writes that are no longer served in the end, but are preserved in files.
    package let kept: Int
    package let trace: [String]

    package init(seed: UInt64, planted: Bug? = nil, keepsTrace: Bool = false) {
        var random = SeededRandom(seed: seed ^ 0x6F70_6572_6174_6F72)
        let settings = Settings(&random, planted: planted)
        let ensemble = OperatedEnsemble(settings, random: random.branch())
        if keepsTrace { ensemble.trace = ["\(settings)"] }
        let ledger = WriteLedger(ensemble)
        var person = Operator(ensemble, ledger, random: random.branch())
        kept = person.work()
        self.seed = seed
        (failure, steps, acknowledged, trace) = (
            ensemble.failure, person.steps, ledger.acknowledged, ensemble.trace ?? []
        )
    }
}
