import ConclaveClient
import ConclaveCore

/// The leader's side of a hand-over: it offers its place to one candidate and waits whether that takes it.
extension LeadershipTerm {
    /// Whether the candidate has taken over; `false` if it has gone, or has not answered in time.
    ///
    /// The candidate's own node is written, with what it held before, in the transaction of the offer: that wakes this
    /// candidate and nobody else.
    func offer(_ offer: String, to candidate: String, for patience: Duration) async throws(ZooKeeperError) -> Bool {
        let (hold, acl, date) = (hold, acl, NodePath.text(of: HandOver.dateName, below: hold.parent))
        return try await Attempt.run(hold.client, at: hold.parent) { attempt throws(ZooKeeperError) in
            let client = hold.client
            do throws(ZooKeeperError) {
                do throws(ZooKeeperError) {
                    try await client.create(date, [], mode: .persistent, acl: acl)
                } catch let error where error.code == .nodeExists {
                    // It is written again whenever a term begins out of turn.
                }
                guard try await self.make(offer, to: candidate) else { return false }
                repeat {
                    // It goes with the takeover. The own node also goes when the leader gives up meanwhile, which leaves the
                    // offer.
                    guard try await attempt.watchExists(offer) != nil else {
                        return try await client.exists(hold.path) == nil
                    }
                } while try await attempt.wait(upTo: patience) != nil
            } catch {
                guard error.code.isWorthReconnecting else {
                    attempt.remove(offer)
                    throw error
                }
                try await Self.recover(from: error, attempt, offer)
            }
            return try await Self.withdraw(offer, hold, attempt)
        }
    }

    private static func recover(
        from error: ZooKeeperError, _ attempt: Attempt, _ offer: String
    ) async throws(ZooKeeperError) {
        do throws(ZooKeeperError) {
            try await attempt.recover(from: error)
        } catch let end {
            // What the servers have refused they refuse again.
            if error.isOutcomeUnknown { attempt.remove(offer) }
            throw end
        }
    }

    /// Makes the offer; `false` if the candidate has gone.
    private func make(_ offer: String, to candidate: String) async throws(ZooKeeperError) -> Bool {
        for _ in 0..<RecipeLimits.attempts.value {
            do throws(ZooKeeperError) {
                let node = try await hold.client.data(at: candidate)
                try await hold.client.transaction([
                    .check(hold.path), .create(offer, [], mode: .ephemeral, acl: acl),
                    .setData(candidate, node.data, version: node.stat.version),
                ])
                return true
            } catch {
                switch error.code {
                // It has changed its data meanwhile.
                case .badVersion: continue
                case .nodeExists: return true
                case .noNode where error.path == hold.path: throw ZooKeeperError(.holdLost, path: hold.path)
                case .noNode: return false
                default: throw error
                }
            }
        }
        throw ZooKeeperError(.badVersion, path: candidate, message: "the candidate changed its data repeatedly")
    }

    /// Takes the offer back, and sees what has become of it.
    private static func withdraw(
        _ offer: String, _ hold: Hold, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> Bool {
        while true {
            do throws(ZooKeeperError) {
                do throws(ZooKeeperError) {
                    try await hold.client.delete(offer)
                    return false
                } catch let error where error.code == .noNode {
                    // It was taken, or never made. In the first case the own node has gone with it.
                    return try await hold.client.exists(hold.path) == nil
                }
            } catch {
                try await recover(from: error, attempt, offer)
            }
        }
    }
}
