public import ConclaveClient
public import ConclaveCore

/// A term of leadership, current or past: what ``MasterElection`` gives.
///
/// It ends once: by ``resign()``, by loss, or when the last reference to it goes, which resigns in the background.
public final class LeadershipTerm: Sendable {
    package let hold: Hold
    /// The access control list of the nodes that a hand-over makes.
    let acl: [ACL]

    init(_ hold: Hold, acl: [ACL]) {
        self.hold = hold
        self.acl = acl
    }

    deinit { hold.abandon() }

    /// The number of the term: greater than that of every earlier term (S10).
    /// Record it in the storage before the first read, and send it with every write; see ``FenceGuard``.
    public var token: FencingToken { hold.token }

    /// The path of the candidate's node, as the client that was elected sees it.
    public var path: String { hold.path }

    /// The session that the node belongs to: always the client's own.
    public var session: SessionID { hold.session }

    /// Until this moment nobody else can lead. Each answer that confirms the session moves it forward.
    public var validUntil: ContinuousClock.Instant { hold.client.validUntil }

    /// Whether this is the leader, as far as this client can know.
    public var isLeading: Bool { hold.isHeld }

    /// Why the term was lost; `nil` while it lasts and after a resignation.
    public var loss: HoldLoss? { hold.loss }

    /// Waits for the end: returns the reason of a loss, or `nil` after a resignation. Throws if the waiting task is
    /// cancelled.
    public func lost() async throws(CancellationError) -> HoldLoss? { try await hold.waitForLoss() }

    /// Sends operations that take effect, all or none, only if this is still the leader when they do; see
    /// ``LockGrant/guarded(_:)``.
    @discardableResult
    public func guarded(_ operations: [WriteOperation]) async throws(ZooKeeperError) -> [OperationResult] {
        try await hold.guarded(operations)
    }

    /// Replaces what others see in ``MasterElection/leader()``; takes effect only while this is the leader.
    ///
    /// - Parameter identity: the text; other clients of the election read it as the candidate's identity.
    /// - Cost: three requests.
    public func announce(_ identity: String) async throws(ZooKeeperError) {
        try await Announcement(hold: hold, identity: Array(identity.utf8), acl: acl).publish()
    }

    /// What proves the term to other processes; see ``Sequencer``.
    public var sequencer: Sequencer { hold.sequencers[0] }

    /// Hands leadership over to one of the candidates, even if others wait before it. One transaction replaces the
    /// leader, so nobody else leads in between.
    ///
    /// The candidate must use this library. Stop whatever only the leader may do before you call this. If nobody takes
    /// over, this client is still the leader. The new term is greater than this one, and later ones are greater than
    /// it.
    ///
    /// If Curator's `LeaderLatch` or an earlier release waits directly behind the candidate, the candidate first moves
    /// to the end of the queue. It stays there if it does not take over.
    ///
    /// - Parameters:
    ///   - candidate: one of ``MasterElection/candidates(limit:)``.
    ///   - timeout: how long the candidate may take.
    /// - Returns: whether it has taken over; then this term has ended as if by ``resign()``. `false` if the candidate
    ///   has gone or has not answered in time.
    /// - Throws: `badArguments` for a candidate of another election or of another library's making; `holdLost` if the
    ///   term had ended; `cancelled`, after which it may still take over.
    /// - Cost: 8 requests here, 4 for the candidate; until those who wait now have gone, 2 more for each new term.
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
        try await hold.handOver { () async throws(ZooKeeperError) -> Bool in
            try await self.offer(to: candidate.path, for: timeout)
        }
        return hold.wasReleased
    }

    /// Gives leadership up: the next candidate follows within a round trip. Does nothing if the term has ended.
    ///
    /// - Cost: one request.
    public func resign() async { await hold.release() }
}
