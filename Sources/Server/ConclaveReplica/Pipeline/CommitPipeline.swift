import ConclaveCore
import ConclaveTree
import ConclaveWire

/// The tree, and the transactions on their way into it, each with whoever waits for it.
///
/// ```
/// propose ─▶ prepared ─ nextProposal ─▶ with the log and the quorum ─ commit ─▶ tree
///                           enqueue ─▶
/// ```
struct CommitPipeline: Sendable {
    /// Who waits.
    enum Waiter: Sendable {
        /// Or a client whose write this server has forwarded.
        case nobody
        case write(PendingWrite)
        /// A connect request whose session is being created.
        case handshake(ConnectionID)
        /// Has no transaction: it is answered when everything before it has been applied.
        case sync(Request, NodePath)
    }

    private(set) var tree: DataTree
    /// Of the transaction that was applied last.
    private(set) var effects = TreeEffects()
    private(set) var preparer: Preparer
    /// No other server has begun to lead before this moment: syncs that came later wait.
    var leadsThrough = Instant.distantFuture
    /// When containers and TTL nodes are looked at next.
    private(set) var nextCleanUp = Instant.distantFuture
    /// Of the waiting writes of this server's own clients.
    private(set) var requestBytes = 0
    private var waiters = RingBuffer<(zxid: Zxid, waiter: Waiter)>()
    /// Encoded and not applied; the first `handedOut` of them are with the log.
    private var transactions = RingBuffer<Proposal>()
    private var handedOut = 0

    init(_ tree: DataTree, _ options: ServerOptions, wall: WallTime) {
        self.tree = tree
        preparer = Preparer(on: tree, options, wall: wall)
    }

    /// Transactions and syncs in flight.
    var count: Int { waiters.count }
    var hasProposals: Bool { handedOut < transactions.count || preparer.hasUnsealed }

    /// The timeout of a session that is in the tree, or on its way there.
    mutating func timeoutMilliseconds(of session: SessionID) -> Int32? {
        if let timeout = tree.sessions[session] { return timeout }
        preparer.seal(into: &transactions)
        for proposal in transactions where proposal.operation == .createSession && proposal.header.session == session {
            if case .createSession(let timeout) = proposal.transaction.change { return timeout }
        }
        return nil
    }

    /// The last transaction of a session that is not applied yet. That of a local session may be its upgrade.
    mutating func lastWriteInFlight(of session: SessionID) -> Zxid? {
        preparer.seal(into: &transactions)
        let index = (0..<transactions.count).last { transactions[$0].header.session == session }
        return index.map { transactions[$0].zxid }
    }

    mutating func setTime(_ wall: WallTime) { preparer.wall = wall }

    mutating func setEnsemble(_ view: EnsembleView) { preparer.setEnsemble(view) }

    // MARK: In

    /// Makes a transaction of a client's write.
    /// - Returns: the sizes, if it is refused because it would be too long.
    @inline(__always)
    mutating func propose(_ request: Request, _ body: ByteReader, _ identities: [Identity]) -> SizeRefusal? {
        let outcome = preparer.prepare(
            request.operation, body, session: request.session, cxid: request.xid, identities, tree)
        requestBytes &+= body.remaining
        let write = PendingWrite(
            request: request, bytes: body.remaining, oversize: outcome.oversize,
            createsWithStat: outcome.createsWithStat)
        prepared(for: .write(write))
        return outcome.oversize
    }

    /// The same for one that a learner has forwarded.
    mutating func propose(_ request: ForwardedRequest, _ identities: [Identity]) -> SizeRefusal? {
        defer { prepared(for: .nobody) }
        let body = request.body.reader
        return preparer.prepare(request.operation, body, session: request.session, cxid: request.cxid, identities, tree)
            .oversize
    }

    mutating func refuse(_ code: ZooKeeperError.Code, session: SessionID, cxid: Int32) {
        preparer.refuse(code, session: session, cxid: cxid)
        prepared(for: .nobody)
    }

    mutating func createSession(_ session: SessionID, timeoutMilliseconds: Int32, for waiter: Waiter = .nobody) {
        preparer.createSession(session, timeoutMilliseconds: timeoutMilliseconds)
        prepared(for: waiter)
    }

    mutating func closeSession(_ session: SessionID, cxid: Int32 = 0) {
        _ = propose(ForwardedRequest(session: session, cxid: cxid, operation: .closeSession, body: []), [])
    }

