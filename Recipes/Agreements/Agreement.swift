public import ConclaveClient
public import ConclaveCore
import ConclaveSystem

/// Several services carry out a change together, or none of them does.
///
/// ```swift
/// let orders = Agreement<Order>(client, at: "/agreements/orders")
/// try await orders.participate(as: "stock", Stock())                  // in each service
/// let decision = try await orders.propose(order, id: "order-17", to: ["stock", "payment"])
/// ```
///
/// The participants say whether they can commit, then prepare and vote. The decision is one write in the ensemble, made by
/// whoever votes last, refuses, or finds the time over. Nobody depends on the coordinator once it has proposed.
///
/// - **Guarantee**: never does one participant commit a change that another aborts. A change is committed only if all have
///   prepared. A vote after the decision is refused. Who has prepared learns the decision, however long it was away.
/// - **Time**: whoever can reach the ensemble has a decision at most the change's timeout after it has begun to wait.
/// - **Layout**: `<path>/changes`, `/inboxes` and `/participants`; see <doc:NodeLayouts>.
/// - **Session loss**: steps that run are cancelled; votes and decisions stay. With an `EnsembleClient` every call goes on.
/// - **Cost**: see `docs/TwoPhaseCommit.md`.
public struct Agreement<Change: QueueItem>: Sendable {
    private let sessions: any SessionSource
    private let nodes: AgreementNodes

    /// Changes below a path.
    ///
    /// - Parameters:
    ///   - client: whose sessions take part.
    ///   - path: the node of these changes; for nothing else.
    ///   - history: so many of the newest changes are remembered at least. Give all clients the same number.
    ///   - acl: the access control list of the nodes that are created. It must name coordinators and participants.
    public init(_ client: any SessionSource, at path: String, history: Int = 10_000, acl: [ACL] = .clientDefault) {
        sessions = client
        nodes = AgreementNodes(path: path, history: max(1, history), acl: acl)
    }

    // MARK: - Coordinators

    /// Proposes a change and waits for the decision. The participants carry it out after that.
    ///
    /// The same proposal again returns the same decision, as long as the change is remembered. So repeat the call after an
    /// error whose outcome is unknown. To try an aborted change again, take a new id.
    ///
    /// - Parameters:
    ///   - change: every participant gets a copy; all copies together must fit into one request.
    ///   - id: the name of this change: not empty, without `/`.
    ///   - participants: their names, 1 to 100.
    ///   - timeout: after so long without all votes the change is aborted. A change that was proposed before keeps its own.
    /// - Throws: `operationTimeout` if no server has answered ten seconds after the timeout, `cancelled` and
    ///   `sessionExpired`: the change may go on. `nodeExists` if the id is that of another change; `badArguments`.
    public func propose(
        _ change: Change, id: String, to participants: [String], timeout: Duration = .seconds(10)
    ) async throws -> AgreementDecision {
        try await Proposing(nodes, id: id, data: try change.queueBytes(), to: participants, timeout: timeout).run(
            sessions)
    }

    /// Aborts a change unless it is decided.
    ///
    /// - Returns: the decision, which may be to commit.
    /// - Throws: `noNode` if no such change is remembered.
    public func abort(_ id: String, reason: String = "it was withdrawn") async throws -> AgreementDecision {
        try await withBallot(id) { ballot, _ throws(ZooKeeperError) in try await ballot.abort(because: reason) }
    }

    /// Waits until a change is decided and every participant has carried the decision out.
    ///
    /// - Throws: `deadlineExceeded`, `cancelled`; `noNode` if no such change is remembered.
    @discardableResult
    public func waitUntilCarriedOut(_ id: String, timeout: Duration? = nil) async throws -> AgreementDecision {
        try await withBallot(id, by: Deadline(after: timeout, on: sessions.runtime)) {
            ballot, attempt throws(ZooKeeperError) in
            try await ballot.untilCarriedOut(attempt)
        }
    }

    // MARK: - Looking on

    /// Where a change stands; `nil` if none of this id is remembered.
    public func status(of id: String) async throws -> AgreementStatus? {
        do {
            return try await withBallot(id) { ballot, _ throws(ZooKeeperError) in try await ballot.status() }
        } catch let error as ZooKeeperError where error.code == .noNode {
            return nil
        }
    }

    /// The ids of the changes that some participant has not carried out, in the order of their bytes.
    ///
    /// - Cost: one request, and one for each name of a participant.
    public func unfinished() async throws -> [String] {
        try await sessions.ask { client throws(ZooKeeperError) in try await nodes.unfinished(client) }.keys.sorted()
            .map(\.text)
    }

