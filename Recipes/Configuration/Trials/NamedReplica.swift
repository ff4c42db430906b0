import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Synchronization

/// The part of a named ``LiveConfiguration`` that answers revisions and takes part in trials.
///
/// A trial begins with a write of the unchanged value, so a replica needs no further watch and looks for a trial once
/// for each revision. It takes a candidate only from a node that was created by that very write and never changed,
/// which proves that its author may write the value.
final class NamedReplica<Value: Sendable>: Sendable {
    private let name: String
    private let follower: LiveFollower<Value>
    /// The answer that this replica's node should hold, and the session to which its token belongs.
    private let own = Mutex<(session: SessionID, answer: TrialAnswer)?>(nil)

    init(_ name: String, _ follower: LiveFollower<Value>) { (self.name, self.follower) = (name, follower) }

    private var shared: SharedConfiguration<Value> { follower.shared }
    private var node: String { NodePath.text(of: name, below: ConfigurationChild.replicas.path(below: shared.path)) }

    /// Acts after each read of the value until `reads` ends. No event tells a replica that its name is free again, or
    /// that it has been granted a permission, so it also acts on the regular reads that find no change.
    func run(_ reads: AsyncStream<Void>) async {
        var acknowledger: Acknowledger<Value>?
        var (offered, looked) = (SessionID.none, Zxid.zero)
        func withdraw() {
            if own.withLock({ $0.take() }) != nil { shared.client.removeIfOwned(node) }
            acknowledger?.withdraw()
            offered = .none
        }
        defer { withdraw() }
        for await _ in reads {
            guard let (stored, refusal) = follower.stored else {
                withdraw()
                continue
            }
            do throws(ZooKeeperError) {
                if acknowledger == nil { acknowledger = try Acknowledger(name, of: shared) }
                acknowledger?.note(version: stored.stat.version, zxid: stored.stat.mzxid, refusal: refusal)
                let client = shared.client
                // The offer comes first, so that a publisher that has seen an answer finds the replica too.
                try await offer(on: client, takesName: offered != client.sessionID)
                offered = client.sessionID
                try await acknowledger?.store()
                guard exchange(&looked, with: stored.stat.mzxid) != stored.stat.mzxid else { continue }
                if await serveTrial(of: stored, on: client) { try await offer(on: client, takesName: false) }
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

    @discardableResult
    private func note(_ state: TrialAnswer.State, in trial: Zxid = .zero, _ reason: String = "") -> [UInt8] {
        own.withLock { own in
            guard let token = own?.answer.token else { return [] }
            own?.answer = TrialAnswer(token: token, state: state, trial: trial, reason: reason.asRefusal)
            return own?.answer.bytes ?? []
        }
    }

    /// Serves the trial that has begun with this revision, if there is one for this replica, until it ends.
    ///
    /// - Returns: whether there was one, so that the replica has a new answer.
    private func serveTrial(of stored: NodeData, on client: ZooKeeperClient) async -> Bool {
        do throws(ZooKeeperError) {
            // A lost connection ends the attempt at once, because the replica would not hear of the trial's end.
            return try await Attempt.run(client, at: shared.path, patience: .once) {
                attempt throws(ZooKeeperError) in
                try await self.serveTrial(of: stored, attempt)
            }
        } catch {
            // Any other error comes from looking for a trial, which is usually `noNode`.
            guard own.withLock({ $0?.answer.trial }) == stored.stat.mzxid else { return false }
            follower.endTrial()
            note(.refused, in: stored.stat.mzxid, "it has given up the candidate: \(error.descriptionForEvents)")
            return true
        }
    }

    private func serveTrial(of stored: NodeData, _ attempt: Attempt) async throws(ZooKeeperError) -> Bool {
        let (client, path, zxid) = (attempt.client, shared.trialPath, stored.stat.mzxid)
        let trial = try await attempt.watchData(at: path)
        guard trial.stat.czxid == zxid, trial.stat.mzxid == zxid, let order = TrialOrder(trial.bytes),
            order.token == own.withLock({ $0?.answer.token })
        else { return false }
        let candidate: Value
        do {
            candidate = try shared.value(of: order.candidate)
            try shared.coding.requireReading(keysOf: order.candidate, addedTo: stored.bytes)
            try requireNoOtherSubscriber(client)
        } catch {
            note(.refused, in: zxid, error.descriptionForEvents)
            shared.report(error, "the candidate of a trial is refused")
            return true
        }
        // The announcement fails if the trial has ended, and otherwise holds back the next trial.
        let announcement = note(.trying, in: zxid)
        let results = try await client.transaction([
            .check(shared.path, version: stored.stat.version), .check(path, version: 0), .setData(node, announcement),
        ])
        guard case .dataSet(let announced)? = results.last, try await attempt.isWindowOpen() else {
            throw ZooKeeperError(.connectionLoss, path: shared.path)
        }
        follower.beginTrial(of: candidate, order.candidate, in: zxid)
        // The time counts from when every loop over the setting's values has received the candidate.
        var isOver = false
        while !isOver, !follower.progress.isDelivered {
            isOver = try await attempt.wait(upTo: .milliseconds(10)) != nil
        }
        if !isOver, try await attempt.wait(upTo: .milliseconds(order.milliseconds)) == nil {
            try requireNoOtherSubscriber(client)
            try await client.setData(at: node, to: note(.passed, in: zxid), version: announced.version)
            _ = try await attempt.wait()
        }
        // A published candidate stays in use until the follower adopts it, so that the old value does not return.
        let published = try await client.data(at: shared.path)
        if published.stat.mzxid == zxid || published.bytes != order.candidate { follower.endTrial() }
        note(.ready)
        return true
    }

    private func requireNoOtherSubscriber(_ client: ZooKeeperClient) throws(ZooKeeperError) {
        guard NodeFollower.isFollowing(shared.path, in: client) else { return }
        let message = "the service subscribes through updates or follow, which get no candidate; use values instead"
        throw ZooKeeperError(.badConfiguration, path: shared.path, message: message)
    }
}
