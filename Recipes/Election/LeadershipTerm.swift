public import ConclaveClient
public import ConclaveCore

/// A current or past term of leadership in a ``MasterElection``.
///
/// A term ends exactly once: by ``resign()``, by loss, or when this object is deallocated, which resigns in the
/// background.
public final class LeadershipTerm: Sendable {
    package let hold: Hold
    /// The access control list of the nodes that a hand-over makes.
    let acl: [ACL]

    init(_ hold: Hold, acl: [ACL]) {
        self.hold = hold
        self.acl = acl
    }

    deinit { hold.abandon() }

    /// The term's fencing token, which is greater than the token of every earlier term. Record it in the storage before
    /// the first read, and send it with every write; see ``FenceGuard``.
    public var token: FencingToken { hold.token }

    /// The path of the candidate's node, relative to the client's chroot.
    public var path: String { hold.path }

    /// The session that owns the node, which is always a session of this client.
    public var session: SessionID { hold.session }

    /// The time until which no other client can lead. Each reply that confirms the session extends it.
    ///
    /// It lies in the past once the term has ended, and while a candidate may accept a hand-over.
    public var validUntil: ContinuousClock.Instant { hold.validUntil }

    /// Whether this client is still the leader, as far as it can know. It is `false` whenever ``validUntil`` lies in
    /// the past, which includes a hand-over.
    public var isLeading: Bool { hold.isValid }

    /// Why the term was lost; `nil` while it lasts and after a resignation.
    public var loss: HoldLoss? { hold.loss }

    /// Waits until the term ends, and returns why it was lost, or `nil` after a resignation. Throws if the waiting task
    /// is cancelled.
    public func lost() async throws(CancellationError) -> HoldLoss? { try await hold.waitForLoss() }

    /// Performs a transaction that takes effect only if this client is still the leader; see ``LockGrant/guarded(_:)``.
    @discardableResult
    public func guarded(_ operations: [WriteOperation]) async throws(ZooKeeperError) -> [OperationResult] {
        try await hold.guarded(operations)
    }

    /// Changes the identity that other clients see in ``MasterElection/leader()``. The change takes effect only while
    /// this client is the leader.
    ///
    /// - Parameter identity: the leader's new identity, such as a host name and port.
    /// - Cost: three requests.
    public func announce(_ identity: String) async throws(ZooKeeperError) {
        try await Announcement(hold: hold, identity: Array(identity.utf8), acl: acl).publish()
    }

    /// A proof of this term that other processes can verify; see ``Sequencer``.
    public var sequencer: Sequencer { hold.sequencers[0] }

    /// Hands leadership over to one of the candidates, even if others are ahead of it. One transaction replaces the
    /// leader, so no other client leads in between.
    ///
    /// ```swift
    /// let term = try await billing.campaign()
    /// let candidates = try await billing.candidates()
    /// if let successor = candidates.first(where: { $0.identity == "host-9:8080" }) {
    ///     await stopBilling()
    ///     // Returns false if this process is still the leader.
    ///     let isTaken = try await term.handOver(to: successor, within: .seconds(5))
    /// }
    /// ```
    ///
    /// The candidate must use this library. Stop all work that only the leader may do before you call this. If the
    /// candidate does not take over, this client remains the leader. Fencing tokens keep increasing across a hand-over.
    ///
    /// If the client directly behind the candidate could be Curator's `LeaderLatch`, the candidate first moves to the
    /// end of the queue. It stays there if it does not take over. Any candidate that is not Conclave's and has a
    /// name like Curator's counts as a latch.
    ///
    /// - Parameters:
    ///   - candidate: one of ``MasterElection/candidates(limit:)``.
    ///   - timeout: how long the candidate may take.
    /// - Returns: `true` if the candidate has taken over, which ends this term like ``resign()``. `false` if the
    ///   candidate is gone or has not answered in time.
    /// - Throws: `badArguments` for a candidate of another election or library; `holdLost` if the term had ended;
    ///   `cancelled`, after which the candidate may still take over. ``isLeading`` then stays `false` until the client
    ///   has withdrawn the offer in the background. If the candidate was faster, the term is lost.
    /// - Cost: 8 requests for the leader and 5 for the candidate. Each candidate that is waiting now needs 4 more when
    ///   its own term begins.
    public func handOver(
        to candidate: Contender, within timeout: Duration = .seconds(5)
    ) async throws(ZooKeeperError) -> Bool {
        guard hold.isLive else { throw hold.lostError() }
        let names = [hold.path, candidate.path].map { String(decoding: NodePath($0).name, as: UTF8.self) }
        guard HandOver.offerName(from: names[0], to: names[1]) != nil, hold.path != candidate.path,
            NodePath(candidate.path).parent == NodePath(hold.parent)
        else {
            throw ZooKeeperError(
                .badArguments, path: candidate.path, message: "this candidate cannot be handed over to")
        }
        let offer = OpenOffer()
        do throws(ZooKeeperError) {
            try await hold.handOver(
                { () async throws(ZooKeeperError) -> Bool in
                    try await self.offer(to: candidate.path, for: timeout, offer)
                }, afterError: offer.withdraw(with:))
        } catch {
            guard error.code == .sessionExpired else { throw error }
            // A request can learn of the expiry before the hold does.
            throw ZooKeeperError(
                .holdLost, path: hold.path, message: "the hold has ended: the session has expired", underlying: error)
        }
        return hold.wasReleased
    }

    /// Gives up leadership, so that the next candidate takes over within a round trip. Does nothing if the term has
    /// ended.
    ///
    /// - Cost: one request.
    public func resign() async { await hold.release() }
}
