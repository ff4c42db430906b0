public import ConclaveClient
public import ConclaveCore
import ConclaveSystem
import RecipeLayouts

/// Work that only one of many replicas should do, such as a migration. Concurrent callers wait until it is done, and
/// later callers skip it.
///
/// ```swift
/// try await Once(client, at: "/migrations/v42").run { grant in
///     try await migrate(fencingToken: grant.token)
/// }
/// ```
///
/// - **Guarantee**: ``run(timeout:_:)`` returns only when the work is recorded as done, and no body begins after that.
///   If a body throws, is cancelled or loses its lock, the next caller tries with a higher token. So the work must be
///   safe to repeat, even after it has completed.
/// - **Layout**: a ``DistributedLock`` at `<path>/runners`, and the persistent node `<path>/done` with the identity of
///   the process that did the work. Delete that node to have the work done again.
/// - **Cancellation and deadline** end the wait at once.
/// - **Session loss**: callers behave like the holders and waiters of a ``DistributedLock``. Work that is recorded as
///   done stays done.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
public struct Once: Sendable {
    /// The lock queue of the callers. Its holder does the work.
    package let runners: Contenders
    private let path: String

    private var sessions: any SessionSource { runners.sessions }
    private var donePath: String { Self.donePath(path) }

    /// Creates a handle for one piece of work at a path. The node is created on first use.
    ///
    /// - Parameters:
    ///   - client: the session that waits and works.
    ///   - path: the node reserved for this piece of work. Give each version of a migration its own path.
    ///   - identity: what others see of this process. The default is the host name and the process id.
    ///   - acl: the access control list of the nodes that are created.
    public init(_ client: any SessionSource, at path: String, identity: String? = nil, acl: [ACL] = .clientDefault) {
        self.path = path
        runners = Contenders(client, at: Self.runnersPath(path), identity: identity, acl: acl)
    }

    /// Runs the body unless another caller has completed the work or completes it first. Returns when the work is done.
    ///
    /// - Parameters:
    ///   - timeout: how long to wait for servers and other callers; `nil` waits without a limit, zero does not wait.
    ///   - body: does the work, like the body of ``DistributedLock/withLock(timeout:onPosition:_:)``. If it is
    ///     cancelled, the work does not count as done, even if the body returns.
    /// - Returns: whether this call did the work.
    /// - Throws: the body's error; `holdLost` if the lock was lost first; `deadlineExceeded`, `cancelled`, or a
    ///   request's error. If the body had returned, the work may still have been recorded, which the next call will
    ///   show.
    @discardableResult
    public func run(timeout: Duration? = nil, _ body: (LockGrant) async throws -> Void) async throws -> Bool {
        guard let grant = try await turn(timeout: timeout) else { return false }
        var isRecorded = false
        do {
            try await grant.hold.scope {
                try await body(grant)
                // A body that was cancelled may have left out a part of the work.
                if Task.isCancelled { throw ZooKeeperError(.cancelled, path: path) }
                do throws(ZooKeeperError) {
                    try await record(under: grant)
                } catch {
                    // The body has run, so the call has had an effect.
                    throw error.afterWrite()
                }
                isRecorded = true
            }
        } catch {
            // Once the work is recorded as done, losing the lock does not matter.
            guard isRecorded else { throw error }
        }
        return true
    }

    /// Returns whether the work is done. The result reflects every completion before the call. It costs one request.
    public func isDone() async throws(ZooKeeperError) -> Bool {
        try await sessions.ask { client throws(ZooKeeperError) in
            try isRecord(await client.exists(donePath, consistency: .latest))
        }
    }

    // MARK: - The two steps of a run

    /// Waits for the lock under which this caller does the work. Returns `nil` if the work is already done.
    package func turn(timeout: Duration?) async throws(ZooKeeperError) -> LockGrant? {
        let deadline = Deadline(after: timeout, on: sessions.runtime)
        while try await !isRecorded(sessions, by: deadline) {
            guard let hold = try await compete(by: deadline) else { return nil }
            do throws(ZooKeeperError) {
                // Check again on the session that got the lock. It has seen the predecessor's release, so it also sees
                // any record that the predecessor wrote.
                if try await isRecorded(hold.client, by: deadline) {
                    hold.abandon()
                    return nil
                }
                if hold.isHeld { return LockGrant(hold) }
                await hold.release()
            } catch {
                await hold.release()
                _ = try sessions.successor(of: hold.client, after: error)
            }
        }
        return nil
    }

    /// Records that the work is done, provided that the lock is still held. A cancelled task still waits for the reply.
    package func record(under grant: LockGrant) async throws(ZooKeeperError) {
        let hold = grant.hold
        try await hold.client.runToEnd { () async throws(ZooKeeperError) in
            try await Attempt(hold.client, path).repeating { () throws(ZooKeeperError) in
                do throws(ZooKeeperError) {
                    _ = try await hold.guarded([.create(donePath, runners.identity(on: hold.client), acl: runners.acl)])
                } catch let error where error.code == .nodeExists {
                    // An earlier try, whose reply was lost, has already created the record.
                }
            }
        }
    }

    package static func donePath(_ path: String) -> String { OnceChild.done.path(below: path) }
    package static func runnersPath(_ path: String) -> String { OnceChild.runners.path(below: path) }

    // MARK: - Private

    /// Returns whether the `done` node exists. Throws if that node is merely the parent of another recipe's nodes.
    private func isRecord(_ node: Stat?) throws(ZooKeeperError) -> Bool {
        guard node?.isOnlyParent == true else { return node != nil }
        throw ZooKeeperError(
            .dataInconsistency, path: donePath,
            message: "the node belongs to another recipe; it does not record finished work")
    }

    private func isRecorded(_ source: any SessionSource, by deadline: Deadline) async throws(ZooKeeperError) -> Bool {
        try await Attempt.run(source, at: path, by: deadline, afterLoss: .restarts) {
            attempt throws(ZooKeeperError) in
            try await attempt.repeating { () throws(ZooKeeperError) in
                try isRecord(await attempt.client.exists(donePath))
            }
        }
    }

    /// Waits for the lock, or returns `nil` as soon as the work is recorded. Callers therefore do not wait for a holder
    /// that stalls between its record and its release.
    private func compete(by deadline: Deadline) async throws(ZooKeeperError) -> Hold? {
        if deadline.isImmediate {
            let hold = try await runners.acquire(.lock, patience: .once, deadline: .never, as: .once)
            guard hold != nil else { throw .timeout(at: path) }
            return hold
        }
        let done = OneShot<Void>()
        let result = await Scope.run { () async throws(ZooKeeperError) in
            try await runners.acquire(.lock, patience: .wait, deadline: deadline, as: .once)
        } until: { () async throws(CancellationError) in
            // An error can be ignored here, because the concurrent wait for the lock fails for the same reason.
            (try? await untilRecorded()) != nil && done.fire(())
        }
        if case .failure = result, done.value != nil { return nil }
        return try result.get()
    }

    private func untilRecorded() async throws(ZooKeeperError) {
        try await Attempt.run(sessions, at: path, afterLoss: .restarts) { attempt throws(ZooKeeperError) in
            try await attempt.repeating { () throws(ZooKeeperError) in
                while try await !isRecord(attempt.watchExists(donePath)) { _ = try await attempt.wait() }
            }
        }
    }
}
