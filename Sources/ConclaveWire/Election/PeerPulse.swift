import ConclaveCore

/// A question between election ports that is answered at once: it shows that a server runs, how far away it is, and its settings.
///
/// Only Conclave's servers know it. Others take it for a vote in an unknown state, and ignore it.
///
/// ```
/// int length | int 102, in an answer 103 | 36 zeros | long stamp | boolean hasStarved | settings | what later releases add
/// ```
package struct PeerPulse: Equatable, Sendable {
    package var isAnswer: Bool
    /// By the clock of the server that asks; the answer repeats it.
    package var stamp: Instant
    /// The sender has lately stepped down for lack of processor time.
    package var hasStarved: Bool
    package var settings: MemberSettings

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
        writer.closeLength(at: start)
        return writer.bytes
    }

    /// Reads a message without its length.
    package init(_ bytes: [UInt8], in range: Range<Int>) throws(DecodingError) {
        var reader = ByteReader(bytes, in: range)
        let kind = try reader.readInt32()
        guard kind == Self.questionKind || kind == Self.answerKind else { throw .invalid("a message of kind \(kind)") }
        isAnswer = kind == Self.answerKind
        try reader.skip(Self.paddingBytes)
        stamp = Instant(nanoseconds: try reader.readInt64())
        hasStarved = try reader.readBool()
        settings = try MemberSettings(from: &reader)
    }
}
