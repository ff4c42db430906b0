import ConclaveCore
import ConclaveStorage
import ConclaveSystem
import ConclaveWire

/// The facts about a data directory by which an operator chooses between servers.
enum DataSummary {
    /// Reads the newest intact snapshot and the logs that follow it, as a starting server would. Corruption is reported
    /// in a row instead of being thrown.
    ///
    /// - Parameter missingLogs: what to do if the place of the logs is unknown.
    static func rows(_ files: inout LiveDataReader<FileDisk>, _ history: HistoryRecord?, missingLogs: String?)
        -> [[String]]
    {
        var rows = [["cluster id", history?.claim.settledID?.description ?? "none"]]
        if let parent = history?.ancestors.last { rows.append(["replaces", "\(parent)"]) }
        if let fork = history?.fork, fork.awaitsQuorum {
            // The zxid of the new snapshot says nothing about the data, so it must not win a comparison between
            // servers.
            let time = fork.last.time.map { DateText.zoned($0.milliseconds) } ?? "unknown: no log holds it"
            return rows + [
                ["recovered", "this server waits for the other members"], ["last zxid", "\(fork.last.zxid)"],
                ["its time", time],
            ]
        }
        if let successor = history?.successor { rows.append(["replaced by", "\(successor), so this copy is stale"]) }
        defer { files.close() }
        do throws(StorageError) {
            return rows + (try end(of: &files, missingLogs: missingLogs))
        } catch {
            return rows + [["last zxid", "unknown: \(error)"]]
        }
    }

    /// Whether a row says that the files are corrupt or incomplete.
    static func reportsDamage(_ row: [String]) -> Bool { row.first == "corrupt" || row.first == "missing" }

    private static func end(of files: inout LiveDataReader<FileDisk>, missingLogs: String?) throws(StorageError)
        -> [[String]]
    {
        var missingLogs = missingLogs
        do throws(StorageError) { try files.open() } catch {
            guard error.isDamage else { throw error }
            missingLogs = missingLogs ?? error.description
        }
        guard files.hasLogs || !files.snapshots.isEmpty else { return [["last zxid", "none: the directory is empty"]] }
        var problems: [[String]] = []
        let base = files.snapshots.last { [files] name in
            do throws(StorageError) { try files.verify(name) } catch {
                problems.append(["corrupt", "\(error)"])
                return false
            }
            return true
        }
        guard var last = base?.zxid else {
            let proof = files.synced.map { ", but the logs reached \($0); see docs/operations/Recovery.md" } ?? ""
            return [["last zxid", "none: there is no intact snapshot" + proof]] + problems
        }
        guard missingLogs == nil, files.hasLogs || files.synced != nil else {
            let reason =
                missingLogs ?? "no log is here; if they are elsewhere, name the configuration file or --log-dir"
            return [["last zxid", "\(last) in a snapshot; the logs may have later writes"], ["logs", reason]] + problems
        }
        var time = try files.seek(last).flatMap { $0.header.zxid == last ? $0.header.timeMilliseconds : nil }
        while let header = try files.next(after: last)?.header, files.damage == nil,
            files.isInSameFile || last.isFollowed(by: header.zxid)
        {
            (last, time) = (header.zxid, header.timeMilliseconds)
        }
        var rows = [["last zxid", "\(last)"], ["its time", time.map(DateText.zoned) ?? "unknown: no log holds it"]]
        if let damage = files.damage { rows.append(["corrupt", "\(damage)"]) }
        if let synced = files.synced, synced > last { rows.append(["missing", "transactions through \(synced)"]) }
        return rows + problems
    }
}
