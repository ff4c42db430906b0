public import ConclaveClient
public import ConclaveCore
import ConclaveSystem
import RecipeLayouts

/// Work that one of all replicas does, such as a migration. The others wait for its end, and later ones see that it is done.
///
/// ```swift
/// try await Once(client, at: "/migrations/v42").run { grant in
///     try await migrate(fencingToken: grant.token)
/// }
/// ```
///
/// - **Guarantee**: ``run(timeout:_:)`` returns only when the work is recorded as done, and no body begins after that. If a body
///   throws, is cancelled or loses its turn, the next caller tries, with a higher token. So the work must bear being begun
///   again, even if all of it had been done.
/// - **Layout**: a ``DistributedLock`` at `<path>/runners`, and the persistent node `<path>/done` with the identity of who has
///   done it. Delete that node to have the work done again.
/// - **Cancellation and deadline** end the wait at once.
/// - **Session loss**: as ``DistributedLock``. The record stays.
/// - **Cost**: see `docs/Once.md`.
public struct Once: Sendable {
    /// Who does the work, and who waits.
    package let runners: Contenders
    private let path: String

    private var sessions: any SessionSource { runners.sessions }
    private var donePath: String { Self.donePath(path) }

    /// One piece of work at a path, which is created when it is first needed.
    ///
    /// - Parameters:
    ///   - client: the session that waits and works.
    ///   - path: the node of this piece of work; for nothing else. Give each version of a migration its own.
    ///   - identity: what others see of this process, such as a host name.
    ///   - acl: the access control list of the nodes that are created.
    public init(_ client: any SessionSource, at path: String, identity: String = "", acl: [ACL] = .clientDefault) {
        self.path = path
        runners = Contenders(client, at: Self.runnersPath(path), identity: identity, acl: acl)
    }

    /// Returns when the work is done: by the body, by another caller meanwhile, or before.
    ///
    /// - Parameters:
    ///   - timeout: how long to wait for servers and other callers at most; `nil` waits without a limit, zero does not wait.
    ///   - body: does the work, as that of ``DistributedLock/withLock(timeout:onPosition:_:)``. If it was cancelled the work
    ///     is not done, even if it returns.
    /// - Returns: whether this call has done it.
    /// - Throws: what the body throws; `holdLost` if the turn ended first; `deadlineExceeded`, `cancelled`, or what a request
    ///   threw. If the body had returned, the work may have been recorded all the same: the next call tells.
    @discardableResult
    public func run(timeout: Duration? = nil, _ body: (LockGrant) async throws -> Void) async throws -> Bool {
        guard let grant = try await turn(timeout: timeout) else { return false }
        var isRecorded = false
        do {
            try await grant.hold.scope {
                try await body(grant)
                // A body that was cancelled may have left out a part of the work.
                if Task.isCancelled { throw ZooKeeperError(.cancelled, path: path) }
                try await record(under: grant)
                isRecorded = true
            }
        } catch {
            // A turn that ends after the record takes nothing back.
            guard isRecorded else { throw error }
        }
        return true
    }

    /// Whether the work is done. No record is missed that was made before the call. Cost: one request.
    public func isDone() async throws(ZooKeeperError) -> Bool {
        try await sessions.ask { client throws(ZooKeeperError) in
            try isRecord(await client.exists(donePath, consistency: .latest))
        }
    }

    // MARK: - Its two halves

    /// Waits until this caller is to do the work; `nil` when it is done.
    package func turn(timeout: Duration?) async throws(ZooKeeperError) -> LockGrant? {
        let deadline = Deadline(after: timeout, on: sessions.runtime)
        while try await !isRecorded(sessions, by: deadline) {
            guard let hold = try await compete(by: deadline) else { return nil }
            do throws(ZooKeeperError) {
                // In the session that has seen its predecessor go, and so whatever that has recorded.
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

    /// Records that the work is done, if the turn still lasts then. Waits for the answer also in a task that is cancelled.
    package func record(under grant: LockGrant) async throws(ZooKeeperError) {
        let hold = grant.hold
        try await hold.client.runToEnd { () async throws(ZooKeeperError) in
            try await Attempt(hold.client, path).repeating { () throws(ZooKeeperError) in
                do throws(ZooKeeperError) {
                    _ = try await hold.guarded([.create(donePath, runners.identity, acl: runners.acl)])
                } catch let error where error.code == .nodeExists {
                    // An answer was lost.
                }
            }
        }
    }

    package static func donePath(_ path: String) -> String { OnceChild.done.path(below: path) }
    package static func runnersPath(_ path: String) -> String { OnceChild.runners.path(below: path) }

    // MARK: - Private

    /// The parent of another recipe's nodes is no record.
    private func isRecord(_ node: Stat?) throws(ZooKeeperError) -> Bool {
        guard node?.isOnlyParent == true else { return node != nil }
        throw ZooKeeperError(
            .dataInconsistency, path: donePath,
            message: "the node belongs to another recipe; it does not record finished work")
    }

    private func isRecorded(_ source: any SessionSource, by deadline: Deadline) async throws(ZooKeeperError) -> Bool {
        try await Attempt.run(source, at: path, by: deadline, afterLoss: .beginsAnew) {
            attempt throws(ZooKeeperError) in
            try await attempt.repeating { () throws(ZooKeeperError) in
                try isRecord(await attempt.client.exists(donePath))
            }
        }
    }

    /// Waits for the lock; `nil` if the work is done first. So nobody waits for a runner that is paused after that.
    private func compete(by deadline: Deadline) async throws(ZooKeeperError) -> Hold? {
        if deadline.isImmediate {
            let hold = try await runners.acquire(.lock, patience: .once, deadline: .never, as: "once")
            guard hold != nil else { throw ZooKeeperError(.deadlineExceeded, path: path) }
            return hold
        }
        let done = OneShot<Void>()
        let result = await Scope.run { () async throws(ZooKeeperError) in
            try await runners.acquire(.lock, patience: .wait, deadline: deadline, as: "once")
        } until: { () async throws(CancellationError) in
            // Whatever ends this wait, the queue meets it too.
            (try? await untilRecorded()) != nil && done.fire(())
        }
        if case .failure = result, done.value != nil { return nil }
        return try result.get()
    }

    private func untilRecorded() async throws(ZooKeeperError) {
        try await Attempt.run(sessions, at: path, afterLoss: .beginsAnew) { attempt throws(ZooKeeperError) in
            try await attempt.repeating { () throws(ZooKeeperError) in
                while try await !isRecord(attempt.watchExists(donePath)) { _ = try await attempt.wait() }
            }
        }
    }
}
