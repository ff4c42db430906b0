import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// What a server is in its ensemble. What belongs to a role is in its case, and ends with it.
///
/// ```
///        ┌──────────────── a role ends ◀───────────────────┐
///        ▼                                                 │
///     settling ─▶ looking ─ decided, and storage idle ─▶ leading / learning
/// ```
enum ReplicaRole: Sendable {
    /// Belongs to no ensemble. What the own disk has is committed.
    case standalone
    /// Waits until storage has changed the history as it was asked to: only then it is known how it ends.
    case settling
    /// - Parameter readOnlyAt: when clients may read without a quorum, unless a leader is found before.
    case looking(readOnlyAt: Instant?)
    case leading(Box<Leading>)
    case learning(Box<Learning>)
    case stopped

    /// A value on the heap. Swift changes no payload of an enum in place, and a pointer is cheap to take out and put back.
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

    /// `nil` in any other role.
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

    /// For what a leader and a follower that serves observers both do.
    mutating func withLearners(_ body: (inout LearnerHub) -> Void) {
        asLeader { body(&$0.hub) }
        asLearner { $0.relay?.update(body) }
    }
}

/// What a step of a role has come to.
enum RoleStep {
    case idle, moved
    /// The text is for the log.
    case ended(String)
}
