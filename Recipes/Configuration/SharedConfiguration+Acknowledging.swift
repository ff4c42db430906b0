import ConclaveClient
public import ConclaveCore
import RecipeLayouts

/// Subscribers acknowledge revisions in ephemeral nodes below the value, and publishers can read or wait for those
/// acknowledgements.
///
/// ```swift
/// // every subscriber
/// try await limits.follow(as: "host-7") { revision in try apply(revision.value) }
///
/// // the publisher
/// let before = try await limits.current()
/// let new = try await limits.publish(Limits(rate: 100))
/// let answers = try await limits.answers(to: new, from: 3, timeout: .seconds(30))
/// if let before, answers.contains(where: { $0.refusal != nil }) { try await limits.rollBack(to: before.version) }
/// ```
extension SharedConfiguration {
    /// Applies and acknowledges each new revision until the task is cancelled.
    ///
    /// ```swift
    /// // Every subscriber.
    /// try await limits.follow(as: "host-7") { revision in
    ///     try apply(revision.value)
    /// }
    ///
    /// // The publisher.
    /// let new = try await limits.publish(Limits(rate: 100))
    /// let answers = try await limits.answers(
    ///     to: new, from: 3, timeout: .seconds(30))
    /// if answers.contains(where: { $0.refusal != nil }) {
    ///     try await limits.rollBack(to: 41)
    /// }
    /// ```
    ///
    /// If `apply` throws, the revision is acknowledged as refused, and the call waits for the next one. The error's
    /// description is stored on the servers as the reason, so it should not contain secrets. A revision that fails
    /// decoding or validation is refused without calling `apply`. Each refusal is also reported as a warning.
    ///
    /// If an `EnsembleClient` replaces its session, the call stores its last acknowledgement again.
    ///
    /// - Parameters:
    ///   - subscriber: a unique name without slashes. A later subscriber with the same name takes the name over.
    ///   - apply: applies a revision. It is called for one revision at a time.
    /// - Throws: `ZooKeeperError` when the session is over or an acknowledgement fails. Cancellation makes the call
    ///   return.
    /// - Cost: see `docs/reference/RecipeCosts.md`.
    public func follow(
        as subscriber: String, _ apply: (ConfigurationRevision<Value>) async throws -> Void
    ) async throws(ZooKeeperError) {
        try await RepeatedBody.track { runs throws(ZooKeeperError) in
            try await follow(as: subscriber, GracefulShutdown()) { revision in
                try await runs.run { try await apply(revision) }
            }
        }
    }

    /// Applies and acknowledges each new revision until `end` returns. A revision in progress is then finished, and
    /// acknowledged if there is a connection, before the call returns.
    public func follow(
        as subscriber: String, until end: @escaping @Sendable () async throws -> Void,
        _ apply: (ConfigurationRevision<Value>) async throws -> Void
    ) async throws {
        try await RepeatedBody.track { runs in
            try await GracefulShutdown.run(at: end) { grace in
                try await follow(as: subscriber, grace) { revision in try await runs.run { try await apply(revision) } }
            }
        }
    }

    private func follow(
        as subscriber: String, _ grace: GracefulShutdown, _ apply: (ConfigurationRevision<Value>) async throws -> Void
    ) async throws(ZooKeeperError) {
        try check(subscriber)
        var steps = updates.makeAsyncIterator()
        var answer: ConfigurationAcknowledgement?
        while let step = try await steps.step() {
            do {
                try await grace.during(on: client) {
                    switch step {
                    case .revision(let revision):
                        answer = try await self.answer(of: subscriber, to: revision, grace, apply)
                    case .invalid(let stat, let error):
                        answer = ConfigurationAcknowledgement(
                            subscriber: subscriber, version: stat.version, zxid: stat.mzxid,
                            refusal: error.descriptionForEvents)
                    case .newSession: break
                    }
                    if let answer { try await grace.unlessCutOff(client) { try await store(answer) } }
                }
            } catch {
                // Any other error is the cancellation with which a shutdown ends the loop.
                guard let error = error as? ZooKeeperError, !Task.isCancelled else { return }
                throw error
            }
        }
    }

    /// Applies a revision and returns the acknowledgement to store. Throws only if cancellation or shutdown interrupted
    /// `apply`.
    private func answer(
        of subscriber: String, to revision: ConfigurationRevision<Value>, _ grace: GracefulShutdown,
        _ apply: (ConfigurationRevision<Value>) async throws -> Void
    ) async throws(CancellationError) -> ConfigurationAcknowledgement {
        var refusal: String?
        do {
            try await OverrunWarning(recipe: "configuration", path: path).watch(on: client) {
                try await apply(revision)
            }
            // A cancelled closure may have applied only a part of the revision.
            try Task.checkCancellation()
        } catch {
            if await grace.isStop(error, on: client) { throw CancellationError() }
            refusal = String(describing: error)
            report(error, "version \(revision.version) is refused")
        }
        return ConfigurationAcknowledgement(
            subscriber: subscriber, version: revision.version, zxid: revision.zxid, refusal: refusal)
    }

