import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveWire

/// What is to become of the own history, in the order in which it was decided.
package enum StorageStep: Sendable {
    case append(Proposal)
    case saveAcceptedEpoch(Int64)
    case saveCurrentEpoch(Int64)
    case saveHistory(HistoryRecord)
    /// Cut it behind a transaction, if one is given, and read it again.
    case reload(cuttingTo: Zxid?)
    /// The tree takes its place, as a snapshot.
    case replaceHistory
    case beginHealing
    case fillHoles

    var changesHistory: Bool {
        switch self {
        case .reload, .replaceHistory, .beginHealing, .fillHoles: true
        case .append, .saveAcceptedEpoch, .saveCurrentEpoch, .saveHistory: false
        }
    }
}

/// The steps that storage has not done: one at a time, and consecutive transactions together, so that one sync serves them all.
package struct StorageQueue: Sendable {
    /// What storage was not given yet.
    package private(set) var waiting = RingBuffer<StorageStep>()
    private var isBusy = false
    /// How many steps change the history, the one under way included.
    private var changes = 0
    private var isChanging = false
    /// When storage was given the short write that it is busy with; `nil` if there is none.
    private(set) var writesSince: Instant?

    /// Everything is done.
    var isIdle: Bool { !isBusy && waiting.isEmpty }
    /// How the history ends is not known before storage has done what it was asked for.
    var changesHistory: Bool { changes > 0 }

    mutating func add(_ step: StorageStep) {
        if step.changesHistory { changes += 1 }
        waiting.append(step)
    }

    /// What storage is to do next, if it does nothing.
    enum Next {
        case batch([Proposal])
        case step(StorageStep)
    }

    /// - Parameter limit: how many transactions go with one sync at the most, unless so many have piled up that a slow disk would never
    ///   catch up.
    mutating func next(limit: Int, now: Instant) -> Next? {
        guard !isBusy, let first = waiting.first else { return nil }
        isBusy = true
        if !first.changesHistory { writesSince = now }
        guard case .append = first else {
            _ = waiting.popFirst()
            isChanging = first.changesHistory
            return .step(first)
        }
        let most = min(waiting.count, max(limit, waiting.count / 8))
        var batch: [Proposal] = []
        batch.reserveCapacity(most)
        while batch.count < most, let step = waiting.popFirst() {
            guard case .append(let proposal) = step else {
                waiting.prepend(step)
                break
            }
            batch.append(proposal)
        }
        return .batch(batch)
    }

    /// Storage has done what it was given.
    mutating func done() {
        if isChanging { changes -= 1 }
        (isChanging, isBusy, writesSince) = (false, false, nil)
    }
}
