public import ConclaveClient
public import ConclaveCore

/// Draws numbers that no other client of the ensemble gets.
///
/// ```swift
/// let orders = SequentialIDs(client, at: "/ids/orders")
/// let number = try await orders.next()
/// ```
///
/// It keeps state, the rest of its block: make one for a path and keep it.
///
/// - **Guarantee**: no number is given out twice, by whatever client; those of one object grow strictly. In the form
///   ``Form/sequentialNodes(kept:)`` a number drawn after another was returned is greater, across all clients; in
///   blocks only within one object, because others may be using up older blocks.
/// - **Gaps** appear when a block is not used up, a connection is lost or a task is cancelled in between.
/// - **Cancellation** ends the call at once; the number that was being drawn is lost.
/// - **Session loss**: `next()` throws, or goes on with the next session of an `EnsembleClient`.
/// - **Limits**: 2,146,483,648 numbers from sequential nodes, 2⁶³ in blocks.
/// - **Cost**: see `docs/SequentialIDs.md`.
/// - **Source**: ZooKeeper's sequential nodes; Curator's `DistributedAtomicLong` for the counter's layout.
public final class SequentialIDs: Sendable {
    /// Where numbers come from.
    public enum Form: Hashable, Sendable {
        /// The counter that the server keeps for the node's children: persistent sequential nodes.
        ///
        /// Nodes are deleted after their number has been read, unless they are to be kept as a record, when they are
        /// named `<path>/id-<number>` and one whose number nobody has read may be among them.
        case sequentialNodes(kept: Bool = false)
        /// A counter in the node's data, advanced by compare-and-set in blocks of this size, at least 1.
        case blocks(of: Int)
    }

    private enum Source {
        case nodes(IDNodes)
        case blocks(IDBlocks)
    }

    private let sessions: any SessionSource
    private let source: Source

    /// Numbers drawn at a path, which is created when the first is drawn.
    ///
    /// - Parameters:
    ///   - client: the session that draws.
    ///   - path: the node that counts; deleting it starts the numbers anew.
    ///   - form: where numbers come from; a path that gives them out in one form refuses the other.
    ///   - acl: the access control list of the nodes that this creates.
    public init(
        _ client: any SessionSource, at path: String, form: Form = .sequentialNodes(), acl: [ACL] = .clientDefault
    ) {
        sessions = client
        source =
            switch form {
            case .sequentialNodes(let kept): .nodes(IDNodes(path: path, areKept: kept, acl: acl))
            case .blocks(let size): .blocks(IDBlocks(at: path, size: size, acl: acl))
            }
    }

    /// Draws a number: 0 or greater.
    ///
    /// - Throws: `dataInconsistency` if the path counts in the other form, or if the counter is damaged or was made anew since
    ///   this object drew its last number; `sequenceExhausted` when numbers are used up; else what a request threw. After a
    ///   lost connection a number may have been used up, never given out twice.
    public func next() async throws(ZooKeeperError) -> Int64 {
        // A number that was drawn by a session that is lost is used up.
        try await sessions.ask { client throws(ZooKeeperError) in
            switch source {
            case .nodes(let nodes): try await nodes.draw(client, from: sessions)
            case .blocks(let blocks): try await blocks.draw(client)
            }
        }
    }

    /// Returns when every node whose number was read has been deleted, or the session is over.
    package func waitUntilClean() async { await sessions.session.cleaner.waitUntilIdle() }
}
