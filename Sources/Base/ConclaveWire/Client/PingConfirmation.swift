import ConclaveCore

/// How a client finds out whether an answered ping or write means that the leader, who alone ends sessions, has heard of the
/// session since.
///
/// The question is `exists` of a node that nobody has. Every server answers NoNode. One that keeps clients waiting until its leader
/// has heard of them adds a text behind the code:
///
/// ```
/// reply header with NoNode | ustring "confirmed"
/// ```
///
/// Apache's servers never do; neither do Conclave's while they follow a leader of Apache's.
package enum PingConfirmation {
    /// Below the servers' own node, outside of every chroot.
    package static let path: NodePath = "/zookeeper/confirms-pings"

    package static var question: ClientRequest { .exists(path: path, watch: false) }

    private static let answer = "confirmed"

    /// Whether a path is the one that is asked about.
    package static func asks(_ path: ArraySlice<UInt8>) -> Bool { path.elementsEqual(self.path.utf8) }

    /// Writes what stands behind the code.
    package static func encode(into writer: inout ByteWriter) { writer.writeString(answer) }

    /// Whether a reply to the question says so.
    package static func isGiven(_ header: ReplyHeader, _ body: ByteReader) -> Bool {
        var body = body
        guard header.error == .noNode, let text = try? body.readString() else { return false }
        return text == answer && body.remaining == 0
    }
}
