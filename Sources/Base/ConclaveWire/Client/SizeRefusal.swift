import ConclaveCore

/// What stands behind the header of a reply that refuses a request for its length: how long it was, and how long it might
/// have been. 8 bytes.
///
/// ```
/// int length of the request | int limit
/// ```
///
/// The code is BadArguments. Only Conclave's servers write a body behind a code; other clients do not read it.
package struct SizeRefusal: Equatable, Sendable {
    package var bytes: Int
    package var limit: Int

    package init(bytes: Int, limit: Int) {
        self.bytes = bytes
        self.limit = limit
    }

    /// - Returns: `nil` if a reply with that code has no such body: another server's, or for another reason.
    package init?(_ header: ReplyHeader, _ body: ByteReader) {
        var body = body
        guard header.error == .badArguments, body.remaining == 8, let bytes = try? body.readInt32(),
            let limit = try? body.readInt32(), limit > 0, bytes > limit
        else { return nil }
        self.init(bytes: Int(bytes), limit: Int(limit))
    }

    package func encode(into writer: inout ByteWriter) {
        writer.writeInt32(Int32(clamping: bytes))
        writer.writeInt32(Int32(clamping: limit))
    }
}
