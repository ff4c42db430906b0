import ConclaveCore

/// What the server holds back from a connection that it keeps through an election, until the next leader has confirmed
/// the session.
struct KeptConnection: Sendable {
    /// The unanswered pings. They are put to the next leader, because a reply promises a restarted timeout.
    var pings: [Request] = []
    /// The encoded watch events. A server applies its whole log before it takes a role, so an event may belong to a
    /// transaction that the next leader has it truncate.
    var events = ByteWriter()
}
