import ConclaveCore

/// The last 8 bytes of a reply that rejects a request as too large. It contains the request's size and the limit.
///
/// ```
/// int length of the request | int limit
/// ```
///
/// The reply's error code is BadArguments. Only Conclave's servers add this body to the error, and other clients ignore
/// it. If the request is a multi, a list with one failed result comes first.
package struct SizeRefusal: Equatable, Sendable {
    /// The length of a multi's results that consist of one failure: two headers of 9 bytes, and an error code.
    private static let failureListBytes = 22

    package var bytes: Int
    package var limit: Int

    package init(bytes: Int, limit: Int) {
        self.bytes = bytes
        self.limit = limit
    }

    /// Decodes the body. Returns `nil` if the reply has none, because it reports a different error or comes from a
    /// server without this extension.
    package init?(_ header: ReplyHeader, _ body: ByteReader) {
        var body = body
        guard header.error == .badArguments, body.remaining == 8 || body.remaining == 8 + Self.failureListBytes,
            (try? body.skip(body.remaining - 8)) != nil, let bytes = try? body.readInt32(),
            let limit = try? body.readInt32(), limit > 0, bytes > limit
        else { return nil }
        self.init(bytes: Int(bytes), limit: Int(limit))
    }

    package func encode(into writer: inout ByteWriter) {
        writer.writeInt32(Int32(clamping: bytes))
        writer.writeInt32(Int32(clamping: limit))
    }
}
