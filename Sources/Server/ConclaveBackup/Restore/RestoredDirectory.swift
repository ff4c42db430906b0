import ConclaveCore
import ConclaveStorage

/// Creates a server's data directory during a restore, so that the server finds either all of the data or none.
///
/// The files are written to a staging folder, which is then renamed to `version-2`. An existing `version-2` may be a
/// link or a mount point, so it is kept and the files are staged inside it under temporary names. The cluster id is
/// renamed first, so that a server never finds the data without it. The snapshot is renamed next, since a server can
/// derive missing epoch files from it.
package struct RestoredDirectory: Sendable {
    package let path: String
    /// The id to write to `myid`, or `nil` for a standalone server.
    package let serverID: Int64?
    /// The other servers for which the restore is made. A server that has any refuses to start without them.
    private let others: [ServerID]

    /// - Parameter voters: the ids of all servers that are restored together.
    package init(_ path: String, serverID: Int64?, voters: [Int64] = []) {
        self.path = path
        self.serverID = serverID
        others = voters.filter { $0 != serverID }.sorted().map(ServerID.init(rawValue:))
    }

    private var folder: String { PathText.join(path, FileName.versionDirectory) }
    private var staging: String { PathText.join(path, "restoring") }
    /// The prefix of files that are staged inside `version-2`.
    private static let mark = "restoring."

    /// - Throws: `.layout` if the directory already holds data, has a pending decision, or belongs to another server.
    package func checkIsFree(on disk: some Disk) throws(StorageError) {
        var volume = Volume(disk: disk)
        let exists = try volume.exists(folder)
        if !exists, try volume.exists(path), try volume.list(path).contains(FileName.versionDirectory) {
            throw StorageError(.layout, file: folder, "is a dangling symbolic link; create its folder, or mount it")
        }
        if exists,
            let name = try volume.list(folder).last(where: {
                !["lost+found", FileName.history].contains($0) && !Self.isStaged($0)
            })
        {
            throw StorageError(
                .layout, file: folder, "holds data (\(name)), which a restore never overwrites; move the folder aside")
        }
        var decisions = PendingDecisions(dataDirectory: path, disk: disk)
        if let pending = try decisions.all().first {
            throw StorageError(
                .layout, file: path,
                "the decision \(pending.decision.rawValue) is pending there; withdraw it with 'conclave data cancel'")
        }
        guard let serverID else { return }
        if let found = try MemberFiles.serverID(in: path, on: disk), found != serverID {
            throw StorageError(.layout, file: path, "belongs to server \(found), not to server \(serverID)")
        }
    }

    /// Durably creates the directory and its missing parents.
    package func create(on disk: some Disk) throws(StorageError) {
        var volume = Volume(disk: disk)
        try volume.createDurableDirectory(path)
    }

    /// Stages all files for `publish`, replacing any that an interrupted restore left behind.
    ///
    /// - Parameter source: the history of the backup, if it has a cluster id.
    package func stage(_ body: some SnapshotBody, as history: ClusterID, from source: ClusterID?, on disk: some Disk)
        throws(StorageError)
    {
        var volume = Volume(disk: disk)
        let isInPlace = try volume.exists(folder)
        let (place, mark) = isInPlace ? (folder, Self.mark) : (staging, "")
        if !isInPlace { try volume.createDurableDirectory(staging) }
        for name in try volume.list(place) where !isInPlace || Self.isStaged(name) {
            try volume.remove(PathText.join(place, name))
        }
        let zxid = body.digest.zxid
        _ = try volume.write(body, to: PathText.join(place, mark + FileName.snapshot(zxid)))
        var record = HistoryRecord(
            .settled(history), serverID == nil ? .onlyVoter : .ensemble, epoch: Int64(zxid.epoch), met: others)
        record.restoredFrom = source
        try record.publish(as: mark + FileName.history, in: place, &volume)
        guard let serverID else { return }
        for name in [FileName.acceptedEpoch, FileName.currentEpoch] {
            try volume.publish(Array("\(zxid.epoch)".utf8), as: mark + name, in: place)
        }
        try volume.publish(Array("\(serverID)\n".utf8), as: FileName.serverID, in: path)
    }

    package func publish(on disk: some Disk) throws(StorageError) {
        var volume = Volume(disk: disk)
        guard try volume.exists(folder) else {
            try volume.rename(staging, to: folder)
            return try volume.synchronizeDirectory(path)
        }
        let names = try volume.list(folder).filter { $0.hasPrefix(Self.mark) }.map {
            String($0.dropFirst(Self.mark.count))
        }
        guard let snapshot = names.first(where: { FileName.snapshot($0) != nil }) else {
            throw StorageError(.layout, file: folder, "another process has created or changed it; try again")
        }
        let first = [FileName.history, snapshot]
        for name in first + names.filter({ !first.contains($0) }) {
            try volume.rename(PathText.join(folder, Self.mark + name), to: PathText.join(folder, name))
            try volume.synchronizeDirectory(folder)
        }
    }

    private static func isStaged(_ name: String) -> Bool {
        name.hasPrefix(mark) || name.hasPrefix("snapshot.") && name.hasSuffix(FileName.temporarySuffix)
    }
}
