import ConclaveCore
import ConclaveStorage
import ConclaveTree

/// A tree that replays transactions and verifies itself against their digests.
struct ReplayedState {
    private(set) var tree: DataTree
    /// The header of the last replayed transaction, or `nil` if only a snapshot has been loaded.
    private(set) var last: TransactionHeader?
    private let checksDigests: Bool

    var zxid: Zxid { tree.lastProcessed }

    static func loader() -> TreeLoader {
        var options = TreeOptions()
        // Enable extended types, or TTL nodes would be mistaken for ephemeral nodes.
        options.extendedTypes = true
        return TreeLoader(options: options)
    }

    init(_ loader: TreeLoader, from file: String, checksDigests: Bool) throws(StorageError) {
        for case .digestMismatch(let expected, let found) in loader.problems where checksDigests {
            throw Self.mismatch(at: loader.tree.lastProcessed, expected, found, in: file)
        }
        tree = loader.tree
        self.checksDigests = checksDigests
    }

    /// Loads the snapshot at the start of a backup part.
    init(_ part: BackupPart, in folder: inout BackupFolder<some Disk>, checksDigests: Bool) throws(StorageError) {
        var loader = Self.loader()
        try folder.readSnapshot(of: part, into: &loader)
        try self.init(loader, from: folder.snapshotPath(part), checksDigests: checksDigests)
    }

    /// Applies the part's transactions that are later than this state, until `isWanted` returns `false`.
    mutating func replay(
        _ part: BackupPart, in folder: inout BackupFolder<some Disk>,
        while isWanted: (Transaction) -> Bool = { _ in true }
    ) throws(StorageError) {
        let file = folder.logPath(part)
        try folder.readLog(of: part) { transaction throws(StorageError) in
            guard transaction.header.zxid > zxid else { return true }
            guard isWanted(transaction) else { return false }
            try apply(transaction, from: file)
            return true
        }
    }

    /// - Throws: `.corrupt` if the tree's digest differs from the transaction's. The state must then be discarded.
    mutating func apply(_ transaction: Transaction, from file: String) throws(StorageError) {
        var effects = TreeEffects(isRecording: false)
        tree.apply(transaction, effects: &effects)
        last = transaction.header
        if checksDigests, let wrong = effects.digestMismatch {
            throw Self.mismatch(at: wrong.zxid, wrong.expected, wrong.found, in: file)
        }
    }

    /// Returns whether `transaction` has this state's zxid but differs from the transaction that produced this state.
    func contradicts(_ transaction: Transaction) -> Bool {
        // Ignore errors, because Apache's server logs some of them under the previous transaction's zxid.
        guard transaction.header.zxid == zxid, !transaction.change.isError else { return false }
        if let last, last != transaction.header { return true }
        guard checksDigests, let digest = transaction.digest else { return false }
        return digest.version == TreeDigest.currentVersion && digest.value != tree.digest
    }

    private static func mismatch(at zxid: Zxid, _ expected: Int64, _ found: Int64, in file: String) -> StorageError {
        StorageError(.corrupt, file: file, "digest mismatch at \(zxid): found \(found), the file says \(expected)")
    }
}
