import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// The removal of a member's node in the background, known for as long as it is under way.
///
/// A client that gives up and enters again at once would else count its own old node, or take the round for one that goes on.
final class DoubleBarrierWithdrawal: Sendable {
    /// The withdrawals of one session that are under way.
    private final class Table: SessionLocal {
        let members = Mutex<[(nodes: DoubleBarrierNodes, isGone: OneShot<Void>)]>([])
    }

    private let table: Table
    private let nodes: DoubleBarrierNodes
    private let isGone = OneShot<Void>()

    private init(_ nodes: DoubleBarrierNodes, _ client: ZooKeeperClient) {
        table = client.locals[Table.self]
        self.nodes = nodes
        table.members.withLock { $0.append((nodes, isGone)) }
    }

    /// The cleaner drops its work when that is done or the session is over.
    deinit {
        table.members.withLock { $0.removeAll { $0.nodes == nodes } }
        isGone.fire(())
    }

    /// Starts to remove the member's node, and then `ready` if nobody is left for whom it was made: other libraries believe it.
    ///
    /// - Parameter error: why the member goes. After a refusal `ready` is left to the next member.
    /// - Returns: as `Cleaner.start`.
    @discardableResult
    static func start(
        _ nodes: DoubleBarrierNodes, _ client: ZooKeeperClient, after error: ZooKeeperError? = nil
    ) -> Task<Void, Never> {
        let withdrawal = DoubleBarrierWithdrawal(nodes, client)
        let isRefused = error.map { !$0.isOutcomeUnknown && $0.code != .deadlineExceeded } ?? false
        return client.cleaner.repair("withdraw from the barrier", at: nodes.path) { client throws(ZooKeeperError) in
            try await client.deleteIfPresent(withdrawal.nodes.own)
            withdrawal.isGone.fire(())
            guard !isRefused, let ready = try await client.exists(nodes.ready) else { return }
            _ = try await nodes.confirm(ready, client)
        }
    }

    /// Waits for the nodes that this client is removing at a barrier.
    ///
    /// It sends nothing: at a slow server, deletes of attempts that give up and begin anew would pile up faster than they are answered.
    static func wait(at path: String, of client: ZooKeeperClient) async throws(ZooKeeperError) {
        let pending = client.locals[Table.self].members.withLock { $0.filter { $0.nodes.path.isSameNode(as: path) } }
        for member in pending {
            do { try await member.isGone.wait() } catch { throw ZooKeeperError(.cancelled) }
        }
    }
}
