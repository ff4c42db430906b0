import ConclaveCore
import ConclaveWire

/// The two epochs that an ensemble member stores durably.
package struct StoredEpochs: Equatable, Sendable {
    /// The highest epoch that the server has accepted from a prospective leader.
    package var accepted: Int64
    /// The epoch of the last leader whose history the server has adopted.
    package var current: Int64

    package init(accepted: Int64, current: Int64) {
        self.accepted = accepted
        self.current = current
    }
}

/// Reads and writes the epoch files. Each holds one decimal number and is replaced atomically.
extension Store {
    /// Reads both epoch files. A missing file is created from the epoch of the newest transaction.
    ///
    /// - Throws: `.epochs` if the files contradict the log or each other.
    mutating func readEpochs() throws(StorageError) -> StoredEpochs {
        let logged = Int64(max(lastZxid, .zero).epoch)
        let current = try currentEpoch(logged)
        var accepted = logged
        if let stored = try readEpoch(FileName.acceptedEpoch) {
            accepted = stored
        } else {
            accepted = max(logged, current)
            try writeEpoch(accepted, FileName.acceptedEpoch)
        }
        guard accepted >= current else {
            throw StorageError(
                .epochs, file: directory.snapshotPath(FileName.acceptedEpoch),
                "the accepted epoch, \(accepted), is below the current one, \(current)")
        }
        return StoredEpochs(accepted: accepted, current: current)
    }

    /// Durably records that the server will follow no leader of an earlier epoch.
    package mutating func setAcceptedEpoch(_ epoch: Int64) throws(StorageError) {
        try begin(in: .open)
        do throws(StorageError) {
            try writeEpoch(epoch, FileName.acceptedEpoch)
            try record(syncs: false) { $0.accepted = epoch }
        } catch { throw fail(error) }
    }

    /// Durably records that the server has adopted the history of `epoch`. That history must already be synced.
    ///
    /// The member record is synced at the same time, and so are the files that will be replaced next
    /// (``PreparedFiles``).
    ///
    /// - Parameter nextHistory: the record that ``save(_:)`` will receive if a quorum adopts the epoch. It may differ
    ///   from the stored record only in its `trail` of epochs.
    package mutating func setCurrentEpoch(_ epoch: Int64, nextHistory: HistoryRecord? = nil) throws(StorageError) {
        try begin(in: .open)
        do throws(StorageError) {
            try record(syncs: false) { [lastZxid] in $0.expect(epoch, after: max(lastZxid, .zero)) }
            var files = [(FileName.currentEpoch, Self.text(of: epoch))]
            if member != nil { files.append((FileName.acceptedEpoch, Self.text(of: epoch &+ 1))) }
            if let nextHistory { files.append((FileName.history, nextHistory.bytes)) }
            try prepared.prepare(
                files.map { (directory.snapshotPath($0), $1) },
                syncing: member == nil ? nil : directory.snapshotPath(FileName.member), &volume)
            try writeEpoch(epoch, FileName.currentEpoch)
            try record(syncs: false) { $0.current = epoch...epoch }
            try takeOwnership()
            guard isHealing else { return }
            // The data has been restored, so remove any pending `accept-loss`. It must not apply to a later loss.
            try Decision.acceptLoss.remove(from: directory, &volume)
            try endHealing()
        } catch { throw fail(error) }
    }

    /// Returns the server id in the file `myid`, or `nil` if the file does not exist.
    ///
    /// - Throws: `.layout` if the first line is not a number.
    package mutating func serverID() throws(StorageError) -> Int64? {
        try begin(in: nil)
        do throws(StorageError) {
            return try readNumber(PathText.join(directory.root, FileName.serverID), .layout)
        } catch { throw fail(error) }
    }

    private mutating func currentEpoch(_ logged: Int64) throws(StorageError) -> Int64 {
        guard let stored = try readEpoch(FileName.currentEpoch) else {
            try writeEpoch(logged, FileName.currentEpoch)
            return logged
        }
        guard logged > stored else { return stored }
        // If the temporary epoch file covers the log, the server had adopted that epoch and crashed before the rename.
        guard let pending = try pendingEpoch(), pending >= logged else {
            // The server crashed after syncing the new leader's transactions but before storing the epoch. It never
            // acknowledged them, so it is safe to continue in the old epoch. Claiming the new epoch would not be safe.
            if let accepted = try readEpoch(FileName.acceptedEpoch), accepted >= logged { return stored }
            throw StorageError(
                .epochs, file: directory.snapshotPath(FileName.currentEpoch),
                "the current epoch is \(stored), but the newest transaction, \(lastZxid), is of epoch \(logged)")
        }
        try record(syncs: true) { [lastZxid] in $0.expect(pending, after: lastZxid) }
        try writeEpoch(pending, FileName.currentEpoch)
        return pending
    }

    /// Returns the epoch in `currentEpoch.tmp`. Returns `nil` if the file is missing, or a failed write left it
    /// unreadable.
    private mutating func pendingEpoch() throws(StorageError) -> Int64? {
        do throws(StorageError) {
            return try readEpoch(FileName.currentEpoch + FileName.temporarySuffix)
        } catch {
            guard error.code == .epochs else { throw error }
            return nil
        }
    }

    mutating func readEpoch(_ name: String) throws(StorageError) -> Int64? {
        try readNumber(directory.snapshotPath(name), .epochs)
    }

    mutating func writeEpoch(_ epoch: Int64, _ name: String) throws(StorageError) {
        try prepared.replace(directory.snapshotPath(name), with: Self.text(of: epoch), &volume)
        try volume.synchronizeDirectory(directory.snapshots)
    }

    private static func text(of epoch: Int64) -> [UInt8] { Array(String(epoch).utf8) }

    /// The decimal number in the first line of a file.
    private mutating func readNumber(_ path: String, _ code: StorageError.Code) throws(StorageError) -> Int64? {
        guard let bytes = try volume.readSmallFile(path) else { return nil }
        let text = String(decoding: bytes, as: UTF8.self)
        let line = text.split(whereSeparator: \.isNewline).first ?? ""
        let digits = line.drop(while: \.isWhitespace)
        guard let end = digits.lastIndex(where: { !$0.isWhitespace }), let number = Int64(digits[...end]), number >= 0
        else {
            throw StorageError(code, file: path, "expected a number, found \(bytes.isEmpty ? "an empty file" : "text")")
        }
        return number
    }
}
