import ConclaveCore

/// Recovery for an ensemble member. A member starts even with corrupt files, because other servers can restore its
/// data.
///
/// ```
/// damaged ─ beginHealing ─▶ files set aside ─▶ fetching ─ setCurrentEpoch ─▶ whole
///    ├───── fill: repair the logs with other servers' entries ──────────────▶ whole
///    └───── the operator accepts the loss: truncate before the damage ──────▶ whole
/// ```
extension Store {
    /// The contents of the file `conclave.healing`.
    private enum Stage: String {
        case moving = "moving\n"
        case fetching = "fetching\n"
    }

    private var stagePath: String { directory.snapshotPath(FileName.healing) }

    /// Recovers an ensemble member and reads its epochs; call it instead of ``recover(into:)``. If the files are
    /// corrupt, the result says so and `target` is unchanged.
    ///
    /// - Throws: only errors other than corruption, such as a failing disk or files in the wrong folder.
    package mutating func recover(member server: Int64, into target: inout some RecoveryTarget) throws(StorageError)
        -> MemberData
    {
        try begin(in: .closed)
        do throws(StorageError) {
            try directory.prepare(&volume)
            let acceptsLoss = try Decision.acceptLoss.isPending(in: directory, &volume)
            let isFounder = try volume.exists(PathText.join(directory.logRoot, FileName.initialize))
            if try stage() == .moving { try moveAside() }
            var data = try examine(server, into: &target)
            if acceptsLoss {
                if data.soundness != .whole { data = try acceptLoss(server, data, into: &target) }
                try Decision.acceptLoss.remove(from: directory, &volume)
            }
            if isFounder || acceptsLoss, data.soundness == .empty { data.soundness = .whole }
            if case let mark = directory.snapshotPath(FileName.givenUp), try volume.exists(mark) {
                data.needsHistory = !acceptsLoss && !isFounder && data.epochs.current == 0 && lastZxid <= .zero
                if !data.needsHistory { try volume.remove(mark) }
            }
            data.lineage = try StoredLineage(in: directory, seed: options.seed, &volume)
            data.acceptLossCommand = data.lineage.command(.acceptLoss)
            return data
        } catch { throw fail(error) }
    }

    mutating func examine(_ server: Int64, into target: inout some RecoveryTarget) throws(StorageError) -> MemberData {
        var data = MemberData()
        let untouched = target
        (member, pendingOwner, newestSnapshot, unreadable) = (nil, nil, nil, nil)
        do throws(StorageError) {
            try readMember(server)
            data.recovered = try load(into: &target)
            data.epochs = try readEpochs()
        } catch {
            guard error.isDamage else { throw error }
            if let unreadable { throw unreadable }
            closeFiles()
            (target, data, state, verified) = (untouched, MemberData(), .damaged(server: server), [])
            data.soundness = .damaged(error, holes: try findHoles())
            return data
        }
        let current = data.epochs.current
        // Files copied from another server keep that server as their owner until this server adopts an epoch.
        let owner = data.epochs.accepted == 0 ? server : member?.server ?? server
        if owner != server { pendingOwner = server }
        let record = MemberRecord(
            server: owner, accepted: data.epochs.accepted, current: current...current, epochBoundaries: epochBoundaries)
        for folder in directory.folders { try record.store(in: folder, &volume) }
        member = record
        isHealing = try stage() != nil
        if isHealing {
            data.soundness = .fetching
        } else if data.recovered.isBlank {
            data.soundness = .blank
        } else if data.epochs.accepted == 0, lastZxid == .zero {
            data.soundness = .empty
        } else if owner != server {
            data.soundness = .borrowed(from: owner)
        }
        return data
    }

    var epochBoundaries: EpochBoundaries { member?.epochBoundaries ?? EpochBoundaries() }

