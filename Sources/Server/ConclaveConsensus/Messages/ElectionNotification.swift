import ConclaveCore
import ConclaveStorage
import ConclaveWire

/// A leader election message, which carries the sender's vote and current state.
///
/// ```
/// int length | int state | long leader | long zxid | long round | long peerEpoch | int version | buffer config
///              0           4             12          20           28               36            40
/// | greeting
/// ```
package struct ElectionNotification: Equatable, Sendable {
    /// Whether the sender is looking for a leader, following, leading or observing.
    package var state: PeerState
    /// The server that the sender votes for, or already knows to be the leader.
    package var leader: ServerID
    /// The last zxid of the proposed leader.
    package var zxid: Zxid
    /// The sender's current election round, or the round in which its leader was elected.
    package var round: Int64
    /// The epoch of the proposed leader's history.
    package var peerEpoch: Int64
    /// The message format version. Version 2 includes the configuration, and old Apache servers send 0 or 1.
    package var version: Int32 = ElectionNotification.currentVersion
    /// The text of the sender's configuration; empty if the message carried none.
    package var configuration: [UInt8]
    /// Conclave's extension that describes the sender's history. It is `nil` from servers that do not support cluster
    /// ids.
    package var greeting: HistorySummary?

    package static let currentVersion: Int32 = 2
    /// The maximum size of a message, excluding its length prefix.
    package static let maximumBytes = RepairMessage.maximumBytes

    package init(
        state: PeerState, leader: ServerID, zxid: Zxid, round: Int64, peerEpoch: Int64, configuration: [UInt8]
    ) {
        self.state = state
        self.leader = leader
        self.zxid = zxid
        self.round = round
        self.peerEpoch = peerEpoch
        self.configuration = configuration
    }

    /// Writes the message with its length prefix.
    package func encodeFrame(into writer: inout ByteWriter) {
        let start = writer.openLength()
        writer.writeInt32(state.rawValue)
        writer.writeInt64(leader.rawValue)
        writer.writeInt64(zxid.rawValue)
        writer.writeInt64(round)
        writer.writeInt64(peerEpoch)
        writer.writeInt32(version)
        writer.writeBuffer(configuration)
        greeting?.encode(into: &writer)
        writer.closeLength(at: start)
    }

    /// Decodes a message whose length prefix has been removed. Older, shorter formats are accepted too.
    ///
    /// In a 28-byte message, the epoch is taken from the zxid. A 40-byte message counts as version 0, regardless of its
    /// version field. Versions above 1 include a configuration. Any other truncated message is rejected.
    package init(from reader: inout ByteReader) throws(DecodingError) {
        let total = reader.remaining
        let number = try reader.readInt32()
        guard let state = PeerState(rawValue: number) else { throw .invalid("state \(number) of a vote") }
        self.state = state
        leader = ServerID(rawValue: try reader.readInt64())
        zxid = Zxid(rawValue: try reader.readInt64())
        round = try reader.readInt64()
        peerEpoch = total == 28 ? zxid.rawValue >> 32 : try reader.readInt64()
        version = total == 28 || total == 40 ? 0 : try reader.readInt32()
        configuration = []
        guard version > 1 else { return }
        // Like Apache ZooKeeper, reject every negative length here, including the -1 that usually means null.
        let length = try reader.readInt32()
        guard length >= 0, Int(length) <= reader.remaining else { throw .badLength(length) }
        configuration = Array(reader.bytes[reader.offset..<reader.offset + Int(length)])
        try reader.skip(Int(length))
        // Apache ZooKeeper ignores trailing bytes, so bytes that are not a valid extension are no error.
        var rest = reader
        guard let greeting = try? HistorySummary(from: &rest) else { return }
        (self.greeting, reader) = (greeting, rest)
    }
}

extension HistoryOrigin {
    /// Whether the sender of a vote has no cluster id, and has or supports data that this origin excludes.
    package func excludes(_ vote: ElectionNotification) -> Bool {
        if let greeting = vote.greeting, greeting.id != nil || greeting.lastWrite != nil { return excludes(greeting) }
        guard vote.state != .looking, vote.peerEpoch > 0 else {
            return excludes(vote.zxid, currentEpoch: vote.peerEpoch)
        }
        // A server that has a leader repeats the zxid of its election, so its vote does not show the writes since.
        return vote.peerEpoch < epoch
    }
}