    /// Removes the containers and TTL nodes whose time is over.
    mutating func deleteExpiredNodes(_ options: ServerOptions, now: Instant) {
        guard now >= nextCleanUp else { return }
        nextCleanUp = now.advanced(byMilliseconds: options.containerCheckMilliseconds)
        let paths = tree.expiredNodes(
            now: preparer.wall, neverUsedMilliseconds: options.containerNeverUsedMilliseconds,
            limit: options.containerDeletesPerMinute)
        for path in paths where preparer.deleteContainer(path, tree) { prepared(for: .nobody) }
    }

    @inline(__always)
    private mutating func prepared(for waiter: consuming Waiter) {
        waiters.append((preparer.lastZxid, waiter))
        if preparer.isFull { preparer.seal(into: &transactions) }
    }

    /// Puts a sync after everything in flight.
    /// - Returns: `false` if it has nothing to wait for.
    mutating func delays(sync request: Request, _ path: NodePath) -> Bool {
        guard !waiters.isEmpty || request.received > leadsThrough else { return false }
        waiters.append((preparer.lastZxid, .sync(request, path)))
        return true
    }

    /// Takes a transaction that a leader has proposed.
    mutating func enqueue(_ proposal: Proposal) {
        precondition(!hasProposals, "transaction \(proposal.zxid) of a leader came to a server that makes its own")
        waiters.append((proposal.zxid, .nobody))
        transactions.append(proposal)
        handedOut += 1
    }

    // MARK: Out

    /// The next transaction to be logged, if there is one and its size is admitted.
    @inline(__always)
    mutating func nextProposal(if admits: (_ bytes: Int) -> Bool) -> Proposal? {
        if handedOut == transactions.count {
            guard preparer.hasUnsealed else { return nil }
            preparer.seal(into: &transactions)
        }
        let proposal = transactions[handedOut]
        guard admits(proposal.byteCount) else { return nil }
        handedOut += 1
        return proposal
    }

    /// Whether the turn of the first waiter has come.
    ///
    /// A sync also waits until this server is known to have led when it came. The commit of a later transaction shows that too, so
    /// a sync never holds a write back.
    func isDue(committed: Zxid) -> Bool {
        guard !waiters.isEmpty else { return false }
        guard waiters[0].zxid == committed, case .sync(let request, _) = waiters[0].waiter else {
            return waiters[0].zxid <= committed
        }
        return request.received <= leadsThrough
    }

    /// Takes out the first waiter, which ``isDue(committed:)``.
    @inline(__always)
    mutating func takeWaiter() -> Waiter {
        guard let first = waiters.popFirst() else { preconditionFailure("nothing is in flight") }
        if case .write(let write) = first.waiter { requestBytes &-= write.bytes }
        return first.waiter
    }

    /// Takes out the transaction of that waiter, which is no sync.
    @inline(__always)
    mutating func takeTransaction() -> Proposal {
        guard handedOut > 0, let proposal = transactions.popFirst() else {
            preconditionFailure("a transaction after \(tree.lastProcessed) is committed and was never logged")
        }
        handedOut -= 1
        return proposal
    }

    /// Applies it, and fills ``effects`` with what is asked for.
    mutating func apply(_ proposal: Proposal, recordsEvents: Bool, recordsStats: Bool) {
        effects.removeAll()
        (effects.isRecording, effects.recordsPartStats) = (recordsEvents, recordsStats)
        tree.apply(proposal, effects: &effects)
        preparer.applied(proposal)
    }

    // MARK: Between roles

    /// Drops what nobody has been given: it will never be committed.
    mutating func dropUnlogged() {
        preparer.seal(into: &transactions)
        if handedOut < transactions.count { drop(after: Zxid(rawValue: transactions[handedOut].zxid.rawValue - 1)) }
    }

    mutating func drop(after zxid: Zxid) {
        preparer.seal(into: &transactions)
        while let last = waiters.last, last.zxid > zxid {
            if case .write(let write)? = waiters.popLast()?.waiter { requestBytes -= write.bytes }
        }
        while let last = transactions.last, last.zxid > zxid { _ = transactions.popLast() }
        handedOut = min(handedOut, transactions.count)
    }

    /// Prepares from the tree as it is now.
    mutating func restart(_ options: ServerOptions, now: Instant) {
        nextCleanUp = now.advanced(byMilliseconds: options.containerCheckMilliseconds)
        dropUnlogged()
        preparer = Preparer(on: tree, options, wall: preparer.wall)
    }

    /// For what is no transaction: snapshots in and out, the begin of an epoch.
    mutating func withTree<Result>(_ body: (inout DataTree) -> Result) -> Result { body(&tree) }
}
