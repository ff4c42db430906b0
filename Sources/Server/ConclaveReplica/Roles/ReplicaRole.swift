import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// A server's role in its ensemble. Each role's state is stored in its case, and is dropped when the role ends.
///
/// ```
///        ┌──────────────── a role ends ◀───────────────────┐
///        ▼                                                 │
///     settling ─▶ looking ─ decided, and storage idle ─▶ leading / learning
/// ```
enum ReplicaRole: Sendable {
    /// The server has no ensemble. A write commits when the local disk has synced it.
    case standalone
    /// The server waits until storage has finished truncating or replacing the history, because only then is its last
    /// zxid known.
    case settling
    /// - Parameter readOnlyAt: when clients may read without a quorum, unless a leader is found before.
    case looking(readOnlyAt: Instant?)
    case leading(Box<Leading>)
    case learning(Box<Learning>)
    case stopped

    /// Stores a role on the heap. Swift cannot mutate an enum's payload in place, and moving a pointer out and back is
    /// cheap.
    struct Box<Value: Sendable>: Sendable {
        private var storage: [Value]

        init(_ value: consuming Value) { storage = [value] }

        var value: Value {
            @inline(__always) _read { yield storage[0] }
            @inline(__always) _modify { yield &storage[0] }
        }
    }

    // The optimiser of Swift 6.3.1 crashes when it inlines this into a switch.
    @inline(never)
    var phase: ReplicaMachine.Phase {
        switch self {
        case .standalone: .alone
        case .settling: .settling
        case .looking: .looking
        case .leading: .leading
        case .learning: .learning
        case .stopped: .stopped
        }
    }

    var leading: Box<Leading>? { if case .leading(let box) = self { box } else { nil } }
    var learning: Box<Learning>? { if case .learning(let box) = self { box } else { nil } }

    /// Runs `body` on the leader's state. Returns `nil` if the server is not leading.
    @discardableResult
    @inline(__always)
    mutating func asLeader<Result>(_ body: (inout Leading) -> Result?) -> Result? {
        guard var box = leading else { return nil }
        self = .settling
        defer { self = .leading(box) }
        return body(&box.value)
    }

    @discardableResult
    @inline(__always)
    mutating func asLearner<Result>(_ body: (inout Learning) -> Result?) -> Result? {
        guard var box = learning else { return nil }
        self = .settling
        defer { self = .learning(box) }
        return body(&box.value)
    }

    /// Runs `body` on this server's learners, if it is a leader or a follower that serves observers.
    mutating func withLearners(_ body: (inout LearnerHub) -> Void) {
        asLeader { body(&$0.hub) }
        asLearner { $0.relay?.update(body) }
    }
}

/// The result of one step of a role.
enum RoleStep {
    case idle, moved
    /// The role has ended, with the reason for the log.
    case ended(String)
}