    /// Checks the files against the member record. This must run before recovery recreates any missing file.
    private mutating func readMember(_ server: Int64) throws(StorageError) {
        let ofLogs = try MemberRecord.read(in: directory.logs, &volume)
        member =
            directory.logs == directory.snapshots ? ofLogs : try MemberRecord.read(in: directory.snapshots, &volume)
        if let one = ofLogs?.server, let other = member?.server, one != other {
            throw StorageError(
                .corrupt, file: directory.logs,
                "these are the files of server \(one), and \(directory.snapshots) holds those of server \(other)")
        }
        if member == nil, let owner = ofLogs?.server, owner != server {
            throw StorageError(
                .corrupt, file: directory.logs, "these are the files of server \(owner), and this is server \(server)")
        }
        guard let member else { return }
        if try !volume.exists(directory.confirmedPath), try directory.logFiles(&volume).isEmpty {
            throw StorageError(.missing, file: directory.logs, "all logs are gone, and \(FileName.confirmed) with them")
        }
        let found = StoredEpochs(
            accepted: try readEpoch(FileName.acceptedEpoch) ?? -1, current: try readEpoch(FileName.currentEpoch) ?? -1)
        guard member.allows(found) else {
            throw StorageError(
                .epochs, file: directory.snapshots,
                "\(FileName.acceptedEpoch) and \(FileName.currentEpoch) held \(member.accepted) and "
                    + "\(member.current.lowerBound); one of them is changed or gone")
        }
    }

    /// Applies `change` to the member record and writes it. Does nothing if the store has no member record.
    mutating func record(syncs: Bool, _ change: (inout MemberRecord) -> Void) throws(StorageError) {
        guard var record = member else { return }
        change(&record)
        try record.write(in: directory.snapshots, syncs: syncs, &volume)
        member = record
    }

    /// Records this server as the owner of files that were copied from another server.
    mutating func takeOwnership() throws(StorageError) {
        guard let server = pendingOwner.take() else { return }
        member?.server = server
        for folder in directory.folders { try volume.publish(member?.bytes ?? [], as: FileName.member, in: folder) }
    }

    // MARK: Healing

    /// Prepares to receive the lost data from a leader. Until ``setCurrentEpoch(_:)`` is called, the data counts as
    /// incomplete, even after a restart.
    ///
    /// - Returns: the folders into which damaged files have been moved.
    package mutating func beginHealing() throws(StorageError) -> [String] {
        try begin(in: nil)
        do throws(StorageError) {
            guard case .damaged(let server) = state else {
                if !isHealing { try write(.fetching) }
                isHealing = true
                return []
            }
            try clearAside()
            try write(.moving)
            try moveAside()
            var nothing = NoTarget()
            if case .damaged(let error, _) = try examine(server, into: &nothing).soundness { throw error }
            return directory.folders.map(DataDirectory.aside)
        } catch { throw fail(error) }
    }

    mutating func endHealing() throws(StorageError) {
        isHealing = false
        guard try volume.exists(stagePath) else { return }
        try volume.remove(stagePath)
        try volume.synchronizeDirectory(directory.snapshots)
    }

    private mutating func stage() throws(StorageError) -> Stage? {
        try volume.readSmallFile(stagePath).map { Stage(rawValue: String(decoding: $0, as: UTF8.self)) ?? .moving }
    }

    private mutating func write(_ stage: Stage) throws(StorageError) {
        try volume.publish(Array(stage.rawValue.utf8), as: FileName.healing, in: directory.snapshots)
    }

    /// Deletes the files that an earlier healing set aside, so that only the most recent corrupt files are kept.
    private mutating func clearAside() throws(StorageError) {
        for folder in directory.folders.map(DataDirectory.aside) where try volume.exists(folder) {
            for name in try volume.list(folder) where FileName.isStoreFile(name) {
                try volume.remove(PathText.join(folder, name))
            }
            try volume.synchronizeDirectory(folder)
        }
    }

    private mutating func moveAside() throws(StorageError) {
        try moveAside(keepsEarlier: false, FileName.isStoreFile)
        try write(.fetching)
    }

    /// Moves the selected files to `conclave.damaged`.
    ///
    /// - Parameter keepsEarlier: whether a file of the same name that is already there must not be overwritten.
    mutating func moveAside(keepsEarlier: Bool = true, _ isSelected: (String) -> Bool) throws(StorageError) {
        for folder in directory.folders {
            let aside = DataDirectory.aside(folder)
            try volume.createDurableDirectory(aside)
            for name in try volume.list(folder) where isSelected(name) {
                let target = keepsEarlier ? try volume.unusedPath(for: name, in: aside) : PathText.join(aside, name)
                try volume.rename(PathText.join(folder, name), to: target)
            }
            try volume.synchronizeDirectory(aside)
            try volume.synchronizeDirectory(folder)
        }
    }
}
