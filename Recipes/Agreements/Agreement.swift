public import ConclaveClient
public import ConclaveCore
import ConclaveSystem

/// A two-phase commit, in which several services either all apply a change or all abort it.
///
/// ```swift
/// let orders = Agreement<Order>(client, at: "/agreements/orders")
/// try await orders.participate(as: "stock", Stock())                  // in each service
/// let decision = try await orders.propose(order, id: "order-17", to: ["stock", "payment"])
/// ```
///
/// The participants first say whether they can commit, then prepare and vote. The decision is one write in the
/// ensemble, made by the client that casts the last vote, refuses, or notices the timeout. The coordinator is not
/// needed once it has proposed.
///
/// - **Guarantee**: no participant commits a change that another aborts. A change is committed only if all participants
///   have prepared. A vote after the decision is rejected. A participant that has prepared learns the decision, however
///   long it was away.
/// - **Time**: as long as a client can reach the ensemble, it waits at most the change's timeout for a decision.
/// - **Layout**: `<path>/changes`, `/inboxes` and `/participants`; see <doc:NodeLayouts>.
/// - **Session loss**: running steps are cancelled, while votes and decisions persist. With an `EnsembleClient`, every
///   call continues on the next session.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
public struct Agreement<Change: Sendable>: Sendable {
    private let sessions: any SessionSource
    private let nodes: AgreementNodes
    private let coding: ValueCoding<Change>

    /// Creates a handle for the agreement at a path.
    ///
    /// - Parameters:
    ///   - client: the client that provides the sessions.
    ///   - path: the agreement's node, which must not be used for anything else.
    ///   - history: the minimum number of recent changes to remember. Give all clients the same number.
    ///   - acl: the access control list of new nodes. It must grant access to coordinators and participants.
    public init(_ client: any SessionSource, at path: String, history: Int = 10_000, acl: [ACL] = .clientDefault)
    where Change: Codable {
        self.init(client, at: path, history: history, acl: acl, coding: .codableItem)
    }

    /// Does the same for a type that is not `Codable`, and has its own conversions instead.
    @_disfavoredOverload
    public init(_ client: any SessionSource, at path: String, history: Int = 10_000, acl: [ACL] = .clientDefault)
    where Change: QueueItem {
        self.init(client, at: path, history: history, acl: acl, coding: .item)
    }

    private init(_ client: any SessionSource, at path: String, history: Int, acl: [ACL], coding: ValueCoding<Change>) {
        (sessions, self.coding) = (client, coding)
        nodes = AgreementNodes(path: path, history: max(1, history), acl: acl)
    }

    // MARK: - Coordinators

