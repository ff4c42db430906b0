import ConclaveCore

/// Reads and verifies a single log or snapshot for the inspection tools, without modifying it.
package enum StoredFile {
    /// How a log ends.
    package enum LogEnd: Equatable, Sendable {
        /// Nothing but padding follows the last transaction.
        case clean
        /// A crash interrupted the last write. The server truncates the partial write at its next start.
        case torn(TornTail)
        /// Data that had been synced is corrupt.
        case corrupt(StorageError)
    }

    /// The result of reading a log.
    package struct LogReport: Equatable, Sendable {
        package let end: LogEnd
        /// The length of the file.
        package let bytes: Int64
        /// The offset at which the last intact transaction ends.
        package let usedBytes: Int64
        package let transactions: Int
        package let first: Zxid?
        package let last: Zxid?
        /// Descriptions of anomalies that do not by themselves prove this file corrupt.
        package let warnings: [String]
    }

    /// Reads a log from its beginning.
    ///
    /// No other file is consulted, so a bad tail is classified from its bytes alone, as if this were the newest log.
    ///
    /// - Parameter visit: called with each entry's offset, its length including the framing, and its transaction.
    package static func readLog<D: Disk>(
        _ path: String, disk: D, maximumTransactionBytes limit: Int = StorageOptions().maximumEntryBytes,
        visit: (Int64, Int64, Transaction) -> Void
    ) throws(StorageError) -> LogReport {
        var volume = Volume(disk: disk)
        let file = try volume.open(path)
        defer { volume.close(file) }
        let bytes = try volume.size(of: file)
        var reader = try LogFileReader(file, path: path, limit: limit, &volume)
        var (count, first, last): (Int, Zxid?, Zxid?) = (0, nil, nil)
        var warnings: [String] = []
        func report(_ end: LogEnd, _ reader: LogFileReader<D>) -> LogReport {
            LogReport(
                end: end, bytes: bytes, usedBytes: reader.offset, transactions: count, first: first, last: last,
                warnings: warnings)
        }
        while true {
            let start = max(reader.offset, Int64(LogFormat.headerBytes))
            let step: LogStep
            do { step = try reader.next(&volume) } catch {
                guard error.code == .corrupt else { throw error }
                return report(.corrupt(error), reader)
            }
            switch step {
            case .cleanEnd: return report(.clean, reader)
            case .damage(let damage):
                var inspector = TailInspector(reader, limit: limit, last: last ?? .zero)
                switch try inspector.classify(damage, confirmed: nil, &volume) {
                case .torn(let tail): return report(.torn(tail), reader)
                case .corrupt(let error): return report(.corrupt(error), reader)
                }
            case .transaction(let transaction):
                let zxid = transaction.header.zxid
                if let last, !last.isFollowed(by: zxid) {
                    warnings.append("at byte \(start): transaction \(zxid) does not follow \(last)")
                }
                if first == nil { first = zxid }
                last = zxid
                count += 1
                visit(start, reader.offset - start, transaction)
            }
        }
    }

    /// The result of reading a snapshot.
    package struct SnapshotReport: Sendable {
        package let zxid: Zxid
        package let nodes: Int
        package let digest: SnapshotDigest?
    }

    /// Reads a snapshot and verifies its checksums.
    ///
    /// - Parameters:
    ///   - name: the parsed file name, which gives the compression and the zxid.
    ///   - target: receives the contents as they are read. Discard them if this method throws.
    /// - Throws: `.corrupt` with the offset of the corruption.
    package static func readSnapshot<D: Disk>(
        _ path: String, name: SnapshotName, disk: D, into target: inout some RecoveryTarget,
        maximumFieldBytes limit: Int = StorageOptions().maximumEntryBytes
    ) throws(StorageError) -> SnapshotReport {
        var volume = Volume(disk: disk)
        let file = try volume.open(path)
        defer { volume.close(file) }
        var reader = SnapshotReader<D>(file, name, path: path, limit: limit)
        let summary = try reader.load(into: &target, &volume)
        return SnapshotReport(zxid: summary.zxid, nodes: summary.nodes, digest: summary.digest)
    }
}

extension Volume {
    /// Reads a log that must hold the transactions between two zxids, for as long as `visit` returns `true`.
    package mutating func readLog(
        _ path: String, after start: Zxid, through end: Zxid, visit: (Transaction) throws(StorageError) -> Bool
    ) throws(StorageError) {
        let file = try open(path)
        defer { close(file) }
        var reader = try LogFileReader(file, path: path, limit: Limits.entry.value, &self)
        var last = start
        while last < end {
            switch try reader.next(&self) {
            case .transaction(let transaction)
            where transaction.header.zxid > last:
                guard try visit(transaction) else { return }
                last = transaction.header.zxid
            case .damage(let damage): throw StorageError(.corrupt, file: path, offset: damage.offset, "\(damage)")
            case .cleanEnd, .transaction:
                throw StorageError(
                    .missing, file: path, "expected transactions through \(end), found through \(last)")
            }
        }
    }
}
