import ConclaveCore

/// A ping between election ports, or its immediate reply. It shows that a server is running, measures the round-trip
/// time, and carries the sender's settings.
///
/// Only Conclave's servers understand this message. Other servers read it as a vote with an unknown state and ignore
/// it.
///
/// ```
/// int length | int 102, in an answer 103 | 36 zeros | long stamp | boolean hasStarved | settings
/// | int syncMilliseconds | int processorWaitPercent | what later releases add
/// ```
package struct PeerHeartbeat: Equatable, Sendable {
    /// How long a server has recently waited for its disk and for a processor.
    package struct Delays: Equatable, Sendable {
        /// The slowest recent write, including one that is still waiting for its sync.
        package var syncMilliseconds: Int64
        /// The share of the time in which the event loop was ready to run but had no processor.
        package var processorWaitPercent: Int64

        package init(syncMilliseconds: Int64, processorWaitPercent: Int64) {
            (self.syncMilliseconds, self.processorWaitPercent) = (syncMilliseconds, processorWaitPercent)
        }
    }

    package var isAnswer: Bool
    /// The send time on the pinging server's clock. The reply echoes this value.
    package var stamp: Instant
    /// Whether the sender recently stepped down as leader because it got too little CPU time.
    package var hasStarved: Bool
    package var settings: MemberSettings
    /// The sender's recent disk and CPU delays. This is `nil` in pings, and in replies from releases that do not report
    /// delays.
    package var delays: Delays?

    private static let (questionKind, answerKind, paddingBytes) = (Int32(102), Int32(103), 36)

    package init(isAnswer: Bool, stamp: Instant, hasStarved: Bool, settings: MemberSettings) {
        self.isAnswer = isAnswer
        self.stamp = stamp
        self.hasStarved = hasStarved
        self.settings = settings
    }

    package var frame: [UInt8] {
        var writer = ByteWriter(capacity: 96)
        let start = writer.openLength()
        writer.writeInt32(isAnswer ? Self.answerKind : Self.questionKind)
        writer.writeRaw([UInt8](repeating: 0, count: Self.paddingBytes))
        writer.writeInt64(stamp.nanoseconds)
        writer.writeBool(hasStarved)
        settings.encode(into: &writer)
        if let delays {
            writer.writeInt32(Int32(clamping: delays.syncMilliseconds))
            writer.writeInt32(Int32(clamping: delays.processorWaitPercent))
        }
        writer.closeLength(at: start)
        return writer.bytes
    }

    /// Decodes a message whose length prefix has been removed.
    package init(_ bytes: [UInt8], in range: Range<Int>) throws(DecodingError) {
        var reader = ByteReader(bytes, in: range)
        let kind = try reader.readInt32()
        guard kind == Self.questionKind || kind == Self.answerKind else { throw .invalid("a message of kind \(kind)") }
        isAnswer = kind == Self.answerKind
        try reader.skip(Self.paddingBytes)
        stamp = Instant(nanoseconds: try reader.readInt64())
        hasStarved = try reader.readBool()
        settings = try MemberSettings(from: &reader)
        guard reader.remaining >= 8 else { return }
        delays = Delays(
            syncMilliseconds: Int64(try reader.readInt32()), processorWaitPercent: Int64(try reader.readInt32()))
    }
}
