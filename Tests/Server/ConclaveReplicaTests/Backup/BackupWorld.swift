import ConclaveBackup
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveTree

@testable import ConclaveStorage

/// A server's store and a backup of it, each on a simulated disk.
struct BackupWorld {
    var store: Store<SimulatedDisk>
    var tree: DataTree
    var copier: BackupCopier<SimulatedDisk>
    var epoch: UInt32
    var time: Int64 = 1_000
    var history: [Transaction] = []

    static let session = SessionID(rawValue: 7)

    /// - Parameter epoch: 0 for a server that stands alone.
    init(epoch: UInt32 = 0) throws {
        var options = StorageOptions()
        (options.preallocateBytes, options.retainSnapshots) = (512, 1)
        var recovery = Recovery(disk: SimulatedDisk(), dataDirectory: "/data", logDirectory: "/data", options: options)
        var loader = TreeLoader(options: TreeOptions())
        store = try recovery.open(into: &loader).store
        if epoch > 0 {
            var files = MemberFiles<SimulatedDisk>(DataDirectory(dataDirectory: "/data", logDirectory: "/data"))
            var volume = Volume(disk: store.disk)
            _ = try files.readEpochs(lastZxid: store.lastZxid, &volume)
            store.disk = volume.disk
        }
        (tree, self.epoch) = (loader.tree, epoch)
        var folder = BackupFolder("/backup", disk: SimulatedDisk())
        _ = try folder.prepare()
        try folder.publish(BackupCatalog())
        copier = try BackupCopier(
            from: LiveDataReader(dataDirectory: "/data", logDirectory: "/data", disk: store.disk), to: folder)
        try write(.createSession(timeoutMilliseconds: 10_000))
    }

    var zxid: Zxid { tree.lastProcessed }

    // MARK: The server

    mutating func write(_ change: Change) throws {
        time += 10
        let next = Zxid(epoch: epoch, counter: zxid.epoch == epoch ? zxid.counter + 1 : 1)
        var transaction = Transaction(
            header: TransactionHeader(session: Self.session, cxid: 0, zxid: next, timeMilliseconds: time),
            change: change)
        var effects = TreeEffects(isRecording: false)
        tree.apply(transaction, effects: &effects)
        transaction.digest = TreeDigest(value: tree.digest)
        _ = try store.append(LogBatch([Proposal(transaction)]))
        history.append(transaction)
    }

    /// Makes or changes a node.
    mutating func put(_ path: NodePath, _ data: [UInt8] = [], isEphemeral: Bool = false, acl: [ACL] = .open) throws {
        if let node = tree.find(path) {
            return try write(.setData(path: path, data: data, version: tree.stat(of: node).version + 1))
        }
        let number = (path.parent.flatMap(tree.nextSequenceNumber) ?? 0) + 1
        let change = CreateChange(
            form: .create, path: path, data: data, acl: acl, isEphemeral: isEphemeral, parentChildCreates: number)
        try write(.create(change))
    }

    /// As `SequentialIDs` does it.
    mutating func draw(_ parent: NodePath) throws {
        let digits = String(10_000_000_000 + Int(tree.nextSequenceNumber(parent) ?? 0)).dropFirst()
        try put("\(parent)/id-\(digits)")
        try write(.delete(path: "\(parent)/id-\(digits)"))
    }

    /// - Parameter name: an earlier zxid makes it fuzzy.
    mutating func snapshot(named name: Zxid? = nil, isReceived: Bool = false) throws {
        var body = TreeSnapshot(tree)
        try store.beginSnapshot(zxid: name ?? zxid)
        while let slice = body.nextSlice() { try store.writeSnapshot(slice) }
        if isReceived { return try store.installSnapshot(digest: (zxid, body.digest.digest)) }
        let (digest, logged) = ((zxid, body.digest.digest), store.lastZxid)
        try store.withSnapshots { snapshots, volume throws(StorageError) in
            try snapshots.seal(digest: digest, logged: logged, &volume)
            while try !snapshots.check(limitBytes: .max, &volume) {}
        }
    }

    /// Leaves one snapshot, and one transaction in front of it.
    mutating func purge() throws {
        try store.rollLog()
        try put("/purged")
        try snapshot()
        _ = try store.withSnapshots { snapshots, volume throws(StorageError) in try snapshots.purge(&volume) }
    }

    /// A new leader never had what follows a transaction.
    mutating func cut(to zxid: Zxid) throws {
        _ = try store.truncate(to: zxid)
        var loader = TreeLoader(options: TreeOptions())
        _ = try store.recover(into: &loader)
        (tree, epoch) = (loader.tree, epoch + 1)
        history.removeAll { $0.header.zxid > zxid }
    }

    // MARK: The backup

    @discardableResult
    mutating func backUp(committed: Zxid? = nil, as session: SessionID = session) throws -> BackupProgress {
        copier.source.disk = store.disk
        try copier.copy(
            now: WallTime(milliseconds: time + 5), witness: committed.map { .init(session: session, committed: $0) })
        return copier.takeProgress()
    }

    /// A new process, after something has happened to the backup's disk.
    mutating func reopen(after change: (inout SimulatedDisk) throws -> Void = { _ in }) throws {
        var disk = copier.folder.disk
        try change(&disk)
        let partBytes = copier.partBytes
        let source = LiveDataReader(dataDirectory: "/data", logDirectory: "/data", disk: store.disk)
        copier = try BackupCopier(from: source, to: BackupFolder("/backup", disk: disk))
        copier.partBytes = partBytes
    }

    func restore(
        _ moment: RestoreOptions.Moment = .latest, _ adjust: (inout RestoreOptions) -> Void = { _ in }
    ) throws(StorageError) -> (tree: DataTree, report: RestoreReport) {
        var order = RestoreOptions(to: moment)
        adjust(&order)
        var reader = try BackupReader(copier.folder)
        let (snapshot, report) = try reader.restore(order)
        return (snapshot.tree, report)
    }

    func refusal(_ moment: RestoreOptions.Moment, unconfirmed: Bool = false) -> StorageError.Code? {
        do { _ = try restore(moment) { $0.takesUnconfirmed = unconfirmed } } catch { return error.code }
        return nil
    }

    func damage() -> [StorageError] {
        do {
            var reader = try BackupReader(copier.folder)
            return reader.verify().damage
        } catch { return [error] }
    }
}

extension DataTree {
    func nextSequenceNumber(_ path: NodePath) -> Int32? { find(path).map { storedStat(of: $0).childCreates } }
}
