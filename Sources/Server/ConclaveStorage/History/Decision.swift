import ConclaveCore
import ConclaveWire

/// What an operator has decided about a data directory.
///
/// The command `conclave data` only records a decision, as a file in `dataDir`. The server carries it out at its next
/// start and then removes the file. So the data are changed by the user who owns them, under the directory's lock, and
/// a crash in the middle is followed by another attempt.
package enum Decision: String, CaseIterable, Sendable {
    /// The ensemble has lost its majority, and goes on from this member's copy.
    case recover
    /// A member becomes the only server, and its new history replaces the ensemble's.
    case continueAlone = "continue-alone"
    /// The server sets its files aside and starts empty.
    case giveUp = "give-up"
    /// A server that has no intact data starts like a new one, so that it can begin an empty history.
    case acceptLoss = "accept-loss"

    package var fileName: String { "conclave." + rawValue }

    /// Whether one start cannot carry out both decisions.
    package func excludes(_ other: Decision) -> Bool { self != other && self != .acceptLoss && other != .acceptLoss }

    func path(in directory: DataDirectory) -> String { PathText.join(directory.root, fileName) }

    func isPending<D: Disk>(in directory: DataDirectory, _ volume: inout Volume<D>) throws(StorageError) -> Bool {
        try volume.exists(path(in: directory))
    }

    func remove<D: Disk>(from directory: DataDirectory, _ volume: inout Volume<D>) throws(StorageError) {
        guard try isPending(in: directory, &volume) else { return }
        try volume.remove(path(in: directory))
        try volume.synchronizeDirectory(directory.root)
    }
}

/// The contents of a decision's file: the history for which the decision was made, and the options of `recover`. An
/// empty file, as release a745ac62 writes it, applies to any history.
///
/// ```
/// "CNCLDCSN" | int version, 1 | long cluster id, 0 for none | long current epoch | long above | long margin
/// | long deadline, 0 for none | int count | string id path … | boolean lacksLogs, optional
/// | int Adler-32 of the bytes before
/// ```
package struct DecisionTerms: Equatable, Sendable {
    private static let magic: Int64 = 0x434E_434C_4443_534E
    /// The limit on the file's size, which lies above the length of any command line.
    private static let byteLimit = 16 << 20

    var clusterID: ClusterID?
    var currentEpoch: Int64 = 0
    /// A fencing token that is known to have been issued.
    package var above = Zxid.zero
    /// How far sequence numbers are advanced.
    package var margin: Int64 = 0
    /// When a decision about a running server lapses, so that an unplanned restart does not carry it out much later.
    package var deadline: WallTime?
    /// The subtrees whose counters issue unique ids.
    package var idPaths: [NodePath] = []
    /// Whether the operator was told that the logs are missing. If not, their volume may only be unmounted at the
    /// start.
    package var lacksLogs = false

    package init() {}

    /// Keeps the protection of an earlier decision that this one replaces.
    package mutating func include(_ earlier: DecisionTerms) {
        (above, margin) = (max(above, earlier.above), max(margin, earlier.margin))
        idPaths += earlier.idPaths.filter { !idPaths.contains($0) }
    }

    /// Returns `nil` if the file is missing, empty or corrupt.
    static func read<D: Disk>(_ path: String, _ volume: inout Volume<D>) throws(StorageError) -> DecisionTerms? {
        try volume.readSealed(path, magic: magic, limit: byteLimit) { reader throws(DecodingError) in
            var terms = DecisionTerms()
            (terms.clusterID, terms.currentEpoch) = (
                ClusterID(rawValue: try reader.readInt64()), try reader.readInt64()
            )
            (terms.above, terms.margin) = (Zxid(rawValue: try reader.readInt64()), try reader.readInt64())
            if case let time = try reader.readInt64(), time != 0 { terms.deadline = WallTime(milliseconds: time) }
            for _ in 0..<max(0, try reader.readInt32()) {
                terms.idPaths.append(NodePath(utf8: try reader.readBuffer() ?? []))
            }
            if reader.remaining > 0 { terms.lacksLogs = try reader.readBool() }
            return (0...Int64(Int32.max)).contains(terms.margin) ? terms : nil
        }
    }

    var bytes: [UInt8] {
        SealedFile.bytes(magic: Self.magic) { writer in
            for number in [clusterID?.rawValue ?? 0, currentEpoch, above.rawValue, margin] { writer.writeInt64(number) }
            writer.writeInt64(deadline?.milliseconds ?? 0)
            writer.writeInt32(Int32(idPaths.count))
            for path in idPaths { writer.writeBuffer(path.utf8) }
            if lacksLogs { writer.writeBool(true) }
        }
    }
}
