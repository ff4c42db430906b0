import ConclaveCore

extension Stat {
    /// Whether the node goes with a session. Containers are marked by an owner that is none.
    package var isOfSession: Bool { ephemeralOwner != .none && ephemeralOwner.rawValue != .min }
}
