import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// The tree, and the transactions that are not yet applied to it, each with the client request that waits for it.
///
/// ```
/// propose ─▶ prepared ─ nextProposal ─▶ with the log and the quorum ─ commit ─▶ tree
///                           enqueue ─▶
/// ```
struct CommitPipeline: Sendable {
    /// The request that waits for a position in the pipeline.
    enum Waiter: Sendable {
        /// No request waits in the pipeline. A local client may still wait in ``RequestForwarder`` if its write was
        /// forwarded.
        case noClient
        case write(PendingWrite)
        /// A connect request whose session is being created.
        case handshake(ConnectionID)
        /// A sync, which has no transaction. It is answered when all earlier transactions have been applied.
        case sync(Request, NodePath)
    }

    private(set) var tree: DataTree
    /// The watch events and stats that the last applied transaction produced.
    private(set) var effects = TreeEffects()
    private(set) var preparer: Preparer
    /// The end of the leader's lease. Syncs that arrived later wait until it is extended.
    var leadsThrough = Instant.distantFuture
    /// The total size of the pending writes from this server's own clients.
    private(set) var requestBytes = 0
    private var waiters = RingBuffer<(zxid: Zxid, waiter: Waiter)>()
    /// The encoded transactions that are not applied yet. The first `handedOut` of them have been passed to the log.
    private var transactions = RingBuffer<Proposal>()
    private var handedOut = 0
    /// It is `nil` until the server first serves.
    private var sweeper: NodeSweeper?

    init(_ tree: DataTree, _ options: ServerOptions, wall: WallTime) {
        self.tree = tree
        preparer = Preparer(on: tree, options, wall: wall)
    }

    /// The number of transactions and syncs in flight.
    var count: Int { waiters.count }
    var hasProposals: Bool { handedOut < transactions.count || preparer.hasUnsealed }

    /// Returns the timeout of a session that exists or whose creation is in flight.
    mutating func timeoutMilliseconds(of session: SessionID) -> Int32? {
        if let timeout = tree.sessions[session] { return timeout }
        preparer.seal(into: &transactions)
        for proposal in transactions where proposal.operation == .createSession && proposal.header.session == session {
            if case .createSession(let timeout) = proposal.transaction.change { return timeout }
        }
        return nil
    }

    /// Returns the zxid of a session's last unapplied transaction. For a local session, that may be its upgrade to a
    /// global one.
    mutating func lastWriteInFlight(of session: SessionID) -> Zxid? {
        preparer.seal(into: &transactions)
        let index = (0..<transactions.count).last { transactions[$0].header.session == session }
        return index.map { transactions[$0].zxid }
    }

    mutating func setTime(_ wall: WallTime) { preparer.wall = wall }

    mutating func setEnsemble(_ view: EnsembleView) { preparer.setEnsemble(view) }

    // MARK: Adding transactions

    /// Turns a local client's write into a transaction.
    /// - Returns: the size and the limit, if the write is refused because its transaction would be too large.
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

    /// Turns a write that a learner has forwarded into a transaction.
    mutating func propose(_ request: ForwardedRequest, _ identities: [Identity]) -> SizeRefusal? {
        defer { prepared(for: .noClient) }
        let body = request.body.reader
        return preparer.prepare(request.operation, body, session: request.session, cxid: request.cxid, identities, tree)
            .oversize
    }

    /// Turns the server's own change of the members into a transaction, and returns whether that was possible.
    mutating func propose(_ members: EnsembleConfiguration) -> Bool {
        guard preparer.reconfigure(to: members, tree) else { return false }
        prepared(for: .noClient)
        return true
    }

    mutating func refuse(_ code: ZooKeeperError.Code, session: SessionID, cxid: Int32) {
        preparer.refuse(code, session: session, cxid: cxid)
        prepared(for: .noClient)
    }

    mutating func createSession(_ session: SessionID, timeoutMilliseconds: Int32, for waiter: Waiter = .noClient) {
        preparer.createSession(session, timeoutMilliseconds: timeoutMilliseconds)
        prepared(for: waiter)
    }

    mutating func closeSession(_ session: SessionID, cxid: Int32 = 0) {
        _ = propose(ForwardedRequest(session: session, cxid: cxid, operation: .closeSession, body: []), [])
    }

    /// When to call ``deleteExpiredNodes(now:)``. The time may be in the past.
    var nextSweep: Instant { sweeper?.nextDeadline(applied: tree.lastProcessed) ?? .distantFuture }

    /// Proposes the deletion of some expired container and TTL nodes, if a slice of the sweep is due.
    mutating func deleteExpiredNodes(now: Instant) {
        guard now >= nextSweep, var sweeper else { return }
        sweeper.sweep(tree, &preparer, now: now) { preparer in
            waiters.append((preparer.lastZxid, .noClient))
            if preparer.isFull { preparer.seal(into: &transactions) }
        }
        self.sweeper = sweeper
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
        waiters.append((proposal.zxid, .noClient))
        transactions.append(proposal)
        handedOut += 1
    }

    // MARK: Logging and applying transactions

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

    /// Whether the first waiter can be completed now.
    ///
    /// A sync also needs proof that this server led when the sync arrived. The commit of a later transaction is such a
    /// proof, so a sync never delays a write.
    func isDue(committed: Zxid) -> Bool {
        guard !waiters.isEmpty else { return false }
        guard waiters[0].zxid == committed, case .sync(let request, _) = waiters[0].waiter else {
            return waiters[0].zxid <= committed
        }
        return request.received <= leadsThrough
    }

    /// Removes the first waiter. Call it only if ``isDue(committed:)`` is true.
    @inline(__always)
    mutating func takeWaiter() -> Waiter {
        guard let first = waiters.popFirst() else { preconditionFailure("nothing is in flight") }
        if case .write(let write) = first.waiter { requestBytes &-= write.bytes }
        return first.waiter
    }

    /// Removes the transaction of the waiter that was just taken, which must not be a sync.
    @inline(__always)
    mutating func takeTransaction() -> Proposal {
        guard handedOut > 0, let proposal = transactions.popFirst() else {
            preconditionFailure("a transaction after \(tree.lastProcessed) is committed and was never logged")
        }
        handedOut -= 1
        return proposal
    }

    /// Applies a transaction to the tree, and records its watch events and stats in ``effects`` if requested.
    mutating func apply(_ proposal: Proposal, recordsEvents: Bool, recordsStats: Bool) {
        effects.removeAll()
        (effects.isRecording, effects.recordsPartStats) = (recordsEvents, recordsStats)
        tree.apply(proposal, effects: &effects)
        preparer.applied(proposal)
    }

    // MARK: Between roles

    /// Drops the transactions that were never handed to the log, and so can never be committed.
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

    /// Resets the preparer, so that new transactions build on the current tree.
    mutating func restart(_ options: ServerOptions, now: Instant) {
        sweeper = NodeSweeper(options, now: now)
        dropUnlogged()
        preparer = Preparer(on: tree, options, wall: preparer.wall)
    }

    /// Gives access to the tree for work other than transactions, such as loading or writing a snapshot, or starting an
    /// epoch.
    mutating func withTree<Result>(_ body: (inout DataTree) -> Result) -> Result { body(&tree) }
}
