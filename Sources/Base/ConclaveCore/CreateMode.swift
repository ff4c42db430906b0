/// The kind of node to create.
public enum CreateMode: Hashable, Sendable {
    /// The node exists until a client deletes it.
    case persistent
    /// The node is deleted when the session that created it ends.
    case ephemeral
    /// A persistent node to whose name the server appends a ten-digit sequence number. The number increases with each
    /// child created under the parent.
    case persistentSequential
    /// An ephemeral node to whose name the server appends a sequence number.
    case ephemeralSequential
    /// The server deletes the node some time after its last child has been deleted.
    case container
    /// The server deletes the node when it has no children and its data has not changed for the given duration.
    ///
    /// The duration must be between 1 and 2^40 - 1 milliseconds. Servers reject this mode unless extended types are
    /// enabled.
    case timeToLive(Duration)
    /// A node with a time to live, to whose name the server appends a sequence number.
    case timeToLiveSequential(Duration)

    /// Whether the node is deleted when its session ends.
    package var isEphemeral: Bool {
        switch self {
        case .ephemeral, .ephemeralSequential: true
        case .persistent, .persistentSequential, .container, .timeToLive, .timeToLiveSequential: false
        }
    }

    /// Whether the server appends a number to the name.
    package var isSequential: Bool {
        switch self {
        case .persistentSequential, .ephemeralSequential, .timeToLiveSequential: true
        case .persistent, .ephemeral, .container, .timeToLive: false
        }
    }

    /// The value of the flags field on the wire.
    package var flags: Int32 {
        switch self {
        case .persistent: 0
        case .ephemeral: 1
        case .persistentSequential: 2
        case .ephemeralSequential: 3
        case .container: 4
        case .timeToLive: 5
        case .timeToLiveSequential: 6
        }
    }

    /// The time to live in milliseconds, or `nil` for modes without one.
    package var timeToLiveMilliseconds: Int64? {
        switch self {
        case .timeToLive(let duration), .timeToLiveSequential(let duration): duration.wholeMilliseconds
        case .persistent, .ephemeral, .persistentSequential, .ephemeralSequential, .container: nil
        }
    }
}

extension Duration {
    /// The duration in whole milliseconds, truncated and clamped to the range of `Int64`.
    package var wholeMilliseconds: Int64 {
        let (seconds, attoseconds) = components
        let (product, overflow) = seconds.multipliedReportingOverflow(by: 1000)
        guard !overflow else { return seconds < 0 ? .min : .max }
        let (sum, carried) = product.addingReportingOverflow(attoseconds / 1_000_000_000_000_000)
        return carried ? (seconds < 0 ? .min : .max) : sum
    }
}
