import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// A tree that follows a history and holds it against the digests in it.
struct ReplayedState {
    private(set) var tree: DataTree
    /// The newest transaction, unless it came in a snapshot.
    private(set) var last: TransactionHeader?
    private let checksDigests: Bool

    var zxid: Zxid { tree.lastProcessed }

    static func loader() -> TreeLoader {
        var options = TreeOptions()
        // Nodes with a time to live would otherwise be taken for those of sessions.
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

    /// The state at the start of a part.
    init(_ part: BackupPart, in folder: inout BackupFolder<some Disk>, checksDigests: Bool) throws(StorageError) {
        var loader = Self.loader()
        try folder.readSnapshot(of: part, into: &loader)
        try self.init(loader, from: folder.snapshotPath(part), checksDigests: checksDigests)
    }

    /// Applies the transactions of a part that are later than this state, for as long as they are wanted.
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

    /// - Throws: `.corrupt` if the digests differ. The state is of no use then.
    mutating func apply(_ transaction: Transaction, from file: String) throws(StorageError) {
        var effects = TreeEffects(isRecording: false)
        tree.apply(transaction, effects: &effects)
        last = transaction.header
        if checksDigests, let wrong = effects.digestMismatch {
            throw Self.mismatch(at: wrong.zxid, wrong.expected, wrong.found, in: file)
        }
    }

    /// Whether a transaction with this state's zxid is another one than that which led here.
    func contradicts(_ transaction: Transaction) -> Bool {
        // Apache's server logs some errors under the number of the transaction before.
        guard transaction.header.zxid == zxid, !transaction.change.isError else { return false }
        if let last, last != transaction.header { return true }
        guard checksDigests, let digest = transaction.digest else { return false }
        return digest.version == TreeDigest.currentVersion && digest.value != tree.digest
    }

    private static func mismatch(at zxid: Zxid, _ expected: Int64, _ found: Int64, in file: String) -> StorageError {
        StorageError(.corrupt, file: file, "digest mismatch at \(zxid): found \(found), the file says \(expected)")
    }
}
