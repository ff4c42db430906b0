import ConclaveCore

/// The size limit for frames sent by clients.
package enum FrameLimit {
    /// The largest frame that is accepted unless configured otherwise: 2^20 - 1 bytes, the length field not counted.
    package static let defaultMaximumBytes = Limits.request.value
    /// The largest SASL token that a client or a server accepts.
    package static let loginTokenBytes = 65_536
}

/// An invalid length prefix. The connection must be closed, unless the decoder is told to skip an oversized frame.
@usableFromInline
package enum FramingError: Error, Equatable, Sendable {
    case negativeLength(Int32)
    /// The frame is longer than the decoder's limit.
    case tooLong(Int32)
}
