import ConclaveCore
import ConclaveTree

/// One line of the audit log, with the same fields in the same order as Apache ZooKeeper's.
package struct AuditEntry: Sendable {
    package enum Outcome: String, Sendable {
        case success, failure
        /// The operation was started, and the server does not know its outcome.
        case invoked
    }

    var session: SessionID?
    /// The caller's identities; `nil` if the server itself acted.
    var identities: [Identity]?
    let operation: String
    var path: NodePath?
    /// See ``CreateMode/flags``.
    var flags: Int32?
    var acl: [ACL]?
    var outcome: Outcome
    /// The port of a login and the reason for its refusal. Apache's audit log lacks these fields, so they are printed
    /// last.
    private var port: AccessPort?
    private var reason: String?

    package init(_ operation: String, _ outcome: Outcome) {
        self.operation = operation
        self.outcome = outcome
    }

    init(loginOf identities: [Identity], at port: AccessPort, session: SessionID?, refusedFor reason: String?) {
        self.init("login", reason == nil ? .success : .failure)
        (self.identities, self.port, self.session, self.reason) = (identities, port, session, reason)
    }

    private static let kinds = [
        "persistent", "ephemeral", "persistent_sequential", "ephemeral_sequential", "container", "persistent_with_ttl",
        "persistent_sequential_with_ttl",
    ]

    /// Formats the entry as tab-separated `key=value` pairs. Password hashes are masked, and control characters are
    /// escaped so that a client cannot forge a field or a line.
    package func line(serverUser: String) -> String {
        let address = identities?.first { $0.scheme == Scheme.ip.rawValue }?.id
        let kind = flags.flatMap { Self.kinds.indices.contains(Int($0)) ? Self.kinds[Int($0)] : nil }
        let fields: [(String, String?)] = [
            ("session", session?.description), ("user", identities.map(Self.names) ?? serverUser), ("ip", address),
            ("operation", operation), ("znode", path?.description), ("znode_type", kind),
            ("acl", acl.map { AccessControl.masked($0).text }), ("result", outcome.rawValue),
            ("port", port?.rawValue), ("reason", reason),
        ]
        return fields.compactMap { key, value in value.map { "\(key)=\($0.visible())" } }.joined(separator: "\t")
    }

    private static func names(_ identities: [Identity]) -> String {
        // A connection's first identity is its IP address, which the audit log prints last.
        (identities.dropFirst() + identities.prefix(1)).filter { $0.scheme != Scheme.superUser.rawValue }
            .map(AccessControl.publicName).joined(separator: ",")
    }
}
