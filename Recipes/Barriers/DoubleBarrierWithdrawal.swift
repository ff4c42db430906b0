import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// Removes a member's node in the background, and lets the same client wait for that removal.
///
/// A client that gives up and enters again at once would otherwise count its old node as a member, or assume that the
/// old round is still running.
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

    /// Runs when the cleaner releases the removal closure, which it does once the removal is done or the session is
    /// over.
    deinit {
        table.members.withLock { $0.removeAll { $0.nodes == nodes } }
        isGone.fire(())
    }

    /// Starts deleting the member's node, and then `ready` if no member of its round remains. Other libraries would
    /// trust a stale `ready`.
    ///
    /// - Parameter error: why the member leaves. After a definite failure other than a timeout, `ready` is left for the
    ///   next member to check.
    /// - Returns: the cleaner's task, which the caller can await.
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

    /// Waits until this client's pending withdrawals from the barrier at `path` have deleted their nodes.
    ///
    /// It sends no deletes itself. On a slow server, the deletes of attempts that time out and restart would pile up
    /// faster than they are answered.
    static func wait(at path: String, of client: ZooKeeperClient) async throws(ZooKeeperError) {
        let pending = client.locals[Table.self].members.withLock { $0.filter { $0.nodes.path.isSameNode(as: path) } }
        for member in pending {
            do { try await member.isGone.wait() } catch { throw ZooKeeperError(.cancelled) }
        }
    }
}
