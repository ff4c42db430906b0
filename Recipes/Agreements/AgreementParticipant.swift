/// A service that changes its own data atomically with other services; see ``Agreement``.
///
/// The steps of one change run sequentially. Steps of different changes may run concurrently.
public protocol AgreementParticipant<Change>: Sendable {
    /// The type of a proposed change. It is encoded in the same way as a queue item.
    associatedtype Change: Sendable

    /// Throws if the change cannot be made. Reserves nothing and promises nothing. By default every change can be made.
    func canCommit(_ change: ProposedChange<Change>) async throws

    /// Stores **durably**, under the change's id, everything needed to commit or abort. Throwing aborts the change.
    ///
    /// Returning from this method counts as a vote to commit. From then on the service must be able to commit or abort,
    /// even after a crash, and must wait for the decision. This method is called at most once for a change, and is
    /// cancelled when the change is aborted.
    func prepare(_ change: ProposedChange<Change>) async throws

    /// Applies the change durably. It is retried until it succeeds, and may be called again after a crash.
    func commit(_ change: ProposedChange<Change>) async throws

    /// Undoes the work of `prepare`, which may have run partly or not at all. It is retried until it succeeds, and may
    /// be called again after that. It is not retried if the change was aborted before the prepare phase.
    func abort(_ change: ProposedChange<Change>) async throws
}

extension AgreementParticipant {
    /// Accepts every change.
    public func canCommit(_ change: ProposedChange<Change>) async throws {}
}

/// A change as a participant sees it.
public struct ProposedChange<Value: Sendable>: Sendable {
    /// The id that the coordinator gave the change.
    public let id: String
    /// The payload that the coordinator proposed.
    public let value: Value
    /// A fencing token greater than the token of every earlier process with this participant's name. Storage that
    /// checks it rejects a late `prepare` from a process that was paused.
    public let token: FencingToken

    /// Creates a change, for testing a participant.
    public init(id: String, value: Value, token: FencingToken) {
        self.id = id
        self.value = value
        self.token = token
    }
}

/// The final decision about a change.
public enum AgreementDecision: Hashable, Sendable {
    /// All participants have prepared, and each one applies the change.
    case committed
    /// No participant applies the change. The reason is a human-readable sentence.
    case aborted(reason: String)
}

/// The current status of a change.
public struct AgreementStatus: Hashable, Sendable {
    /// A phase of the commit protocol.
    public enum Phase: String, Hashable, Sendable, Codable {
        /// The participants say whether they can commit.
        case asking
        /// All participants can commit, and now prepare and vote.
        case preparing
        /// The decision is to commit: every participant applies the change.
        case committed
        /// The decision is to abort: no participant applies the change.
        case aborted
    }

    /// The id that the coordinator gave the change.
    public let id: String
    /// The phase that the change has reached.
    public let phase: Phase
    /// The decision; `nil` while the change is undecided.
    public let decision: AgreementDecision?
    /// The names of all participants.
    public let participants: [String]
    /// The participants that have not voted in this phase or, after the decision, have not carried the decision out.
    public let waitingFor: [String]
    /// When the change was proposed, in milliseconds since 1970 by the ensemble's clock.
    package let proposedMilliseconds: Int64
}
