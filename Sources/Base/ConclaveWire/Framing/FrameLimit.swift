import ConclaveCore

/// How large frames of clients may be.
package enum FrameLimit {
    /// The largest frame that is accepted unless configured otherwise: 2^20 - 1 bytes, the length field not counted.
    package static let defaultMaximumBytes = Limits.request.value
}

/// Why received bytes are no frame. The connection they came on is beyond repair.
@usableFromInline
package enum FramingError: Error, Equatable, Sendable {
    case negativeLength(Int32)
    /// Longer than the decoder's limit.
    case tooLong(Int32)
}
