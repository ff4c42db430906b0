import ConclaveCore
import ConclaveStorage
import ConclaveSystem
import ConclaveWire

/// The facts about a data directory by which an operator chooses between servers.
enum DataSummary {
    /// Reads the logs behind the newest snapshot. Damage is reported in a row, because it is a reason to ask.
    static func rows(_ files: inout LiveDataReader<FileDisk>, _ history: HistoryRecord?) throws(StorageError)
        -> [[String]]
    {
        var rows = [["cluster id", history?.claim.settledID?.description ?? "none"]]
        if let parent = history?.ancestors.last { rows.append(["replaces", "\(parent)"]) }
        if let successor = history?.successor { rows.append(["replaced by", "\(successor), so this copy is stale"]) }
        defer { files.close() }
        do throws(StorageError) {
            try files.open()
            return rows + (try end(of: &files))
        } catch {
            guard error.code != .layout else { throw error }
            return rows + [["last zxid", "unknown: \(error)"]]
        }
    }

    private static func end(of files: inout LiveDataReader<FileDisk>) throws(StorageError) -> [[String]] {
        guard files.hasLogs || !files.snapshots.isEmpty else { return [["last zxid", "none: the directory is empty"]] }
        var last = files.snapshots.last?.zxid ?? .zero
        guard files.hasLogs || files.synced != nil else {
            return [["last zxid", "at least \(last); no log is here, so name the configuration file or --log-dir"]]
        }
        var time = try files.seek(last).flatMap { $0.header.zxid == last ? $0.header.timeMilliseconds : nil }
        while let header = try files.next(after: last)?.header, files.damage == nil {
            (last, time) = (header.zxid, header.timeMilliseconds)
        }
        var rows = [["last zxid", "\(last)"], ["its time", time.map(DateText.zoned) ?? "unknown: no log holds it"]]
        if let damage = files.damage { rows.append(["corrupt", "\(damage)"]) }
        if let synced = files.synced, synced > last { rows.append(["missing", "transactions through \(synced)"]) }
        return rows
    }
}
