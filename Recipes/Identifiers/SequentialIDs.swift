public import ConclaveClient
public import ConclaveCore
import Synchronization

/// Generates ids that are unique among all clients of an ensemble.
///
/// ```swift
/// let orders = SequentialIDs(client, at: "/ids/orders")
/// let number = try await orders.next()
/// ```
///
/// The object holds the unused part of its current block of ids, so create one for each path and reuse it.
///
/// - **Guarantee**: no id is issued twice, and the ids from one object strictly increase. With
///   ``Form/sequentialNodes(kept:)``, an id is greater than every id returned to any client before it was requested.
///   With blocks this holds only within one object, because other objects may still be using older blocks.
/// - **Gaps** appear when a block is not used up, a connection is lost or a task is cancelled while it requests an id.
/// - **Cancellation** ends the call at once; the number that was being drawn is lost.
/// - **Session loss**: `next()` throws, or continues on the next session of an `EnsembleClient`.
/// - **Limits**: 2,146,483,648 numbers from sequential nodes, 2⁶³ in blocks.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Source**: ZooKeeper's sequential nodes; Curator's `DistributedAtomicLong` for the counter's layout.
public final class SequentialIDs: Sendable {
    /// The mechanism that generates the ids.
    public enum Form: Hashable, Sendable {
        /// Ids are the sequence numbers of persistent sequential nodes.
        ///
        /// Each node is deleted once its number has been read. With `kept`, the nodes stay as a record named
        /// `<path>/id-<number>`, and may include ids that no caller received.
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
    private let issued = Mutex(IssuedIDs())

    /// Creates a generator at a path. The node is created when the first id is requested.
    ///
    /// - Parameters:
    ///   - client: the session that requests the ids.
    ///   - path: the counter's node. Deleting it restarts the ids, and this object then throws
    ///     instead of repeating one.
    ///   - form: how ids are generated. A path that is used with one form rejects the other form.
    ///   - acl: the access control list of new nodes.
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

    /// Returns a new id, which is 0 or greater.
    ///
    /// - Throws: `dataInconsistency` if the path uses the other form, or if the counter is corrupt or was recreated
    ///   since this object's last id; `sequenceExhausted` when the ids are used up; the error of a failed request. A
    ///   lost connection may skip an id, but never duplicates one.
    public func next() async throws(ZooKeeperError) -> Int64 {
        // Retrying is safe, because an id generated on a lost session is only skipped.
        try await sessions.ask { client throws(ZooKeeperError) in
            switch source {
            case .nodes(let nodes):
                let floor = issued.withLock { $0.begin() }
                defer { issued.withLock { $0.end(floor: floor) } }
                let id = try await nodes.draw(client, from: sessions)
                guard issued.withLock({ $0.accept(id, floor: floor) }) else { throw IDNodes.restarted(at: nodes.path) }
                return id
            case .blocks(let blocks): return try await blocks.draw(client)
            }
        }
    }

    /// Returns when every node whose number was read has been deleted, or the session is over.
    package func waitUntilClean() async { await sessions.session.cleaner.waitUntilIdle() }
}
