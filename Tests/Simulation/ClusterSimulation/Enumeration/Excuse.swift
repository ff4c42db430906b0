/// A situation in which no server could keep a promise, so that breaking it is not a failure. ``RunningEnsemble`` holds
/// the exact conditions.
package enum Excuse: String, CaseIterable, Sendable {
    case oldCopyInQuorum, continuedAloneUnheard, emptyServerListsItself, wipedMajority, noDataLeft

    package var reason: String {
        switch self {
        case .oldCopyInQuorum:
            "an old disk copy completes a quorum in which no member has the later writes; it looks like a slow member"
        case .continuedAloneUnheard:
            "a server continues alone, and the other members run without ever hearing from it"
        case .emptyServerListsItself:
            "a server without data lists no other voter, which is how a new single server looks"
        case .wipedMajority:
            "two wholly wiped members start while the third is down, after a trial or with the file initialize"
        case .noDataLeft: "all members answer and none has data, so they begin a history and warn of it"
        }
    }
}

/// A promise that a sequence has broken without an excuse.
package struct BrokenPromise: Sendable, CustomStringConvertible {
    package enum Promise: String, Sendable {
        case oneLeader = "there is at most one leader"
        case tokensRise = "no token repeats or falls"
        case writesStay = "no acknowledged write is gone unless a command said that it might be"
        case adviceHelps = "the advice ends in a serving ensemble with the newest surviving data"
        case decisionsAreWhole = "a decision is all or nothing, and bound to its history"
    }

    package let promise: Promise
    package let detail: String

    package var description: String { "\(promise.rawValue): \(detail)" }
}
