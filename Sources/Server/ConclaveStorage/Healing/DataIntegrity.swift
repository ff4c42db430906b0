import ConclaveCore

/// Whether an ensemble member's disk still holds every epoch and transaction that the member has acknowledged.
package enum DataIntegrity: Equatable, Sendable {
    case whole
    /// The member has no data. Only the other servers can tell whether it is new or has lost its disk.
    case empty
    /// The member has no data and is not allowed to start a new database.
    case blank
    /// The files are intact but belong to another server.
    case borrowed(from: Int64)
    /// The member has started to fetch its lost data from a leader and has not finished.
    case fetching
    /// The files are unusable and have not been moved aside yet.
    /// - Parameter holes: corrupt ranges of the logs. Refilling them from other servers may be enough to recover.
    case damaged(StorageError, holes: [LogHole])

    package var isDamaged: Bool { if case .damaged = self { true } else { false } }
}

/// What a member of an ensemble has found on its disk.
package struct MemberData: Sendable {
    package var recovered = Recovered()
    package var epochs = StoredEpochs(accepted: 0, current: 0)
    package var soundness = DataIntegrity.whole
    /// The operator has discarded this server's data in favour of another server's, so this server must not begin a new
    /// history.
    package var needsHistory = false
    /// The operator has permitted a new history without the voters that are absent, with the file `initialize`.
    package var isFounder = false
    /// The end of the intact part of damaged files.
    package var lastIntactWrite: HistorySummary.LastWrite?
    package var history = StoredHistory()

    package init() {}

    /// Whether the data comes from an ensemble with several voters, or was restored for one.
    package var hasOtherVoters: Bool {
        guard let record = history.record else { return false }
        return record.deployment == .ensemble && record.met != [] && epochs.current > 0
    }
}

extension StorageError {
    /// Whether the error means corrupt or missing files, as opposed to a failing disk or a wrong setup.
    package var isDamage: Bool {
        switch code {
        case .corrupt, .gap, .missing, .noSnapshot, .epochs: true
        case .disk, .full, .layout, .unsupported, .misuse, .stopped: false
        }
    }
}
