import ConclaveCore

/// What tells the holders of a semaphore from its waiters.
///
/// Curator's first waiter creates its lease node before there is room for it, and leaves the queue when there is. Conclave
/// creates a lease node only with the grant. kazoo keeps leases below the path itself, and the queue beside it.
package enum LeaseMarks {
    /// Appended to the path of kazoo's `Semaphore`: its queue.
    package static let kazooQueueSuffix = "-__lock__"

    /// Whether the node of a lease is known to have been created by its grant.
    package static func isGranted(_ name: ArraySlice<UInt8>) -> Bool { ContenderMarks.hasMarkedID(name) }

    /// Whether a lease node belongs to the head of the queue, which still waits.
    package static func isPending(
        _ name: ArraySlice<UInt8>, _ lease: (session: SessionID, created: Zxid),
        head: (session: SessionID, created: Zxid)
    ) -> Bool {
        lease.session == head.session && lease.created > head.created && !isGranted(name)
    }
}
