import ConclaveCore
import ConclaveSimulator
import ConclaveStartup
import ConclaveStorage
import ConclaveTree

/// Starts a standalone server's storage again and again on one simulated disk.
struct StandaloneStarts {
    /// 2027-01-01 00:00:00 UTC, at which the clock's epoch is 52,560.
    static let newYear = WallTime(milliseconds: 1_798_761_600_000)

    var disk = SimulatedDisk()
    var time = Self.newYear
    private(set) var warnings: [String] = []
    private var seed: UInt64 = 0

    /// Opens the directory. The caller must close the store and take its disk back.
    mutating func open(logs: String = "/data", plan: StartPlan? = nil) throws(StorageError)
        -> DataOpener<SimulatedDisk>.Opened
    {
        seed += 1
        var options = StorageOptions()
        (options.preallocateBytes, options.seed) = (512, seed)
        options.autoCreate = plan?.createsDatabase ?? true
        var opener = DataOpener(
            plan ?? StartPlan(member: nil, at: time),
            StoppedDirectory(disk: disk, dataDirectory: "/data", logDirectory: logs, options: options),
            loader: TreeLoader(options: TreeOptions()), seed: seed)
        defer { (disk, warnings) = (opener.disk, opener.warnings) }
        return try opener.open()
    }

    /// Starts, creates a node and stops.
    /// - Returns: the zxid of the write, and the names of the root's children before it.
    @discardableResult
    mutating func write(_ name: String, logs: String = "/data") throws -> (token: Zxid, before: Set<String>) {
        var opened = try open(logs: logs)
        let names = ["a", "b", "c"].filter { opened.tree.find("/\($0)") != nil }
        let zxid = Zxid(rawValue: opened.tree.lastProcessed.rawValue + 1)
        let header = TransactionHeader(session: .none, cxid: 0, zxid: zxid, timeMilliseconds: time.milliseconds)
        let change = CreateChange(
            form: .create, path: "/\(name)", data: [], acl: .open, isEphemeral: false, parentChildCreates: -1)
        _ = try opened.store.append(LogBatch([Proposal(Transaction(header: header, change: .create(change)))]))
        try opened.store.close()
        disk = opened.store.disk.afterCleanEnd()
        return (zxid, Set(names))
    }

    var logs: [String] { disk.paths.filter { $0.contains("/version-2/log.") } }

    /// The contents of all files.
    var files: [String: [UInt8]?] { Dictionary(uniqueKeysWithValues: disk.paths.map { ($0, disk.contents(of: $0)) }) }

    mutating func lose(under prefix: String) { for path in disk.paths where path.hasPrefix(prefix) { disk.lose(path) } }
}
