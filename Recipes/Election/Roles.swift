import ConclaveClient
public import ConclaveCore

extension MasterElection {
    /// A client's current role in an election.
    public enum Role: Sendable {
        /// The client is waiting to be elected.
        case candidate
        /// The client leads for this term. If it resigns the term, the sequence competes again.
        case leader(LeadershipTerm)
        /// The client no longer leads. The value is the reason for the loss, or `nil` after a resignation.
        case deposed(HoldLoss?)
    }
}

extension MasterElection {
    /// A sequence that takes part in the election while you iterate over it, and yields each change of role.
    ///
    /// Prefer it to `run(until:_:)` if your code reacts to events. You must then stop the leader's work yourself when
    /// the sequence yields `deposed`.
    ///
    /// The roles always come in the order `candidate`, `leader`, `deposed`, and then `candidate` again. Each iterator
    /// is a separate candidacy, which ends when the iterating task is cancelled or the iterator is dropped. The
    /// sequence throws when the session is over and no new session follows.
    public var roles: some AsyncSequence<MasterElection.Role, ZooKeeperError> & Sendable {
        FeedSequence { RoleFeed(election: self) }
    }

    /// Competes in the election as a separate candidate, and yields each change of its role.
    private struct RoleFeed: Feed {
        private enum Position {
            case outside
            case candidate
            case leader(LeadershipTerm)
            case ended
        }

        private let election: MasterElection
        private var position = Position.outside

        init(election: MasterElection) { self.election = election }

        mutating func next() async throws(ZooKeeperError) -> MasterElection.Role? {
            switch position {
            case .outside:
                position = .candidate
                return .candidate
            case .candidate:
                do {
                    let term = try await election.campaign()
                    position = .leader(term)
                    return .leader(term)
                } catch {
                    position = .ended
                    guard error.code != .cancelled else { return nil }
                    throw error
                }
            case .leader(let term):
                do {
                    let loss = try await term.lost()
                    position = .outside
                    return .deposed(loss)
                } catch {
                    position = .ended
                    await term.resign()
                    return nil
                }
            case .ended:
                return nil
            }
        }
    }
}
