import ConclaveCore

/// The point at which `conclave data recover` has begun a history from one member's copy of an earlier history.
///
/// ```
/// long parent, 0 for none | long last zxid | long its time, 0 if unknown | boolean awaitsQuorum
/// ```
package struct HistoryFork: Equatable, Sendable {
    /// The cluster id of the earlier history, or `nil` if that history had none.
    package let parent: ClusterID?
    /// The last transaction of the earlier history that the new history contains.
    package let last: HistorySummary.LastWrite
    /// Whether the recovered member is still the only one that has the new history. Until it has a quorum, no other
    /// member can have acknowledged anything in this history, so a member without data may vote for it.
    package var awaitsQuorum: Bool

    package init(parent: ClusterID?, last: HistorySummary.LastWrite, awaitsQuorum: Bool) {
        self.parent = parent
        self.last = last
        self.awaitsQuorum = awaitsQuorum
    }

    /// Reads a boolean that says whether a fork follows, and then the fork.
    package static func read(_ reader: inout ByteReader) throws(DecodingError) -> HistoryFork? {
        guard try reader.readBool() else { return nil }
        let parent = ClusterID(rawValue: try reader.readInt64())
        let last = try HistorySummary.LastWrite(from: &reader)
        return HistoryFork(parent: parent, last: last, awaitsQuorum: try reader.readBool())
    }

    package static func write(_ fork: HistoryFork?, into writer: inout ByteWriter) {
        writer.writeBool(fork != nil)
        guard let fork else { return }
        writer.writeInt64(fork.parent?.rawValue ?? 0)
        fork.last.encode(into: &writer)
        writer.writeBool(fork.awaitsQuorum)
    }
}

extension HistorySummary {
    /// The history that this copy stands for, and its last write. A recovered copy that still awaits its quorum has no
    /// writes of its own, so it stands for the copy from which it was made.
    package var copy: (id: ClusterID?, last: LastWrite?) {
        guard let fork, fork.awaitsQuorum else { return (id, lastWrite) }
        return (fork.parent, fork.last)
    }

    /// Whether this copy has writes that the history which begins at `fork` lacks.
    package func hasWrites(after fork: HistoryFork) -> Bool {
        copy.id == fork.parent && copy.last?.isLater(than: fork.last) == true
    }
}
