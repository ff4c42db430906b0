import ConclaveCore

extension Stat {
    /// Whether the node is ephemeral. The owner `Int64.min` marks a container, and is not a real session.
    package var isOfSession: Bool { ephemeralOwner != .none && ephemeralOwner.rawValue != .min }
}
