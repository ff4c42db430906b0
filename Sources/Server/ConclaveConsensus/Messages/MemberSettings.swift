import ConclaveCore

/// The settings of a server that the other members of its ensemble should know.
///
/// ```
/// int tick | int init | int sync | int leaderTimeout | int minimumSession | int maximumSession | int requestBytes
/// ```
package struct MemberSettings: Equatable, Sendable {
    package var tickMilliseconds: Int64 = 0
    /// The `initLimit` setting, converted from ticks to milliseconds.
    package var initMilliseconds: Int64 = 0
    /// The `syncLimit` setting, converted from ticks to milliseconds.
    package var syncMilliseconds: Int64 = 0
    /// The timeout for a leader's heartbeats, or 0 if the server sends no heartbeats.
    package var leaderTimeoutMilliseconds: Int64 = 0
    package var minimumSessionMilliseconds: Int64 = 0
    package var maximumSessionMilliseconds: Int64 = 0
    /// The maximum size of a client request, from `jute.maxbuffer`.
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