    /// Proposes a change and waits for the decision. The participants apply the decision afterwards.
    ///
    /// Repeating a proposal returns the same decision, as long as the change is remembered. So retry the call after an
    /// error whose outcome is unknown. To try an aborted change again, use a new id.
    ///
    /// - Parameters:
    ///   - change: every participant gets a copy; all copies together must fit into one request.
    ///   - id: the name of this change: not empty, without `/`.
    ///   - participants: the names of 1 to 100 participants.
    ///   - timeout: the change is aborted if votes are still missing after this time. A repeated proposal keeps its
    ///     original timeout.
    /// - Throws: `cancelled`, `sessionExpired`, or `operationTimeout` if no server has replied ten seconds after the
    ///   timeout. After any of these errors, the change may still commit. The call also throws `nodeExists` if a
    ///   different change has this id, and `badArguments` for an invalid argument.
    public func propose(
        _ change: Change, id: String, to participants: [String], timeout: Duration = .seconds(10)
    ) async throws -> AgreementDecision {
        try await Proposing(nodes, id: id, data: try coding.write(change), to: participants, timeout: timeout).run(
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

    // MARK: - Inspecting

    /// Returns the status of a change; `nil` if no change with this id is remembered.
    public func status(of id: String) async throws -> AgreementStatus? {
        do {
            return try await withBallot(id) { ballot, _ throws(ZooKeeperError) in try await ballot.status() }
        } catch let error as ZooKeeperError where error.code == .noNode {
            return nil
        }
    }

    /// Returns the ids of the changes whose decision some participant has not carried out, sorted bytewise.
    ///
    /// - Cost: one request, plus one for each participant.
    public func unfinished() async throws -> [String] {
        try await sessions.ask { client throws(ZooKeeperError) in try await nodes.unfinished(client) }.keys.sorted()
            .map(\.text)
    }

    /// Returns the names of all participants that have run or received a proposal, except those that an operator has
    /// removed.
    package func participants() async throws -> [String] {
        try await sessions.ask { client throws(ZooKeeperError) in try await client.childrenIfPresent(of: nodes.inboxes)
        }
    }

    /// Returns the processes that run under a participant's name: first the active one, then the standbys.
    public func processes(of participant: String) async throws -> [Contender] {
        try nodes.check(participant, "the name of a participant")
        return try await Contenders(sessions, at: nodes.lock(participant)).list()
    }

    // MARK: - Operators

    /// Removes a change whose decision no participant needs, such as one proposed to a mistyped name. Its id can then
    /// be reused.
    ///
    /// Does nothing if there is no such change. Wait until the change's coordinator has returned, because a retried
    /// proposal would create the change again.
    ///
    /// - Throws: `notEmpty` while the change is undecided, or a participant that may have prepared has not carried out
    ///   the decision.
    public func forget(_ id: String) async throws {
        try nodes.check(id, "the id of a change")
        try await sessions.ask { client throws(ZooKeeperError) in
            try await HistoryPruner(nodes: nodes, client: client).forget(id)
        }
    }

    /// Releases a participant from the changes that it has not carried out. Use this for a retired host, or for a step
    /// that can never succeed.
    ///
    /// Undecided changes are aborted. **The participant never learns the decisions**, unless it is already working on
    /// the change, so you must commit or undo what it has prepared.
    ///
    /// - Parameters:
    ///   - name: the participant's name.
    ///   - id: the only change to release it from; `nil` for all changes.
    public func forget(participant name: String, in id: String? = nil) async throws {
        try nodes.check(name, "the name of a participant")
        if let id { try nodes.check(id, "the id of a change") }
        try await sessions.ask { client throws(ZooKeeperError) in
            try await HistoryPruner(nodes: nodes, client: client).forget(participant: name, in: id)
        }
    }

    // MARK: - Participants

    /// Takes part in every change proposed to this name, starting with the backlog, until the task is cancelled.
    ///
    /// If several processes use one name, one is active and the others stand by. They must share their data.
    ///
    /// - Parameters:
    ///   - name: the participant's name, which must not be empty or contain `/`.
    ///   - participant: the implementation of the steps.
    ///   - identity: the name under which other clients see this process. The default is the host name and the process
    ///     id.
    ///   - timeLimit: a step that runs longer is cancelled, and counts as failed once it returns.
    ///   - concurrency: how many changes are processed at a time, oldest first.
    ///   - retries: the backoff before a failed `commit` or `abort` is called again.
    ///   - end: triggers a graceful shutdown. When it returns or throws, the changes in progress are finished and the
    ///     call returns.
    /// - Throws: the error that ended the session, if no new session follows; `noAuth`; `badArguments`; a step's error
    ///   once `retries` are used up.
    public func participate(
        as name: String, _ participant: some AgreementParticipant<Change>, identity: String? = nil,
        timeLimit: Duration? = nil, concurrency: Int = 64,
        retries: RestartPolicy = .init(), until end: (@Sendable () async throws -> Void)? = nil
    ) async throws {
        try await RepeatedBody.track { runs in
            let role = ParticipantRole(
                name: name, identity: identity, timeLimit: timeLimit, concurrency: max(1, concurrency), retries: retries
            ) { step, raw in
                let value: Change
                do { value = try coding.read(raw.value) } catch {
                    throw ParticipantRole.Unreadable(cause: error)
                }
                let change = ProposedChange(id: raw.id, value: value, token: raw.token)
                try await runs.run {
                    switch step {
                    case .canCommit: try await participant.canCommit(change)
                    case .prepare: try await participant.prepare(change)
                    case .commit: try await participant.commit(change)
                    case .abort: try await participant.abort(change)
                    }
                }
            }
            try await GracefulShutdown.runWithoutCancelling(at: end) {
                try await role.serve(nodes, sessions, until: $0)
            }
        }
    }

    /// Syncs, so that `body` sees the latest state of the change, and runs `body`. Retries after lost connections and
    /// sessions.
    private func withBallot<R: Sendable>(
        _ id: String, by deadline: Deadline = .never,
        _ body: @escaping @Sendable (Ballot, Attempt) async throws(ZooKeeperError) -> R
    ) async throws -> R {
        try nodes.check(id, "the id of a change")
        return try await Attempt.run(sessions, at: nodes.change(id), by: deadline, afterLoss: .restarts) {
            attempt throws(ZooKeeperError) in
            try await attempt.repeating { () throws(ZooKeeperError) in
                try await attempt.client.sync(nodes.path)
                return try await body(Ballot(nodes, id, attempt.client), attempt)
            }
        }
    }
}
