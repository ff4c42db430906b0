import ConclaveCore

/// The names of files in a data directory.
///
/// ```
/// <dataDir>/myid                     the server's number
/// <dataDir>/version-2/snapshot.<zxid>[.gz|.snappy]
/// <dataDir>/version-2/acceptedEpoch, currentEpoch
/// <dataDir>/version-2/conclave.member, conclave.healing, conclave.damaged/
/// <dataDir>/version-2/conclave.history, conclave.given-up, conclave.replaced/, conclave.logs
/// <dataDir>/version-2/conclave.setting-aside.<number>, conclave.installing, recovered.*     see ``HistoryExchange``
/// <dataDir>/conclave.accept-loss, conclave.continue-alone, conclave.give-up, conclave.recover     see ``Decision``
/// <dataDir>/conclave.epoch
/// <dataLogDir>/initialize            an empty start is allowed
/// <dataLogDir>/version-2/log.<zxid>
/// <dataLogDir>/version-2/conclave.committed, conclave.replaced/
/// <dataLogDir>/version-2/conclave.confirmed, conclave.mending, conclave.owner
/// ```
///
/// Zxids are lower-case hexadecimal without padding. A log is named after its first transaction, a snapshot after the
/// last one it contains.
package enum FileName {
    package static let versionDirectory = "version-2"
    package static let acceptedEpoch = "acceptedEpoch"
    package static let currentEpoch = "currentEpoch"
    package static let serverID = "myid"
    package static let initialize = "initialize"
    /// The file that records how far the log is synced; see ``ConfirmedMark``.
    package static let confirmed = "conclave.confirmed"
    /// The file that records which ensemble member owns the data; see ``MemberRecord``.
    package static let member = "conclave.member"
    /// A marker file that exists while the server fetches lost data from the leader.
    package static let healing = "conclave.healing"
    /// The folder into which corrupt files are moved.
    package static let damaged = "conclave.damaged"
    /// The file that identifies the history in this directory; see ``HistoryRecord``.
    package static let history = "conclave.history"
    /// The file that records how far the log is committed; see ``CommittedMark``.
    package static let committed = "conclave.committed"
    /// The folder that preserves local data after the leader's history has replaced it.
    package static let replaced = "conclave.replaced"
    /// The temporary copy of a log that is being repaired.
    package static let mending = "conclave.mending"
    /// A marker file that is written when a member gives up its data. It is removed by the first start at which the
    /// member has a history again.
    static let givenUp = "conclave.given-up"
    /// The file that remembers how far fencing tokens have come; see ``EpochMark``.
    package static let epochMark = "conclave.epoch"
    /// The files that say where the logs are and whose they are; see ``LogPairing``.
    static let logPlace = "conclave.logs"
    static let logOwner = "conclave.owner"
    /// The file in which an embedded replica records the cluster id of restored data, once it has removed its member
    /// list from before the restore.
    package static let relisted = "conclave.relisted"
    /// The suffix of files that are still being written. A crash can leave such files behind.
    package static let temporarySuffix = ".tmp"

    package static func log(_ zxid: Zxid) -> String { "log." + hexadecimal(zxid) }
    package static func snapshot(_ zxid: Zxid) -> String { "snapshot." + hexadecimal(zxid) }

    /// Returns whether `name` is a log, a snapshot, an epoch file, or a record that describes them.
    static func isStoreFile(_ name: String) -> Bool {
        logZxid(name) != nil || snapshot(name) != nil || isRecordOfFiles(name)
            || [acceptedEpoch, currentEpoch, currentEpoch + temporarySuffix].contains(name)
    }

    /// Returns whether `name` is one of the records by which recovery detects that files are missing.
    private static func isRecordOfFiles(_ name: String) -> Bool {
        [confirmed, member, logPlace, logOwner].contains(name)
    }

    static func hexadecimal(_ zxid: Zxid) -> String { String(UInt64(bitPattern: zxid.rawValue), radix: 16) }

    /// The zxid in `log.<zxid>`; `nil` for every other name.
    package static func logZxid(_ name: String) -> Zxid? {
        let parts = name.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 2, parts[0] == "log" else { return nil }
        return zxid(parts[1])
    }

    /// Parses the file name of a snapshot. Returns `nil` for any other name.
    package static func snapshot(_ name: String) -> SnapshotName? {
        let parts = name.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 2 || parts.count == 3, parts[0] == "snapshot", let zxid = zxid(parts[1]) else {
            return nil
        }
        guard parts.count == 3 else { return SnapshotName(name: name, zxid: zxid, compression: .none) }
        guard let compression = SnapshotCompression(suffix: parts[2]) else { return nil }
        return SnapshotName(name: name, zxid: zxid, compression: compression)
    }

    private static func zxid(_ text: Substring) -> Zxid? {
        guard text.utf8.allSatisfy({ $0 != UInt8(ascii: "+") && $0 != UInt8(ascii: "-") }),
            let value = UInt64(text, radix: 16)
        else { return nil }
        return Zxid(rawValue: Int64(bitPattern: value))
    }
}

/// The compression of a snapshot file, as indicated by its file extension.
package enum SnapshotCompression: Equatable, Sendable {
    case none
    case gzip
    case snappy

    init?(suffix: Substring) {
        switch suffix {
        case "gz": self = .gzip
        case "snappy": self = .snappy
        default: return nil
        }
    }
}

/// The parsed file name of a snapshot.
package struct SnapshotName: Equatable, Sendable {
    package let name: String
    /// The last transaction that the snapshot contains.
    package let zxid: Zxid
    package let compression: SnapshotCompression
}

extension SnapshotName {
    /// Creates the name of an uncompressed snapshot.
    package init(_ zxid: Zxid) { self.init(name: FileName.snapshot(zxid), zxid: zxid, compression: .none) }
}