    /// Records that a subscriber has applied or refused a revision. The record lasts until the session ends or the
    /// subscriber acknowledges again.
    ///
    /// The call retries after lost connections.
    ///
    /// - Cost: 1 request the first time, 3 afterwards.
    public func acknowledge(
        _ revision: ConfigurationRevision<Value>, as subscriber: String, refusal: String? = nil
    ) async throws(ZooKeeperError) {
        try check(subscriber)
        let answer = ConfigurationAcknowledgement(
            subscriber: subscriber, version: revision.version, zxid: revision.zxid, refusal: refusal)
        try await store(answer)
    }

    func check(_ subscriber: String) throws(ZooKeeperError) {
        guard NodeName(subscriber).isPossible else {
            throw ZooKeeperError(.badArguments, path: path, message: "a subscriber's name must not contain a slash")
        }
    }

    func store(_ answer: ConfigurationAcknowledgement) async throws(ZooKeeperError) {
        let node = NodePath.text(of: answer.subscriber, below: appliedPath)
        try await Attempt.run(sessions, at: node, acl: acl, afterLoss: .restarts) { attempt throws(ZooKeeperError) in
            do throws(ZooKeeperError) {
                try await attempt.claim(answer.bytes, makesAncestors: false) { .laterWins($0) }
            } catch {
                // A deleted value needs no answer, and must not return with this subscriber's ACL.
                guard error.code == .noNode else { throw error }
            }
        }
    }

    /// Returns the latest acknowledgement of each live subscriber, sorted by name.
    ///
    /// - Cost: one request, and one for each hundred subscribers.
    public func acknowledgements() async throws(ZooKeeperError) -> [ConfigurationAcknowledgement] {
        try await sessions.ask { client throws(ZooKeeperError) in try await acknowledgements(client) }
    }

    private func acknowledgements(
        _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> [ConfigurationAcknowledgement] {
        let names = try await client.childrenIfPresent(of: appliedPath)
        let nodes = try await client.dataOfMany(names.map { NodePath.text(of: $0, below: appliedPath) })
        return zip(names, nodes).compactMap { name, node in
            node.flatMap { acknowledgement(of: name, in: $0.bytes) }
        }
    }

    private func acknowledgement(of subscriber: String, in bytes: [UInt8]) -> ConfigurationAcknowledgement? {
        if let answer = ConfigurationAcknowledgement(subscriber: subscriber, bytes: bytes) { return answer }
        report(InvalidConfiguration("its data is not an acknowledgement"), "the subscriber \(subscriber) is ignored")
        return nil
    }

    /// Waits until `count` subscribers have acknowledged a revision or a newer one.
    ///
    /// - Parameters:
    ///   - revision: the revision to be acknowledged.
    ///   - count: how many acknowledgements to wait for.
    ///   - timeout: the longest time to wait. `nil` waits indefinitely, and zero checks once.
    /// - Returns: the acknowledgements, including refusals.
    /// - Throws: `deadlineExceeded`, whose message gives the number received; `cancelled`; `sessionExpired`.
    /// - Cost: the same as a ``ChildrenCache`` of the subscribers' nodes.
    public func answers(
        to revision: ConfigurationRevision<Value>, from count: Int, timeout: Duration? = nil
    ) async throws(ZooKeeperError) -> [ConfigurationAcknowledgement] {
        let (path, deadline) = (path, Deadline(after: timeout, on: sessions.runtime))
        @Sendable func tooFew(_ answers: [ConfigurationAcknowledgement]) -> String {
            "\(answers.count) of \(count) subscribers have answered"
        }
        if deadline.isImmediate {
            let answers = try await Attempt.run(sessions, at: path, by: deadline) { attempt throws(ZooKeeperError) in
                try await self.acknowledgements(attempt.client).filter { $0.zxid >= revision.zxid }
            }
            guard answers.count >= count else { throw .timeout(at: path, tooFew(answers)) }
            return answers
        }
        let cache = ChildrenCache(sessions, at: appliedPath)
        @Sendable func answers() -> [ConfigurationAcknowledgement] {
            cache.nodes.compactMap { acknowledgement(of: String($0.name), in: $0.bytes) }.filter {
                $0.zxid >= revision.zxid
            }
        }
        return try await deadline.limit {
            (expiry: Expiry) async throws(ZooKeeperError) -> [ConfigurationAcknowledgement] in
            for try await _ in cache.changes {
                let answers = answers()
                if answers.count >= count { return answers }
            }
            throw expiry.error(at: path, on: self.sessions, tooFew(answers()))
        }
    }

    private var appliedPath: String { ConfigurationChild.applied.path(below: path) }
}