    /// The names that have served or were proposed to, and have not been forgotten.
    package func participants() async throws -> [String] {
        try await sessions.ask { client throws(ZooKeeperError) in try await client.childrenIfPresent(of: nodes.inboxes)
        }
    }

    /// Who serves under a name, then who stands by.
    public func processes(of participant: String) async throws -> [Contender] {
        try nodes.check(participant, "the name of a participant")
        return try await Contenders(sessions, at: nodes.lock(participant)).list()
    }

    // MARK: - Operators

    /// Removes a change on whose decision nobody depends, such as one that was proposed to a mistyped name. Its id counts as new.
    ///
    /// Content if there is no such change. Wait until its coordinator has returned: one that repeats its proposal makes it anew.
    ///
    /// - Throws: `notEmpty` while it is open, or a participant that may have prepared has not carried it out.
    public func forget(_ id: String) async throws {
        try nodes.check(id, "the id of a change")
        try await sessions.ask { client throws(ZooKeeperError) in
            try await HistoryPruner(nodes: nodes, client: client).forget(id)
        }
    }

    /// Frees a participant of the changes that it has not carried out: for a host that is retired, or a step that can never succeed.
    ///
    /// Those that are open are aborted. **It never learns the decisions**, unless it is at work on the change already: what it has
    /// prepared is yours to commit or undo.
    ///
    /// - Parameters:
    ///   - name: that of the participant.
    ///   - id: only this change; `nil` for all.
    public func forget(participant name: String, in id: String? = nil) async throws {
        try nodes.check(name, "the name of a participant")
        if let id { try nodes.check(id, "the id of a change") }
        try await sessions.ask { client throws(ZooKeeperError) in
            try await HistoryPruner(nodes: nodes, client: client).forget(participant: name, in: id)
        }
    }

    // MARK: - Participants

    /// Takes part in every change that is proposed to this name, beginning with those from before, until the task is cancelled.
    ///
    /// Of several processes with one name, one serves and the others stand by. They must share their data.
    ///
    /// - Parameters:
    ///   - name: not empty, without `/`.
    ///   - participant: does the steps.
    ///   - identity: what others see of this process, such as a host name.
    ///   - timeLimit: after so long a step is cancelled, and counts as having thrown when it has returned.
    ///   - concurrency: how many changes it works on at a time, the oldest first.
    ///   - retries: the pauses before a `commit` or an `abort` that has thrown is called again.
    ///   - end: for graceful shutdown. When it returns or throws, the changes that have begun are finished and the call returns.
    /// - Throws: why the session is over if there is no other; `noAuth`; `badArguments`; what a step has thrown when
    ///   `retries` are used up.
    public func participate(
        as name: String, _ participant: some AgreementParticipant<Change>, identity: String = "",
        timeLimit: Duration? = nil, concurrency: Int = 64,
        retries: RestartPolicy = .init(), until end: (@Sendable () async throws -> Void)? = nil
    ) async throws {
        let role = ParticipantRole(
            name: name, identity: identity, timeLimit: timeLimit, concurrency: max(1, concurrency), retries: retries
        ) { step, raw in
            // The reason would quote the data.
            guard let value = try? Change(queueBytes: raw.value) else { throw ParticipantRole.Unreadable() }
            let change = ProposedChange(id: raw.id, value: value, token: raw.token)
            switch step {
            case .canCommit: try await participant.canCommit(change)
            case .prepare: try await participant.prepare(change)
            case .commit: try await participant.commit(change)
            case .abort: try await participant.abort(change)
            }
        }
        guard let end else { return try await role.serve(nodes, sessions, closing: OneShot()) }
        try await Duty.closing(at: end) { try await role.serve(nodes, sessions, closing: $0) }
    }

    /// The same without an identity and a time limit.
    @_disfavoredOverload
    public func participate(
        as name: String, _ participant: some AgreementParticipant<Change>, concurrency: Int = 64,
        retries: RestartPolicy = .init(), until end: (@Sendable () async throws -> Void)? = nil
    ) async throws {
        try await participate(
            as: name, participant, identity: "", concurrency: concurrency, retries: retries, until: end)
    }

    /// Works with the newest state of a change, through lost connections and sessions.
    private func withBallot<R: Sendable>(
        _ id: String, by deadline: Deadline = .never,
        _ body: @escaping @Sendable (Ballot, Attempt) async throws(ZooKeeperError) -> R
    ) async throws -> R {
        try nodes.check(id, "the id of a change")
        return try await Attempt.run(sessions, at: nodes.change(id), by: deadline, afterLoss: .beginsAnew) {
            attempt throws(ZooKeeperError) in
            try await attempt.repeating { () throws(ZooKeeperError) in
                try await attempt.client.sync(nodes.path)
                return try await body(Ballot(nodes, id, attempt.client), attempt)
            }
        }
    }
}
