import ConclaveCore
import ConclaveWire

/// The file `conclave.history`, which identifies the transaction history in a data directory and the servers that have
/// shared it. The file is replaced atomically.
///
/// ```
///  0  8 bytes  "CNCLHIST"
///  8  int      version, 1
/// 12  long     id, 0 for none
/// 20  int      the epoch in which the id was proposed, 0 if the id is final
/// 24  byte     deployment
/// 25  int      the newest epoch without other voters, 0 for an ensemble
/// 29  int      the number of known servers, -1 if unknown; then a long id for each
///     trail    see ``EpochHistory``
///     long     the id of the successor, 0 for none     ┐ optional; earlier releases
///     ids      see ``HistorySummary/ancestors``       ┘ ignore both
///     int      Adler-32 of the bytes before
/// ```
package struct HistoryRecord: Equatable, Sendable {
    /// The kind of deployment that acknowledged the newest transactions.
    package enum Deployment: UInt8, Sendable {
        case ensemble
        /// This server acknowledged them alone, as the only voter of an ensemble or after a restore.
        case onlyVoter
        /// This server acknowledged them in standalone mode.
        case alone
    }

    private static let magic: Int64 = 0x434E_434C_4849_5354

    package var claim: HistoryClaim
    package var deployment: Deployment
    /// The newest epoch in which this server ran without other voters.
    package var epoch: Int64
    /// The servers that are known to have shared this history; see ``HistorySummary/met``.
    package var met: [ServerID]?
    package var trail = EpochHistory()
    /// The ids of the earlier histories that this history replaces; see ``HistorySummary/ancestors``.
    package var ancestors: [ClusterID] = []
    /// The history that has replaced this one. While it is set, the server does not serve until the operator decides.
    package var successor: ClusterID?

    package init(_ claim: HistoryClaim, _ deployment: Deployment, epoch: Int64 = 0, met: [ServerID]? = []) {
        self.claim = claim
        self.deployment = deployment
        self.epoch = epoch
        self.met = met
    }

    /// Returns the part of the record that is still valid when the `currentEpoch` file holds `current`. The record can
    /// be stale if a release that does not maintain it has run on the files, or if other files were copied over them.
    package func asFound(inEpoch current: Int64) -> HistoryRecord? {
        guard deployment != .ensemble, current > epoch else { return self }
        var found = self
        (found.deployment, found.epoch, found.trail) = (.ensemble, 0, EpochHistory())
        return deployment == .alone ? nil : found
    }

    /// Returns `nil` if the file is missing or corrupt. The server then learns the cluster id again from a leader.
    static func read<D: Disk>(in folder: String, _ volume: inout Volume<D>) throws(StorageError) -> HistoryRecord? {
        guard var reader = try volume.readSealed(PathText.join(folder, FileName.history), magic: magic) else {
            return nil
        }
        do {
            let claim = try HistoryClaim(from: &reader)
            guard let deployment = Deployment(rawValue: try reader.readByte()) else { return nil }
            let epoch = Int64(try reader.readInt32())
            var record = HistoryRecord(claim, deployment, epoch: epoch, met: try HistorySummary.readServers(&reader))
            record.trail = try EpochHistory(from: &reader)
            guard reader.remaining > 0 else { return record }
            record.successor = ClusterID(rawValue: try reader.readInt64())
            record.ancestors = try HistorySummary.readAncestors(&reader)
            return record
        } catch {
            return nil
        }
    }

    package func publish<D: Disk>(as name: String = FileName.history, in folder: String, _ volume: inout Volume<D>)
        throws(StorageError)
    {
        try volume.publish(bytes, as: name, in: folder)
    }

    var bytes: [UInt8] {
        sealed(magic: Self.magic) { writer in
            claim.encode(into: &writer)
            writer.writeByte(deployment.rawValue)
            writer.writeInt32(Int32(clamping: epoch))
            HistorySummary.write(met, into: &writer)
            trail.encode(into: &writer)
            guard successor != nil || !ancestors.isEmpty else { return }
            writer.writeInt64(successor?.rawValue ?? 0)
            HistorySummary.write(ancestors: ancestors, into: &writer)
        }
    }
}

/// The file `conclave.committed`, which holds the highest zxid that the member knows to be committed. It is overwritten
/// about once a second without a sync, so after a power failure it may lag or be empty. It is only a lower bound.
///
/// ```
/// "CNCLCOMM" | int version, 1 | long zxid | int Adler-32 of the bytes before
/// ```
enum CommittedMark {
    private static let magic: Int64 = 0x434E_434C_434F_4D4D

    static func read<D: Disk>(in folder: String, _ volume: inout Volume<D>) throws(StorageError) -> Zxid {
        guard var reader = try volume.readSealed(PathText.join(folder, FileName.committed), magic: magic),
            let zxid = try? reader.readInt64()
        else { return .zero }
        return Zxid(rawValue: zxid)
    }

    /// - Returns: whether the file is new, so that its folder needs a sync.
    @discardableResult
    static func write<D: Disk>(_ zxid: Zxid, in folder: String, _ volume: inout Volume<D>) throws(StorageError) -> Bool
    {
        let path = PathText.join(folder, FileName.committed)
        let bytes = sealed(magic: magic) { $0.writeInt64(zxid.rawValue) }
        let isNew = try !volume.exists(path)
        let file = try isNew ? volume.create(path) : volume.openForWriting(path)
        defer { volume.close(file) }
        try volume.write(file, bytes.span, at: 0)
        return isNew
    }
}

private func sealed(magic: Int64, _ body: (inout ByteWriter) -> Void) -> [UInt8] {
    var writer = ByteWriter()
    writer.writeInt64(magic)
    writer.writeInt32(1)
    body(&writer)
    writer.writeInt32(Int32(bitPattern: Adler32.checksum(writer.bytes.span)))
    return writer.bytes
}

extension Volume {
    /// Returns a reader for the bytes between the version and the checksum, or `nil` if the file is missing or corrupt.
    fileprivate mutating func readSealed(_ path: String, magic: Int64) throws(StorageError) -> ByteReader? {
        let found: [UInt8]?
        do { found = try readSmallFile(path) } catch {
            guard error.code == .corrupt else { throw error }
            return nil
        }
        guard let bytes = found, bytes.count >= 16 else { return nil }
        let body = 12..<bytes.count - 4
        return sealed(magic: magic) { $0.writeRaw(Array(bytes[body])) } == bytes ? ByteReader(bytes, in: body) : nil
    }
}
