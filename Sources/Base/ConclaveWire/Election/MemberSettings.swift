import ConclaveCore

/// The settings of a server that the other members of its ensemble should know.
///
/// ```
/// int tick | int init | int sync | int leaderTimeout | int minimumSession | int maximumSession | int requestBytes
/// ```
package struct MemberSettings: Equatable, Sendable {
    package var tickMilliseconds: Int64 = 0
    /// `initLimit` ticks.
    package var initMilliseconds: Int64 = 0
    /// `syncLimit` ticks.
    package var syncMilliseconds: Int64 = 0
    /// 0 if it sends no heartbeats.
    package var leaderTimeoutMilliseconds: Int64 = 0
    package var minimumSessionMilliseconds: Int64 = 0
    package var maximumSessionMilliseconds: Int64 = 0
    /// `jute.maxbuffer`.
    package var requestBytes: Int64 = 0

    package init() {}

    init(from reader: inout ByteReader) throws(DecodingError) {
        func number() throws(DecodingError) -> Int64 { Int64(max(0, try reader.readInt32())) }
        (tickMilliseconds, initMilliseconds, syncMilliseconds) = try (number(), number(), number())
        leaderTimeoutMilliseconds = try number()
        (minimumSessionMilliseconds, maximumSessionMilliseconds, requestBytes) = try (number(), number(), number())
    }

    func encode(into writer: inout ByteWriter) {
        let numbers = [
            tickMilliseconds, initMilliseconds, syncMilliseconds, leaderTimeoutMilliseconds, minimumSessionMilliseconds,
            maximumSessionMilliseconds, requestBytes,
        ]
        for number in numbers { writer.writeInt32(Int32(clamping: number)) }
    }
}
