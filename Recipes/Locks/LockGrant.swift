public import ConclaveClient
public import ConclaveCore

/// A current or past hold of a ``DistributedLock``, ``ReadWriteLock``, ``MultiLock`` or ``DistributedSemaphore``.
///
/// A grant ends exactly once: by ``release()``, by loss, or when this object is deallocated, which releases it in the
/// background. It is never held again afterwards. The section "When a hold ends" of `docs/reference/Safety.md` explains
/// the causes of a loss, and when the client learns of them.
public final class LockGrant: Sendable {
    /// How a lock is held.
    public enum Mode: Hashable, Sendable {
        /// No other contender holds the lock.
        case exclusive
        /// Other contenders may hold the lock too, but none holds it exclusively.
        case shared
    }

    private let first: Hold
    /// The current hold. A downgrade inside a scope replaces the hold, while the grant stays the same object.
    package var hold: Hold { first.latest }
    /// Whether the grant belongs to an inner scope of a reentrant lock, so that an outer scope releases the hold.
    private let isNested: Bool

    init(_ hold: Hold, isNested: Bool) {
        first = hold
        self.isNested = isNested
    }

    convenience init(_ hold: Hold) { self.init(hold, isNested: false) }

    deinit { if !isNested { hold.abandon() } }

    /// The fencing token.
    /// Record it in the storage before the first read, and send it with every write; see ``FenceGuard``.
    public var token: FencingToken { hold.token }

    /// Whether it is held exclusively or shared.
    public var mode: Mode { hold.isShared ? .shared : .exclusive }

    /// The path of the contender's node, relative to the client's chroot; the first of ``paths``.
    public var path: String { hold.path }

    /// The paths of all nodes that stand for the hold: several for a ``MultiLock`` and for several leases of a
    /// ``DistributedSemaphore``.
    public var paths: [String] { hold.nodes.map(\.path) }

    /// The session that owns the node, which is always a session of this client.
    public var session: SessionID { hold.session }

    /// The time until which no other client can take over the lock. Each reply that confirms the session extends it.
    ///
    /// It lies in the past once the lock is lost or released, and during a downgrade, when readers may already have
    /// entered. It relies on the assumptions about clocks and pauses in S5 of `docs/reference/Safety.md`.
    public var validUntil: ContinuousClock.Instant { hold.validUntil }

    /// Whether the lock is held, as far as this client can know: it is neither released nor lost, and the hold window
    /// is open.
    ///
    /// The result can be out of date immediately. Protect critical effects with ``token`` or ``guarded(_:)``.
    public var isHeld: Bool { hold.isHeld }

    /// Why the lock was lost. It is `nil` while the lock is held, and after a release that found the node in place.
    public var loss: HoldLoss? { hold.loss }

    /// Waits until the hold ends, and returns why the lock was lost, or `nil` after a release. Throws if the waiting
    /// task is cancelled.
    ///
    /// Any number of tasks may wait, even after the hold has ended. If the loss frees the lock for another task of this
    /// client, the loss is reported before that task gets its grant (S9 in `docs/reference/Safety.md`).
    public func lost() async throws(CancellationError) -> HoldLoss? { try await hold.waitForLoss() }

    /// Waits until another client asks the holder to release (``Contenders/requestRevocation(of:)``, or Curator's
    /// `Revoker`), and returns `true`. Returns `false` if the hold ends first, and throws if the waiting task is
    /// cancelled.
    ///
    /// The hold goes on until it is released. A request that came before this call counts too.
    ///
    /// - Cost: one request, and one after each change of the node.
    public func revocationRequested() async throws(CancellationError) -> Bool {
        try await hold.waitForRevocation()
    }

    /// A proof of this hold that other processes can verify. For a hold with several nodes it covers the first; see
    /// ``Sequencer``.
    public var sequencer: Sequencer { sequencers[0] }

    /// One sequencer for each node in ``paths``.
    public var sequencers: [Sequencer] { hold.sequencers }

    /// Performs a transaction that takes effect only if the lock is still held (S3 in `docs/reference/Safety.md`).
    ///
    /// This is safe under any pause, partition or clock error, because the servers check the holder's node in the same
    /// transaction.
    ///
    /// - Returns: the result of each operation.
    /// - Throws: `ZooKeeperError` with code `holdLost` if the hold has ended, in which case nothing has happened;
    ///   otherwise the transaction's error. After `connectionLoss` the outcome is unknown.
    /// - Cost: one request.
    @discardableResult
    public func guarded(_ operations: [WriteOperation]) async throws(ZooKeeperError) -> [OperationResult] {
        try await hold.guarded(operations)
    }

    /// Releases the lock. Does nothing if it was released or lost before.
    ///
    /// Returns when the node is gone. If the connection is lost first or the task is cancelled, the removal goes on in
    /// the background until it is done or the session is over; the grant counts as released at once in every case.
    ///
    /// In a nested scope of a reentrant lock the call does nothing, because the outermost scope releases the lock.
    ///
    /// - Cost: one request.
    public func release() async {
        if !isNested { await hold.release() }
    }
}

/// Why a hold ended although its owner had not released it.
public enum HoldLoss: Hashable, Sendable, CustomStringConvertible {
    /// No server confirmed the session in time, so another client may now acquire the lock. The session may still be
    /// alive.
    case windowLapsed
    /// The session has expired, was closed or was refused.
    case sessionOver
    /// The holder's node was deleted, for example by another client, while the session was alive.
    case nodeRemoved

    /// A readable explanation of the loss.
    public var description: String {
        switch self {
        case .windowLapsed: "no server confirmed the session within the hold window"
        case .sessionOver: "the session is over"
        case .nodeRemoved: "the holder's node was removed"
        }
    }
}
