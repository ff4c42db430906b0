import ConclaveCore

/// What an operator has decided about a data directory.
///
/// The command `conclave data` only records a decision, as a file in `dataDir`. The server carries it out at its next
/// start and then removes the file. So the data are changed by the user who owns them, under the directory's lock, and
/// a crash in the middle is followed by another attempt.
package enum Decision: String, CaseIterable, Sendable {
    /// A member becomes the only server, and its new history replaces the ensemble's.
    case continueAlone = "continue-alone"
    /// The server sets its files aside and starts empty.
    case giveUp = "give-up"
    /// The server continues although acknowledged writes may be missing from its files.
    case acceptLoss = "accept-loss"

    package var fileName: String { "conclave." + rawValue }

    func command(for directory: DataDirectory) -> String {
        "conclave data \(rawValue) \(PathText.quoted(directory.root))"
    }

    func path(in directory: DataDirectory) -> String { PathText.join(directory.root, fileName) }

    func isPending<D: Disk>(in directory: DataDirectory, _ volume: inout Volume<D>) throws(StorageError) -> Bool {
        try volume.exists(path(in: directory))
    }

    func remove<D: Disk>(from directory: DataDirectory, _ volume: inout Volume<D>) throws(StorageError) {
        guard try isPending(in: directory, &volume) else { return }
        try volume.remove(path(in: directory))
        try volume.synchronizeDirectory(directory.root)
    }
}
