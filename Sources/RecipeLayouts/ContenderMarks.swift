/// What stands before the sequence number in the name of a contender: Curator's words, and kazoo's.
///
/// They are static strings because a waiting client compares them with every name in its queue.
package enum ContenderMarks {
    package static let lock: StaticString = "lock-"
    package static let read: StaticString = "__READ__"
    package static let write: StaticString = "__WRIT__"
    package static let latch: StaticString = "latch-"
    package static let lease: StaticString = "lease-"
    package static let kazooLock: StaticString = "__lock__"
    package static let kazooRead: StaticString = "__rlock__"

    /// The only node of a lock without a queue. It has no number.
    package static let firstComeName = "lock"
}
