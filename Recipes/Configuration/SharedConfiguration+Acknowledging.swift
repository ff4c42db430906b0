import ConclaveClient
public import ConclaveCore
import RecipeLayouts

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
    /// If `apply` throws, the revision is acknowledged as refused, and the call waits for the next one. The reason is
    /// stored on the servers, with the same text as in the warning that reports each refusal. A revision that fails
    /// decoding or validation is refused without calling `apply`.
    ///
    /// If an `EnsembleClient` replaces its session, the call stores its last acknowledgement again.
    ///
    /// - Parameters:
    ///   - subscriber: a unique name without slashes. A later subscriber with the same name takes the name over.
    ///   - end: requests a graceful shutdown by returning or throwing. A revision in progress is then finished, and
    ///     acknowledged if there is a connection, before the call returns.
    ///   - apply: applies a revision. It is called for one revision at a time.
    /// - Throws: `ZooKeeperError` when the session is over or an acknowledgement fails.
    /// - Cost: see `docs/reference/RecipeCosts.md`.
    public func follow(
        as subscriber: String, until end: (@Sendable () async throws -> Void)? = nil,
        _ apply: (SharedConfiguration<Value>.Revision) async throws -> Void
    ) async throws(ZooKeeperError) {
        do {
            try await RepeatedBody.track { runs in
                try await GracefulShutdown.run(at: end) { grace in
                    try await follow(as: subscriber, grace) { next in try await runs.run { try await apply(next) } }
                }
            }
        } catch {
            // The errors of `apply` become refusals, so any other error is a cancellation.
            if let error = error as? ZooKeeperError { throw error }
        }
    }

    private func follow(
        as subscriber: String, _ grace: GracefulShutdown,
        _ apply: (SharedConfiguration<Value>.Revision) async throws -> Void
    ) async throws(ZooKeeperError) {
        var (acknowledger, steps) = (try Acknowledger(subscriber, of: self), RevisionFeed(configuration: self))
        while let step = try await steps.step() {
            do {
                try await grace.during(on: client) {
                    switch step {
                    case .revision(let revision):
                        let refusal = try await refusal(of: revision, grace, apply)
                        acknowledger.note(version: revision.version, zxid: revision.zxid, refusal: refusal)
                    case .invalid(let stat, let error):
                        acknowledger.note(version: stat.version, zxid: stat.mzxid, refusal: error.descriptionForEvents)
                    case .unchanged: break
                    }
                    try await grace.unlessCutOff(client) { try await acknowledger.store() }
                }
            } catch {
                // Any other error is the cancellation with which a shutdown ends the loop.
                guard let error = error as? ZooKeeperError, !Task.isCancelled else { return }
                throw error
            }
        }
    }

    /// Applies a revision, and returns why that has failed. Throws only if cancellation or shutdown interrupted
    /// `apply`.
    private func refusal(
        of revision: SharedConfiguration<Value>.Revision, _ grace: GracefulShutdown,
        _ apply: (SharedConfiguration<Value>.Revision) async throws -> Void
    ) async throws(CancellationError) -> String? {
        do {
            try await OverrunWarning(recipe: .configuration, path: path).watch(on: client) {
                try await apply(revision)
            }
            // A cancelled closure may have applied only a part of the revision.
            try Task.checkCancellation()
            return nil
        } catch {
            if await grace.isStop(error, on: client) { throw CancellationError() }
            report(error, "version \(revision.version) is refused")
            return error.descriptionForEvents
        }
    }

    /// Records that a subscriber has applied or refused a revision. The record lasts until the session ends or the
    /// subscriber acknowledges again.
    ///
    /// The call retries after lost connections.
    ///
    /// - Cost: 1 request the first time, 3 afterwards.
    public func acknowledge(
        _ revision: SharedConfiguration<Value>.Revision, as subscriber: String, refusal: String? = nil
    ) async throws(ZooKeeperError) {
        var acknowledger = try Acknowledger(subscriber, of: self)
        acknowledger.note(version: revision.version, zxid: revision.zxid, refusal: refusal)
        try await acknowledger.store()
    }

    /// Returns the latest acknowledgement of each live subscriber, sorted by name.
    ///
    /// - Cost: one request, and one for each hundred subscribers.
    public func acknowledgements() async throws(ZooKeeperError) -> [SharedConfiguration.Acknowledgement] {
        try await sessions.ask { client throws(ZooKeeperError) in try await acknowledgements(client) }
    }

    private func acknowledgements(
        _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> [SharedConfiguration.Acknowledgement] {
        let names = try await client.childrenIfPresent(of: appliedPath)
        let nodes = try await client.dataOfMany(names.map { NodePath.text(of: $0, below: appliedPath) })
        return zip(names, nodes).compactMap { name, node in
            node.flatMap { acknowledgement(of: name, in: $0.bytes) }
        }
    }

    private func acknowledgement(of name: String, in bytes: [UInt8]) -> SharedConfiguration.Acknowledgement? {
        guard let record = RecipeRecords.Acknowledgement(bytes) else {
            report(InvalidConfiguration("its data is not an acknowledgement"), "the subscriber \(name) is ignored")
            return nil
        }
        return .init(subscriber: name, version: record.version, zxid: record.zxid, refusal: record.refusal)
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
        to revision: SharedConfiguration<Value>.Revision, from count: Int, timeout: Duration? = nil
    ) async throws(ZooKeeperError) -> [SharedConfiguration.Acknowledgement] {
        let (path, deadline) = (path, Deadline(after: timeout, on: sessions.runtime))
        @Sendable func tooFew(_ answers: [SharedConfiguration.Acknowledgement]) -> String {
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
        @Sendable func answers() -> [SharedConfiguration.Acknowledgement] {
            cache.nodes.compactMap { acknowledgement(of: String($0.name), in: $0.bytes) }.filter {
                $0.zxid >= revision.zxid
            }
        }
        return try await deadline.limit {
            (expiry: Expiry) async throws(ZooKeeperError) -> [SharedConfiguration.Acknowledgement] in
            // The opaque type of `cache.changes` would fail an assertion in the optimiser of Swift 6.2.
            for try await _ in cache.core.changes {
                let answers = answers()
                if answers.count >= count { return answers }
            }
            throw expiry.error(at: path, on: self.sessions, tooFew(answers()))
        }
    }

    var appliedPath: String { ConfigurationChild.applied.path(below: path) }
}
