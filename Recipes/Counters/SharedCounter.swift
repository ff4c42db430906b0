public import ConclaveClient
public import ConclaveCore

/// A number that all clients of an ensemble see and change.
///
/// ```swift
/// let visits = SharedCounter(client, at: "/counters/visits")
/// let now = try await visits.add(1)
/// ```
///
/// - **Guarantee**: changes are atomic, and all clients see them in the same order. A change is never applied twice,
///   even if its reply was lost.
/// - **Layout**: the node's data is the number in 8 big-endian bytes, as in Curator's `DistributedAtomicLong`. A
///   missing or empty node means 0. A counter that another library created with 4 bytes (`DistributedAtomicInteger`,
///   `SharedCount`, kazoo's `Counter` with `support_curator`) keeps that width and range.
///   ``SequentialIDs/Form/blocks(of:)`` counts in 8 bytes.
/// - **Contention**: concurrent changes of one client are applied in order, with one write. A write that conflicts with
///   another client's is retried at once among a few writers. Among more, it is retried after random pauses that grow
///   up to two seconds, or to a sixteenth of the call's timeout.
/// - **Lost connections**: changes wait until the connection is back. A write whose reply was lost is retried only if
///   the counter has certainly not been written since; otherwise `connectionLoss` says that the outcome is unknown.
/// - **Cancellation and deadline** end the call; a write under way has an unknown outcome.
/// - **Session loss**: a change that is under way throws; nothing is left behind.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Source**: Curator's `DistributedAtomicLong` for the layout.
public struct SharedCounter: Sendable {
    /// The counter's values before and after a change.
    public struct Change: Hashable, Sendable {
        /// The value before the change.
        public let before: Int64
        /// The value after the change, which equals `before` if a comparison failed.
        public let after: Int64
    }

    private let sessions: any SessionSource
    private let path: String
    private let acl: [ACL]
    private let value: SharedConfiguration<Int64>

    /// Creates a handle for the counter at a path. The first change creates the counter's node.
    ///
    /// - Parameters:
    ///   - client: the session that counts.
    ///   - path: the node; deleting it sets the counter to 0.
    ///   - acl: the access control list of new nodes.
    public init(_ client: any SessionSource, at path: String, acl: [ACL] = .clientDefault) {
        sessions = client
        self.path = path
        self.acl = acl
        value = SharedConfiguration(client, at: path, options: .init(), acl: acl, coding: .counter)
    }

    /// Reads the counter; 0 if there is no node.
    ///
    /// The connected server may lag behind the others, whereas the result of ``add(_:timeout:)`` is exact.
    ///
    /// - Throws: `dataInconsistency` if the node does not hold a counter, or the error of the request.
    public func get() async throws(ZooKeeperError) -> Int64 {
        let node = try await sessions.ask { client throws(ZooKeeperError) in try await client.dataIfPresent(at: path) }
        return try node.map(self.node.decode)?.number ?? 0
    }

    /// Adds to the counter; negative amounts subtract.
    ///
    /// - Parameters:
    ///   - amount: what to add.
    ///   - timeout: how long to try at most; `nil` tries until it is done, zero tries once.
    /// - Returns: the counter's values immediately before and after this change.
    /// - Throws: `sequenceExhausted` if the result would overflow, in which case nothing changes; `dataInconsistency`
    ///   if the node does not hold a counter; `connectionLoss`, `cancelled` or `deadlineExceeded`, after which the
    ///   outcome is unknown; the error of a failed request.
    @discardableResult
    public func add(_ amount: Int64, timeout: Duration? = nil) async throws(ZooKeeperError) -> Change {
        try await change(timeout) { [path] number throws(ZooKeeperError) in
            let (sum, overflow) = number.addingReportingOverflow(amount)
            guard !overflow else {
                throw ZooKeeperError(.sequenceExhausted, path: path, message: "the counter would overflow")
            }
            return sum
        }
    }

    /// Sets the counter to `new` if it equals `expected`.
    ///
    /// - Returns: whether the counter equalled `expected`. If not, nothing has changed.
    /// - Throws: the same errors as ``add(_:timeout:)``.
    public func compareAndSet(
        _ expected: Int64, to new: Int64, timeout: Duration? = nil
    ) async throws(ZooKeeperError) -> Bool {
        try await change(timeout) { $0 == expected ? new : nil }.before == expected
    }

    /// Sets the counter unconditionally. Among concurrent calls, the last write wins.
    ///
    /// - Throws: the same errors as ``add(_:timeout:)``.
    public func set(_ number: Int64, timeout: Duration? = nil) async throws(ZooKeeperError) {
        _ = try await change(timeout) { _ in number }
    }

    /// A sequence that yields the counter's current value, and then each newer value. A subscriber that falls behind
    /// skips to the newest, and learns how many values it missed. See ``SharedConfiguration/updates``.
    public var updates: some AsyncSequence<SharedConfiguration<Int64>.Revision, ZooKeeperError> & Sendable {
        value.updates
    }

    /// Applies `next`, which computes the new number from the current one or returns `nil` to leave it unchanged.
    private func change(
        _ timeout: Duration?, _ next: @escaping @Sendable (Int64) throws(ZooKeeperError) -> Int64?
    ) async throws(ZooKeeperError) -> Change {
        let deadline = Deadline(after: timeout, on: sessions.runtime)
        return try await Attempt.run(sessions, at: path, acl: acl, by: deadline) {
            attempt throws(ZooKeeperError) in
            try await node.change(by: next, timeout: timeout, attempt)
        }
    }

    private var node: CounterNode { CounterNode(path: path, acl: acl) }
}
