import ConclaveCore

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
///     int      the highest epoch of another history    ┐
///     boolean  whether a server has begun the history  │ optional, as above
///     long     the id of the backup's history, or 0    │
///     fork     see ``HistoryFork``                     ┘
///     origin   see ``HistoryOrigin``; optional, as above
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
    /// The highest epoch that was heard from another history. Tokens must rise above it if this one is recovered.
    package var rivalEpoch: Int64 = 0
    /// Whether a server is known to have begun this history. Its epoch may then lie as far above an unrelated backup as
    /// the epoch of a restore from that backup would.
    package var isBegunByServer = false
    /// The history of the backup from which this one was restored. A restore does not replace that history, because a
    /// single restored member must not stop a healthy ensemble.
    package var restoredFrom: ClusterID?
    /// Where this history began, if `conclave data recover` has begun it.
    package var fork: HistoryFork?
    /// Where this history began, if it skipped epochs then. Only a member of an ensemble stores it.
    package var origin: HistoryOrigin?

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

    /// Fills in the origin of a history that has not had a leader yet, or that an earlier release has recorded. An
    /// origin above `reached`, the highest epoch in the data, describes other files and is dropped.
    package mutating func deriveOrigin(reached: Int64) {
        origin = origin ?? trail.origin
        // Any other history with a trail may come from Apache's servers, whose lagging members must still join.
        if trail.start == nil || isBegunByServer || restoredFrom != nil || fork != nil {
            origin = origin ?? HistoryOrigin(epoch: trail.start.map { Int64($0.epoch) } ?? epoch)
        }
        if let known = origin, known.epoch > reached { origin = nil }
    }

    /// The ancestors of a history that replaces this one.
    package var ancestorsOfSuccessor: [ClusterID] {
        (ancestors + [restoredFrom, claim.id].compactMap(\.self)).suffix(HistorySummary.ancestorLimit)
    }

    /// Returns `nil` if the file is missing or corrupt. The server then learns the cluster id again from a leader.
    static func read<D: Disk>(in folder: String, _ volume: inout Volume<D>) throws(StorageError) -> HistoryRecord? {
        try volume.readSealed(PathText.join(folder, FileName.history), magic: magic, decode)
    }

    private static func decode(_ reader: inout ByteReader) throws(DecodingError) -> HistoryRecord? {
        let claim = try HistoryClaim(from: &reader)
        guard let deployment = Deployment(rawValue: try reader.readByte()) else { return nil }
        let epoch = Int64(try reader.readInt32())
        var record = HistoryRecord(claim, deployment, epoch: epoch, met: try HistorySummary.readServers(&reader))
        record.trail = try EpochHistory(from: &reader)
        guard reader.remaining > 0 else { return record }
        record.successor = ClusterID(rawValue: try reader.readInt64())
        record.ancestors = try HistorySummary.readAncestors(&reader)
        guard reader.remaining > 0 else { return record }
        (record.rivalEpoch, record.isBegunByServer) = (Int64(try reader.readInt32()), try reader.readBool())
        record.restoredFrom = ClusterID(rawValue: try reader.readInt64())
        record.fork = try HistoryFork.read(&reader)
        record.origin = try HistoryOrigin.read(&reader)
        return record
    }

    package func publish<D: Disk>(as name: String = FileName.history, in folder: String, _ volume: inout Volume<D>)
        throws(StorageError)
    {
        try volume.publish(bytes, as: name, in: folder)
    }

    var bytes: [UInt8] {
        SealedFile.bytes(magic: Self.magic) { writer in
            claim.encode(into: &writer)
            writer.writeByte(deployment.rawValue)
            writer.writeInt32(Int32(clamping: epoch))
            HistorySummary.write(met, into: &writer)
            trail.encode(into: &writer)
            let hasThirdPart =
                rivalEpoch > 0 || isBegunByServer || restoredFrom != nil || fork != nil || origin != nil
            guard successor != nil || !ancestors.isEmpty || hasThirdPart else { return }
            writer.writeInt64(successor?.rawValue ?? 0)
            HistorySummary.write(ancestors: ancestors, into: &writer)
            guard hasThirdPart else { return }
            writer.writeInt32(Int32(clamping: rivalEpoch))
            writer.writeBool(isBegunByServer)
            writer.writeInt64(restoredFrom?.rawValue ?? 0)
            HistoryFork.write(fork, into: &writer)
            origin?.encode(into: &writer)
        }
    }
}
