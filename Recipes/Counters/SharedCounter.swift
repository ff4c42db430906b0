public import ConclaveClient
public import ConclaveCore

/// A number that all clients of an ensemble see and change.
///
/// ```swift
/// let visits = SharedCounter(client, at: "/counters/visits")
/// let now = try await visits.add(1)
/// ```
///
/// - **Guarantee**: every change is made whole, in one order for all clients. A change is never made twice, also if its
///   answer was lost.
/// - **Layout**: the number is the node's data, 8 bytes big-endian, as Curator's `DistributedAtomicLong` keeps it; no
///   node and no data stand for 0. A counter that somebody else has made with 4 bytes (`DistributedAtomicInteger`,
///   `SharedCount`, kazoo's `Counter` with `support_curator`) keeps them, and its range.
///   ``SequentialIDs/Form/blocks(of:)`` counts in 8 bytes.
/// - **Contention**: concurrent changes of one client are made in their order, with one write. A write that another client
///   overtook is tried again, first at once, then after random waits that double up to 50 ms.
/// - **Lost connections**: changes wait until the connection is back. A write whose answer was lost is made again only if
///   the counter has certainly not been written since; otherwise `connectionLoss` says that the outcome is unknown.
/// - **Cancellation and deadline** end the call; a write under way has an unknown outcome.
/// - **Session loss**: a change that is under way throws; nothing is left behind.
/// - **Cost**: see `docs/Counters.md`.
/// - **Source**: Curator's `DistributedAtomicLong` for the layout.
public struct SharedCounter: Sendable {
    /// What a change has found and left.
    public struct Change: Hashable, Sendable {
        /// What the counter showed before.
        public let before: Int64
        /// What it shows after; the same as before if the comparison failed.
        public let after: Int64
    }

    private let sessions: any SessionSource
    private let path: String
    private let acl: [ACL]
    private let value: SharedConfiguration<Int64>

    /// A counter at a path, which is created by the first change.
    ///
    /// - Parameters:
    ///   - client: the session that counts.
    ///   - path: the node; deleting it sets the counter to 0.
    ///   - acl: the access control list of the nodes that this creates.
    public init(_ client: any SessionSource, at path: String, acl: [ACL] = .clientDefault) {
        sessions = client
        self.path = path
        self.acl = acl
        value = SharedConfiguration(client, at: path, acl: acl)
    }

    /// Reads the counter; 0 if there is no node.
    ///
    /// The server's view, which may be behind that of others; what ``add(_:timeout:)`` returns is exact.
    ///
    /// - Throws: `dataInconsistency` if the node holds something else; else what the request threw.
    public func get() async throws(ZooKeeperError) -> Int64 {
        let node = try await sessions.ask { client throws(ZooKeeperError) in try await client.dataIfPresent(at: path) }
        return try node.map(self.node.decode)?.number ?? 0
    }

    /// Adds to the counter; negative amounts subtract.
    ///
    /// - Parameters:
    ///   - amount: what to add.
    ///   - timeout: how long to try at most; `nil` tries until it is done, zero tries once.
    /// - Returns: what the counter showed before and after this very change.
    /// - Throws: `sequenceExhausted` if the result does not fit into the counter, and nothing has changed;
    ///   `dataInconsistency` if the node holds something else; `connectionLoss`, `cancelled` and `deadlineExceeded`,
    ///   after which the outcome is unknown; else what a request threw.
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

    /// Replaces the number by another if it is the expected one.
    ///
    /// - Returns: whether it was; if not, nothing has changed.
    /// - Throws: as ``add(_:timeout:)``.
    public func compareAndSet(
        _ expected: Int64, to new: Int64, timeout: Duration? = nil
    ) async throws(ZooKeeperError) -> Bool {
        try await change(timeout) { $0 == expected ? new : nil }.before == expected
    }

    /// Sets the number, whatever it was; of several who do, the last wins.
    ///
    /// - Throws: as ``add(_:timeout:)``.
    public func set(_ number: Int64, timeout: Duration? = nil) async throws(ZooKeeperError) {
        _ = try await change(timeout) { _ in number }
    }

    /// Follows the number: the current one first, then each newer one as it comes. If they come too fast, older ones
    /// are skipped and counted. See ``SharedConfiguration/updates``.
    public var updates: SharedConfiguration<Int64>.Updates { value.updates }

    /// - Parameter next: see ``CounterNode/Edit``.
    private func change(
        _ timeout: Duration?, _ next: @escaping @Sendable (Int64) throws(ZooKeeperError) -> Int64?
    ) async throws(ZooKeeperError) -> Change {
        let deadline = Deadline(after: timeout, on: sessions.runtime)
        return try await Attempt.run(sessions, at: path, acl: acl, by: deadline) {
            attempt throws(ZooKeeperError) in
            try await node.change(by: next, alone: deadline.isImmediate, attempt)
        }
    }

    private var node: CounterNode { CounterNode(path: path, acl: acl) }
}
