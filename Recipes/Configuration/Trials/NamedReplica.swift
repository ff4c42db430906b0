import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Synchronization

/// The part of a named ``LiveConfiguration`` that answers revisions and takes part in trials.
///
/// A trial begins with a write of the unchanged value, so a replica needs no further watch and looks for a trial once
/// for each revision. It takes a candidate only from a node that was created by that very write and never changed,
/// which proves that its author may write the value.
final class NamedReplica<Value: ConfigurationValue>: Sendable {
    private let name: String
    private let follower: LiveFollower<Value>
    private let shared: SharedConfiguration<Value>
    /// The answer that this replica's node should hold, and the session to which its token belongs.
    private let own = Mutex<(session: SessionID, answer: TrialAnswer)?>(nil)

    init(_ name: String, _ follower: LiveFollower<Value>, _ shared: SharedConfiguration<Value>) {
        (self.name, self.follower, self.shared) = (name, follower, shared)
    }

    private var node: String { NodePath.text(of: name, below: ConfigurationChild.replicas.path(below: shared.path)) }

    /// Acts on each change of the stored revision or of the connection, and on each reminder, until `changes` ends.
    func run(_ changes: AsyncStream<Void>) async {
        var (answered, offered) = ((session: SessionID.none, zxid: Zxid.zero), SessionID.none)
        var looked = Zxid.zero
        defer { withdraw() }
        for await _ in changes {
            guard let stored = follower.stored else {
                withdraw()
                (answered.zxid, offered) = (.zero, .none)
                continue
            }
            do throws(ZooKeeperError) {
                try shared.check(name)
                let client = shared.client
                // The offer comes first, so that a publisher that has seen an answer finds the replica too.
                try await offer(on: client, takesName: offered != client.sessionID)
                offered = client.sessionID
                if answered != (client.sessionID, stored.stat.mzxid) {
                    try await shared.store(
                        ConfigurationAcknowledgement(
                            subscriber: name, version: stored.stat.version, zxid: stored.stat.mzxid,
                            refusal: stored.refusal))
                    answered = (client.sessionID, stored.stat.mzxid)
                }
                guard exchange(&looked, with: stored.stat.mzxid) != stored.stat.mzxid else { continue }
                if await serveTrial(of: stored.stat, on: client) { try await offer(on: client, takesName: false) }
            } catch {
                // The next connection or session causes another round, and so does the value's deletion.
                guard !error.isInterruption, !error.code.isOutage, error.code != .noNode else { continue }
                shared.report(error, "the replica \(name) cannot answer or take part in trials")
            }
        }
    }

    /// Makes this replica's node hold its current answer.
    ///
    /// - Parameter takesName: whether to replace the node of another session. A replica does that once in a session, so
    ///   that two replicas with the same name do not take turns.
    private func offer(on client: ZooKeeperClient, takesName: Bool) async throws(ZooKeeperError) {
        try await Attempt.run(client, at: node, acl: shared.acl) { attempt throws(ZooKeeperError) in
            let found = try await attempt.repeating { () throws(ZooKeeperError) in
                try await client.dataIfPresent(at: self.node)
            }
            let answer = self.own.withLock { own in
                if let own, own.session == client.sessionID { return own.answer }
                let answer = TrialAnswer(token: String(client.runtime.random(), radix: 16))
                own = (client.sessionID, answer)
                return answer
            }
            let isOthers = found.map { TrialAnswer($0.bytes)?.token != answer.token } ?? false
            guard found?.bytes != answer.bytes, takesName || !isOthers else { return }
            try await attempt.claim(answer.bytes, makesAncestors: false) { .laterWins($0) }
        }
    }

    /// Removes this replica's nodes, because the value is gone or the setting is closed.
    private func withdraw() {
        guard own.withLock({ $0.take() }) != nil else { return }
        shared.client.removeIfOwned(node)
        shared.client.removeIfOwned(NodePath.text(of: name, below: ConfigurationChild.applied.path(below: shared.path)))
    }

    @discardableResult
    private func note(_ state: TrialAnswer.State, in trial: Zxid = .zero, _ reason: String = "") -> [UInt8] {
        own.withLock { own in
            guard let token = own?.answer.token else { return [] }
            own?.answer = TrialAnswer(token: token, state: state, trial: trial, reason: reason)
            return own?.answer.bytes ?? []
        }
    }

    /// Serves the trial that has begun with this revision, if there is one for this replica, until it ends.
    ///
    /// - Returns: whether there was one, so that the replica has a new answer.
    private func serveTrial(of revision: Stat, on client: ZooKeeperClient) async -> Bool {
        do throws(ZooKeeperError) {
            // A lost connection ends the attempt at once, because the replica would not hear of the trial's end.
            return try await Attempt.run(client, at: shared.path, patience: .once) {
                attempt throws(ZooKeeperError) in
                try await self.serveTrial(of: revision, attempt)
            }
        } catch {
            // Any other error comes from looking for a trial, which is usually `noNode`.
            guard own.withLock({ $0?.answer.trial }) == revision.mzxid else { return false }
            follower.endTrial()
            note(.refused, in: revision.mzxid, "it has given up the candidate: \(error.descriptionForEvents)")
            return true
        }
    }

    private func serveTrial(of revision: Stat, _ attempt: Attempt) async throws(ZooKeeperError) -> Bool {
        let (client, path, zxid) = (attempt.client, ConfigurationChild.trial.path(below: shared.path), revision.mzxid)
        let trial = try await attempt.watchData(at: path)
        guard trial.stat.czxid == zxid, trial.stat.mzxid == zxid, let order = TrialOrder(trial.bytes),
            order.token == own.withLock({ $0?.answer.token })
        else { return false }
        let candidate: Value
        do {
            candidate = try shared.value(of: order.candidate)
        } catch {
            note(.refused, in: zxid, error.descriptionForEvents)
            shared.report(error, "the candidate of a trial is refused")
            return true
        }
        // The announcement fails if the trial has ended, and otherwise holds back the next trial.
        let announcement = note(.trying, in: zxid)
        let results = try await client.transaction([
            .check(shared.path, version: revision.version), .check(path, version: 0), .setData(node, announcement),
        ])
        guard case .dataSet(let announced)? = results.last, try await attempt.isWindowOpen() else {
            throw ZooKeeperError(.connectionLoss, path: shared.path)
        }
        follower.beginTrial(of: candidate, in: zxid)
        if try await attempt.wait(upTo: .milliseconds(order.milliseconds)) == nil {
            try await client.setData(at: node, to: note(.passed, in: zxid), version: announced.version)
            _ = try await attempt.wait()
        }
        // A published candidate stays in use until the follower adopts it, so that the old value does not return.
        let published = try await client.data(at: shared.path)
        if published.stat.mzxid == zxid || published.bytes != order.candidate { follower.endTrial() }
        note(.ready)
        return true
    }
}
