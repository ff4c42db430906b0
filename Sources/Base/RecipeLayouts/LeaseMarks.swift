import ConclaveCore

/// The rules that distinguish a semaphore's holders from its waiters.
///
/// In Curator, the first waiter creates its lease node before a lease is available, and leaves the queue once one is.
/// Conclave creates a lease node only when the lease is granted. kazoo keeps the leases directly below the semaphore's
/// path, and the queue in a sibling node.
package enum LeaseMarks {
    /// The suffix that turns the path of kazoo's `Semaphore` into the path of its queue of waiters.
    package static let kazooQueueSuffix = "-__lock__"

    /// Returns whether the name proves that the lease was granted, which is true of every lease node that Conclave
    /// marks.
    package static func isGranted(_ name: ArraySlice<UInt8>) -> Bool { ContenderMarks.hasMarkedID(name) }

    /// Returns whether a lease node was created in advance by the first waiter in the queue, and is not granted yet.
    package static func isPending(
        _ name: ArraySlice<UInt8>, _ lease: (session: SessionID, created: Zxid),
        head: (session: SessionID, created: Zxid)
    ) -> Bool {
        lease.session == head.session && lease.created > head.created && !isGranted(name)
    }
}
