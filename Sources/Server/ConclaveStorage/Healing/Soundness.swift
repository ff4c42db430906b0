import ConclaveCore

/// Whether a member of an ensemble has everything that it has promised and acknowledged.
package enum Soundness: Equatable, Sendable {
    case whole
    /// It has nothing. Only the others can tell whether it is new or has lost its disk.
    case empty
    /// It has nothing, and must not take itself for new.
    case blank
    /// Its files are whole, and those of another server.
    case borrowed(from: Int64)
    /// It has begun to fetch what it had lost.
    case fetching
    /// Its files cannot be used, and still lie where they were.
    /// - Parameter holes: filling them may be all that it takes.
    case damaged(StorageError, holes: [LogHole])

    package var isDamaged: Bool { if case .damaged = self { true } else { false } }
}

/// What a member of an ensemble has found on its disk.
package struct MemberData: Sendable {
    package var recovered = Recovered()
    package var epochs = StoredEpochs(accepted: 0, current: 0)
    package var soundness = Soundness.whole
    /// The operator has given up this copy in favour of another server's copy, so this server must not begin a new history.
    package var needsHistory = false
    package var lineage = StoredLineage()
    /// The command with which a person lets the server go on without what is lost.
    package var lastResort = ""

    package init() {}
}

extension StorageError {
    /// Whether files are not what they were, on a disk that works.
    var isDamage: Bool {
        switch code {
        case .corrupt, .gap, .missing, .noSnapshot, .epochs: true
        case .disk, .full, .layout, .unsupported, .misuse, .stopped: false
        }
    }
}
