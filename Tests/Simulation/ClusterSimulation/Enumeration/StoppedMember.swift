import ConclaveCore
import ConclaveSimulator
import ConclaveStorage
import ConclaveTree

/// A member between two runs: its disk, its configuration, and what the judges know about its past.
struct StoppedMember: Sendable {
    enum List: Int, Sendable { case all, onlyItself, standalone }

    /// What has happened to the disk since the member last served in its ensemble.
    enum Past: Int, Sendable { case ordinary, wiped, oldCopy, continuedAlone, beganAlone }

    static let separateLogs = "/logs"

    private(set) var disk = SimulatedDisk()
    private(set) var logDirectory = "/data"
    private(set) var files = FileSummary()
    var list = List.all
    var isApache = false
    /// Whether the disk was wholly wiped for a trial, and has not served in the ensemble since.
    var isTrial = false
    /// Whether the operator has permitted a first start with the file `initialize` since the disk was wiped.
    private(set) var isFounder = false
    var past = Past.ordinary
    /// The number of the first write that was acknowledged after this member had left its ensemble.
    var aloneSince = 0
    /// The history that the disk held when the operator last recorded a decision.
    var decidedFor: ClusterID?

    /// The epoch of the newest token that was issued while this one ran with its present history.
    var heardEpoch: Int64 = 0

    init(_ index: Int) { wipe(index) }

    /// The excuse for what this member does while it lists no other voter.
    var excuseAlone: Excuse? {
        switch past {
        case .continuedAlone: .continuedAloneUnheard
        case .beganAlone: .emptyServerListsItself
        case .ordinary, .wiped, .oldCopy: nil
        }
    }

    /// The writes that this member has, unless the operator has decided to give them up.
    var survivingWrites: WriteSet { files.decisions.contains(.giveUp) ? [] : files.writes }

    mutating func replace(_ disk: SimulatedDisk, logDirectory: String? = nil) {
        (self.disk, self.logDirectory) = (disk, logDirectory ?? self.logDirectory)
        let before = exchange(&files, with: FileSummary(disk, logDirectory: self.logDirectory))
        if before.id != files.id { heardEpoch = 0 }
    }

    mutating func wipe(_ index: Int) {
        var empty = SimulatedDisk()
        empty.put(Array("\(index + 1)\n".utf8), at: "/data/" + FileName.serverID)
        replace(empty)
        (past, isTrial, isFounder) = (.wiped, false, false)
    }

    mutating func permitFirstStart() {
        var next = disk
        next.put([], at: logDirectory + "/" + FileName.initialize)
        replace(next)
        isFounder = true
    }

    /// Moves the files `log.*`, as Apache's manual says, and sets `dataLogDir`.
    mutating func moveLogs() {
        var next = disk
        for path in disk.paths where path.hasPrefix(OperatedServer.folder + "log.") {
            next.put(disk.contents(of: path) ?? [], at: Self.separateLogs + path.dropFirst("/data".count))
            next.lose(path)
        }
        replace(next, logDirectory: Self.separateLogs)
    }
}

/// The numbers of acknowledged writes. Write `n` creates the node `/w<n>`.
struct WriteSet: OptionSet, Sendable {
    let rawValue: UInt64

    init(rawValue: UInt64) { self.rawValue = rawValue }
    init(only number: Int) { rawValue = 1 << UInt64(number) }
    init(first count: Int) { rawValue = 1 << UInt64(count) - 1 }

    init(in tree: DataTree) {
        self = []
        // The counts include the root and the nodes under /zookeeper.
        var left = tree.nodeCount - Self.builtInNodes
        for (number, path) in Self.paths.enumerated() where left > 0 && tree.find(path) != nil {
            insert(WriteSet(only: number))
            left -= 1
        }
    }

    static let paths = (0..<63).map { NodePath("/w\($0)") }
    private static let builtInNodes = DataTree(options: TreeOptions()).nodeCount

    /// The highest number, or -1 for an empty set.
    var newest: Int { 63 - rawValue.leadingZeroBitCount }
    var numbers: [Int] { (0..<newest + 1).filter(has) }

    func has(_ number: Int) -> Bool { contains(WriteSet(only: number)) }
}

/// The meaning of a member's files, as the product's own readers see it.
struct FileSummary: Sendable {
    private(set) var logDirectory = "/data"
    private(set) var record: HistoryRecord?
    private(set) var mark = EpochMark()
    private(set) var writes: WriteSet = []
    /// The pending decisions that apply to this history.
    private(set) var decisions: [Decision] = []
    private(set) var isInterrupted = false
    /// Whether the volume of the logs is lost, so that the member is part of no quorum until it has healed.
    private(set) var lacksLogs = false
    /// The accepted epoch, the current epoch and the epoch of the last transaction.
    private(set) var epochs: [Int64] = [0, 0, 0]
    private(set) var highestEpoch: Int64 = 0
    /// A hash of the kinds of files that exist, without their zxids.
    private(set) var kinds = 0

    var id: ClusterID? { record?.claim.id }

    init() {}

    /// Reads a copy of the disk, on which it first completes an interrupted decision. Files that cannot be read count
    /// as missing, which is why errors are dropped here.
    init(_ disk: SimulatedDisk, logDirectory configured: String) {
        logDirectory = (try? LiveDataReader.recordedDirectories(in: "/data", on: disk))?.logs ?? configured
        if disk.paths.contains(where: { $0.hasPrefix(OperatedServer.folder + "log.") }) { logDirectory = "/data" }
        var files = StoppedDirectory(disk: disk, dataDirectory: "/data", logDirectory: logDirectory)
        isInterrupted = (try? files.prepare()) == true
        lacksLogs = (try? files.missingLogs()) != nil
        var loader = TreeLoader(options: TreeOptions())
        let found = try? files.loadIntactPart(into: &loader)
        if let history = found?.history ?? (try? files.history()) { (record, mark) = (history.record, history.mark) }
        writes = WriteSet(in: loader.tree)
        decisions = ((try? files.pendingDecisions()) ?? []).filter { $0.objection == nil }.map(\.decision)
        let accepted = files.disk.contents(of: OperatedServer.folder + FileName.acceptedEpoch) ?? []
        epochs = [
            Int64(String(decoding: accepted, as: UTF8.self)) ?? 0, found?.epochs.current ?? 0,
            Int64(max(found?.recovered.lastZxid ?? .zero, .zero).epoch),
        ]
        highestEpoch = (try? files.highestEpoch()) ?? 0
        kinds = Set(files.disk.paths.compactMap(Self.kind)).hashValue
    }

    private static func kind(of path: String) -> Int? {
        let parts = path.utf8.split(separator: UInt8(ascii: "/"))
        guard parts.count < 4, let last = parts.last, case let name = String(Substring(last)),
            !name.hasSuffix(FileName.temporarySuffix), name != FileName.committed, !name.hasPrefix("restoring.")
        else { return nil }
        let kind = name.hasPrefix("log.") ? "log" : name.hasPrefix("snapshot.") ? "snapshot" : name
        return [String(Substring(parts[0])), kind].hashValue
    }
}
