import ConclaveCore

extension Stat {
    /// Whether the node is ephemeral. The owner `Int64.min` marks a container, and is not a real session.
    package var isOfSession: Bool { ephemeralOwner != .none && ephemeralOwner.rawValue != .min }

    /// How many children were ever created below the node. `cversion` counts creations and deletions.
    var childCreations: Int32 { (cversion &+ numChildren) >> 1 }

    var childDeletions: Int32 { (cversion &- numChildren) >> 1 }
}
