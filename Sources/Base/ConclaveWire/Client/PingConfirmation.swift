import ConclaveCore

/// A protocol extension that tells a client whether its server answers pings and writes only after the leader has
/// learned of them. This matters because only the leader expires sessions.
///
/// The client sends `exists` for a reserved path that never exists, so every server replies with NoNode. A server that
/// gives this guarantee appends a string to the reply:
///
/// ```
/// reply header with NoNode | ustring "confirmed"
/// ```
///
/// Apache's servers never append the string, and neither does a Conclave server that follows an Apache leader.
package enum PingConfirmation {
    /// The reserved path. It is sent as is, without the client's chroot prefix.
    package static let path: NodePath = "/zookeeper/confirms-pings"

    package static var question: ClientRequest { .exists(path: path, watch: false) }

    private static let answer = "confirmed"

    /// Returns whether `path` is the reserved path of the confirmation request.
    package static func asks(_ path: ArraySlice<UInt8>) -> Bool { path.elementsEqual(self.path.utf8) }

    /// Writes the confirmation string that follows the reply header.
    package static func encode(into writer: inout ByteWriter) { writer.writeString(answer) }

    /// Returns whether a reply to the confirmation request contains the confirmation.
    package static func isGiven(_ header: ReplyHeader, _ body: ByteReader) -> Bool {
        var body = body
        guard header.error == .noNode, let text = try? body.readString() else { return false }
        return text == answer && body.remaining == 0
    }
}
