import ConclaveCore

/// The epoch to which a history skipped when it began: on empty servers, with a restore, or with a recovery.
///
/// Such an epoch keeps fencing tokens rising, and says nothing about how new the data is. But a server without a cluster
/// id, such as Apache's, takes the highest epoch for the newest data. For that server the origin does the job of the
/// cluster id: data that ends before the origin belongs to another history.
///
/// ```
/// int epoch
/// ```
package struct HistoryOrigin: Equatable, Sendable {
    /// The least number of epochs that a history skips. Elections alone lead to a lower first epoch.
    package static let leastSkip: Int64 = 1_000

    package let epoch: Int64

    /// Returns `nil` for the first epoch of a history that has not skipped any.
    package init?(epoch: Int64) {
        guard epoch >= Self.leastSkip else { return nil }
        self.epoch = epoch
    }

    /// Whether a server with this last zxid and current epoch has data, and has never been part of this history.
    package func excludes(_ last: Zxid, currentEpoch: Int64) -> Bool {
        last > .zero && max(Int64(last.epoch), currentEpoch) < epoch
    }

    /// Whether a server that describes its history has no cluster id, and has data that this origin excludes.
    package func excludes(_ other: HistorySummary) -> Bool {
        other.id == nil && excludes(other.lastWrite?.zxid ?? .zero, currentEpoch: other.end?.epoch ?? 0)
    }

    /// Reads the optional last field of a record or a vote.
    package static func read(_ reader: inout ByteReader) throws(DecodingError) -> HistoryOrigin? {
        reader.remaining == 0 ? nil : HistoryOrigin(epoch: Int64(try reader.readInt32()))
    }

    package func encode(into writer: inout ByteWriter) { writer.writeInt32(Int32(clamping: epoch)) }
}
