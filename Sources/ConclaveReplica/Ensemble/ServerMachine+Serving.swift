import ConclaveConsensus
import ConclaveCore
import ConclaveTree
import ConclaveWire

/// Beginning and ending to serve, as elections come and go.
extension ServerMachine {
    /// Begins to serve clients.
    ///
    /// - Parameters:
    ///   - epochStart: the zxid that the epoch begins with, which a leader's first transaction follows.
    ///   - leaderConfirmsSessions: at a learner, what its leader says of itself: see ``LeaderInfo``.
    package mutating func startServing(
        as role: ServingRole, epochStart: Zxid? = nil, leaderConfirmsSessions: Bool = false, at moment: Moment
    ) {
        advance(to: moment)
        self.role = role
        leadsThrough = role == .leader ? .start : .distantFuture
        if expectsLeaderUntil != nil { expectsLeaderUntil = now }
        learner = LearnerState()
        learner.leaderConfirmsSessions = leaderConfirmsSessions
        places = [:]
        expiry = SessionExpiry(tickMilliseconds: options.tickMilliseconds)
        if let epochStart { tree.beginEpoch(at: epochStart) }
        servedFrom = tree.lastProcessed
        preparer = Preparer(options: options, lastZxid: tree.lastProcessed, digest: tree.digest)
        if makesLocalSessions {
            local.restart(now: now)
        } else {
            local = LocalSessions(tickMilliseconds: options.tickMilliseconds)
        }
        guard role.isPreparing else { return }
        nextContainerCheck = now.advanced(byMilliseconds: options.containerCheckMilliseconds)
        // Every session gets its full time: nobody knows when it was last heard of.
        for (session, timeout) in tree.sessions.sorted(by: { $0.key < $1.key }) {
            expiry.add(session, timeoutMilliseconds: Int64(timeout), now: now)
        }
        for session in tree.ownersWithoutSession() { proposeCloseSession(session) }
    }

    /// What a leader judges changes of the ensemble by.
    package mutating func setEnsemble(_ view: EnsembleView) {
        var view = view
        // A change that has been made may still wait to be proposed.
        if let made = preparer.ensemble?.lastSeen, made.version > view.lastSeen.version { view.lastSeen = made }
        if preparer.ensemble != view { preparer.ensemble = view }
    }

    /// Shows clients which configuration is in force, if it is another than the one they see.
    package mutating func showConfiguration(_ configuration: EnsembleConfiguration) {
        tree.installConfiguration(
            Array(configuration.text.utf8), version: Zxid(rawValue: configuration.version),
            timeMilliseconds: wall.milliseconds)
    }

    /// Turns all clients away. What has been logged is applied when it is committed.
    ///
    /// - Parameter milliseconds: how long clients that connect from now on wait for the next leader.
    package mutating func stopServing(at moment: Moment, expectingLeaderWithin milliseconds: Int64 = 0) {
        advance(to: moment)
        if role.hasQuorum, milliseconds > 0 { expectsLeaderUntil = now.advanced(byMilliseconds: milliseconds) }
        leadsThrough = .distantFuture
        role = .none
        servedThrough = tree.lastProcessed
        for slot in slots.indices where slots[slot].phase != .closing {
            if case .fresh = slots[slot].phase { continue }
            close(slot, .notServing)
        }
        learner = LearnerState()
        audit.abandon()
        local.forgetUpgrades()
        places = [:]
        proposals = []
        expiry = SessionExpiry(tickMilliseconds: options.tickMilliseconds)
    }

    /// Takes a transaction that a leader has proposed; it is applied when ``committed(through:at:)`` comes to it.
    package mutating func enqueue(_ proposal: Proposal) {
        inFlight.append(InFlight(zxid: proposal.zxid, work: .replicate(proposal)))
    }

    /// Applies what a quorum has, in order.
    package mutating func committed(through zxid: Zxid, at moment: Moment) {
        advance(to: moment)
        commit(through: zxid)
        resumePaused()
    }

    /// Drops what was taken behind a transaction, which will never be applied.
    package mutating func dropInFlight(after zxid: Zxid) {
        while let last = inFlight.last, last.zxid > zxid { _ = inFlight.popLast() }
    }

    /// Goes on with another tree: the history was cut, or replaced by a leader's.
    package mutating func replace(_ tree: DataTree) {
        inFlight = RingBuffer()
        childLists = ChildListCache(limitBytes: options.childListCacheBytes)
        self.tree = tree
        preparer = Preparer(options: options, lastZxid: tree.lastProcessed, digest: tree.digest)
    }

    /// Changes the tree where it stands, as a snapshot comes in.
    package mutating func loadTree(_ body: (inout DataTree) -> Void) { body(&tree) }
}
