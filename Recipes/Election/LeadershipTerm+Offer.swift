import ConclaveClient
import ConclaveCore

/// The leader's side of a hand-over: the leader offers its place to one candidate, and waits for it to accept.
extension LeadershipTerm {
    private enum OfferOutcome { case made, candidateIsGone, latchMayWatch }

    /// How many times a candidate may be moved to the end of the queue, away from a `LeaderLatch`. A second move is
    /// needed only if another candidate joins directly after the first.
    private static let requeueLimit = 2

    /// Offers leadership to the candidate at `path`. Returns `false` if it is gone or does not accept in time.
    ///
    /// The transaction of the offer also writes the candidate's own node, with the data that it had. That wakes the
    /// candidate. If a latch may be watching that node, the candidate first moves away from it; see ``CandidateNode``.
    func offer(to path: String, for patience: Duration, _ open: OpenOffer) async throws(ZooKeeperError)
        -> Bool
    {
        guard let first = CandidateNode(at: path) else { return false }
        let hold = hold
        return try await Attempt.run(hold.client, at: hold.parent) { attempt throws(ZooKeeperError) in
            let client = hold.client
            var candidate = first
            var offer = self.offerPath(to: candidate)
            do throws(ZooKeeperError) {
                let deadline = client.runtime.now.advanced(by: patience)
                var outcome = try await self.make(offer, to: candidate, open)
                // An earlier hand-over may have moved the candidate since the caller listed it.
                if outcome == .candidateIsGone,
                    let moved = candidate.rejoined(among: try await client.children(of: hold.parent).names)
                {
                    (candidate, offer) = (moved, self.offerPath(to: moved))
                    outcome = try await self.make(offer, to: candidate, open)
                }
                for _ in 0..<Self.requeueLimit where outcome == .latchMayWatch {
                    guard let moved = try await candidate.requeue(under: hold.path, by: deadline, attempt) else {
                        candidate.warn(
                            "a candidate has not answered a hand-over, and has lost its place", through: client)
                        return false
                    }
                    (candidate, offer) = (moved, self.offerPath(to: moved))
                    outcome = try await self.make(offer, to: candidate, open)
                }
                guard outcome == .made else { return false }
                let remaining = candidate.path == path ? patience : deadline.duration(since: client.runtime.now)
                repeat {
                    // Watch the offer, which the takeover deletes. The leader's node alone would not prove a takeover,
                    // because it also disappears if the leader resigns in the meantime.
                    guard try await attempt.watchExists(offer) != nil else {
                        return try await client.exists(hold.path) == nil
                    }
                } while try await attempt.wait(upTo: remaining) != nil
            } catch {
                try await attempt.recover(from: error)
            }
            return try await Self.withdraw(open, hold, attempt)
        }
    }

    private func offerPath(to candidate: CandidateNode) -> String {
        guard let name = HandOver.offerName(from: NodeName(ofNodeAt: hold.path).text, to: candidate.name.text) else {
            preconditionFailure("handOver has checked that \(hold.path) and \(candidate.path) have ids")
        }
        return candidate.sibling(name)
    }

    private func make(_ offer: String, to candidate: CandidateNode, _ open: OpenOffer) async throws(ZooKeeperError)
        -> OfferOutcome
    {
        open.willMake(at: offer)
        var backoff = ConflictBackoff(on: hold.client.runtime)
        for _ in 0..<RecipeLimits.attempts.value {
            do throws(ZooKeeperError) {
                let node = try await hold.client.data(at: candidate.path)
                backoff.willWrite(with: hold.client)
                let operations: [WriteOperation] = [
                    .create(offer, [], mode: .ephemeral, acl: acl),
                    .setData(candidate.path, node.data, version: node.stat.version),
                ]
                let isWritten = try await candidate.writeUnlessLatchMayWatch(with: hold.client, acl: acl) {
                    conditions throws(ZooKeeperError) in
                    try await hold.client.transaction([.check(hold.path)] + conditions + operations)
                }
                return isWritten ? .made : .latchMayWatch
            } catch {
                switch error.code {
                // The candidate's data has changed since it was read, so read it again.
                case .badVersion: await backoff.conflicted()
                case .nodeExists: return .made
                case .noNode where error.path == hold.path: throw ZooKeeperError(.holdLost, path: hold.path)
                case .noNode: return .candidateIsGone
                default: throw error
                }
            }
        }
        throw ZooKeeperError(.badVersion, path: candidate.path, message: "the candidate changed its data repeatedly")
    }

    /// Deletes the offer, and returns whether the candidate had already accepted it.
    private static func withdraw(
        _ offer: OpenOffer, _ hold: Hold, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> Bool {
        try await attempt.repeating { () throws(ZooKeeperError) in
            if try await offer.delete(with: hold.client) { return false }
            // The offer was accepted or never created. If it was accepted, the leader's node is gone too.
            return try await hold.client.exists(hold.path) == nil
        }
    }
}
