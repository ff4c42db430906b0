/// Faults that earlier releases had in its recovery. The enumeration must find each of them.
package enum OperatorBug: String, CaseIterable, Sendable {
    /// After a decision that drops writes, the next leader only increments the epoch, so that earlier tokens are issued again.
    case reusesEpochs
    /// Two members that have lost their volumes serve an empty tree while the third is down.
    case beginsWithMajority
    /// `continue-alone` takes effect although the start is refused.
    case decidesBeforeRefusing
    /// A restored member that lists only itself leads beside the others.
    case restoresWithoutVoters
    /// A member whose old configuration comes back starts without its moved logs.
    case forgetsLogDirectory
    /// A `give-up` that was pending during a restore sets the restored data aside.
    case keepsDecisionAcrossRestore
    /// A server votes against Apache's members with an epoch that came from the clock, and replaces their data.
    case outvotesApache
    /// A member without its logs reports no data, although it has an intact snapshot.
    case hidesSnapshots
    /// A recovery ignores the epochs that the survivor has heard from another history.
    case forgetsRivalEpoch
    /// Beside an Apache member with older data, the only step on offer is to give up Conclave's data.
    case yieldsToStrayApache

    /// The actions to which the search for this bug is restricted. The restriction only saves time.
    var actions: [OperatorStep.Action] {
        switch self {
        case .reusesEpochs: [.continueAlone, .listSelf]
        case .beginsWithMajority: [.wipe, .startWithout]
        case .decidesBeforeRefusing: [.continueAlone, .cancel, .start]
        case .restoresWithoutVoters: [.restoreAll, .listSelf, .listNone]
        case .forgetsLogDirectory: [.moveLogs, .oldConfiguration, .startWithout]
        case .keepsDecisionAcrossRestore: [.giveUp, .restore]
        case .outvotesApache: [.migrateFirst, .migrateOthers, .tryAlone]
        case .hidesSnapshots: [.separateLogs, .loseLogs]
        case .forgetsRivalEpoch: [.age, .wipeOthers, .startMuchLater]
        case .yieldsToStrayApache: [.triedApache]
        }
    }
}
