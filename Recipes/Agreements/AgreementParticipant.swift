/// A service that changes its own data together with others; see ``Agreement``.
///
/// The steps of one change come one after the other. Those of different changes may run at the same time.
public protocol AgreementParticipant<Change>: Sendable {
    /// What is proposed. It is kept as the items of a queue are.
    associatedtype Change: QueueItem

    /// Throws if the change cannot be made. Reserves nothing and promises nothing. By default every change can be made.
    func canCommit(_ change: ProposedChange<Change>) async throws

    /// Makes **durable** all that is needed to commit and to abort, under the change's id; or throws, which aborts it.
    ///
    /// To return is to vote yes: from then on the service must be able to do either, also after a crash, and must not choose
    /// by itself. Called at most once for a change, and cancelled when the change is aborted.
    func prepare(_ change: ProposedChange<Change>) async throws

    /// Carries the change out, durably. Called until it has returned, and perhaps again after a crash.
    func commit(_ change: ProposedChange<Change>) async throws

    /// Undoes whatever `prepare` has done, which may be a part or nothing. Called until it has returned, and perhaps again; it is
    /// not repeated after an error if nobody was asked to prepare.
    func abort(_ change: ProposedChange<Change>) async throws
}

extension AgreementParticipant {
    /// Every change can be made.
    public func canCommit(_ change: ProposedChange<Change>) async throws {}
}

/// A change as a participant sees it.
public struct ProposedChange<Value: Sendable>: Sendable {
    /// What the coordinator has named it.
    public let id: String
    /// What is to be done.
    public let value: Value
    /// Above the token of every process that has served under this participant's name before. Storage that checks it
    /// refuses a late `prepare` of a process that has paused.
    public let token: FencingToken

    /// Makes one, for tests of a participant.
    public init(id: String, value: Value, token: FencingToken) {
        self.id = id
        self.value = value
        self.token = token
    }
}

/// What was decided about a change. It never changes.
public enum AgreementDecision: Hashable, Sendable {
    /// All have prepared, and each carries it out.
    case committed
    /// Nobody carries it out. The reason is a sentence for people.
    case aborted(reason: String)
}

/// Where a change stands.
public struct AgreementStatus: Hashable, Sendable {
    /// How far a change has come.
    public enum Phase: String, Hashable, Sendable, Codable {
        /// The participants say whether they can commit.
        case asking
        /// All can; they prepare and vote.
        case preparing
        /// Decided: all carry it out.
        case committed
        /// Decided: nobody does.
        case aborted
    }

    /// What the coordinator has named the change.
    public let id: String
    /// How far it has come.
    public let phase: Phase
    /// `nil` while it is open.
    public let decision: AgreementDecision?
    /// All who take part.
    public let participants: [String]
    /// Who has not voted in this phase; after the decision, who has not carried it out.
    public let waitingFor: [String]
    /// When it was proposed, in milliseconds since 1970 by the ensemble's clock.
    public let proposedMilliseconds: Int64
}
