import ConclaveClient
import ConclaveCore
import Synchronization

/// Reads one node at first and after each change, across connections and sessions.
final class NodeFollower {
    /// The number of a session's plain followers at each path.
    private final class Counts: SessionLocal {
        let byPath = Mutex<[NodeName: Int]>([:])

        func add(_ amount: Int, at path: String) {
            byPath.withLock {
                let sum = $0[NodeName(path), default: 0] + amount
                $0[NodeName(path)] = sum == 0 ? nil : sum
            }
        }
    }

    /// How long a follower with `onStale` trusts its watch. If the node changes while the client may not read it, the
    /// server discards the watch without sending an event.
    private static let watchLifetime = Duration.seconds(30)

    private let path: String
    private let following: SessionFollower
    private let onStale: (() -> Void)?
    private var change: Watch?
    private var counts: Counts?

    /// - Parameter onStale: called when the last read may be outdated because of a lost connection or a failed request.
    ///   If it is given, the follower also reads the node after each reconnection and every 30 s. Otherwise the
    ///   follower is *plain*, and sends nothing until the node changes or the session is replaced.
    init(of path: String, from sessions: any SessionSource, onStale: (() -> Void)? = nil) {
        (self.path, self.onStale) = (path, onStale)
        following = SessionFollower(reading: path, from: sessions)
    }

    deinit { counts?.add(-1, at: path) }

    /// The session that has made the last read.
    var client: ZooKeeperClient { following.client }

    /// Returns whether a plain follower reads this path in the client's session.
    static func isFollowing(_ path: String, in client: ZooKeeperClient) -> Bool {
        client.locals[Counts.self].byPath.withLock { $0[NodeName(path)] != nil }
    }

    /// Waits for the next read, which may find the node unchanged or missing. Returns `nil` if the task is cancelled.
    func next() async throws(ZooKeeperError) -> NodeData?? {
        try await following.next { _ throws(ZooKeeperError) -> NodeData?? in
            if onStale == nil, case let current = client.locals[Counts.self], current !== counts {
                current.add(1, at: path)
                exchange(&counts, with: current)?.add(-1, at: path)
            }
            do throws(ZooKeeperError) {
                if let change = change.take() { try await wait(for: change) }
                return .some(try await readAndWatch())
            } catch {
                if error.code != .cancelled { onStale?() }
                throw error
            }
        }
    }

    private func wait(for change: Watch) async throws(ZooKeeperError) {
        guard let onStale else { return _ = try await change.fired() }
        await withTaskGroup(of: Void.self) { [client] group in
            // However a wait ends, the node is read again, and that request throws if the session or the task is over.
            group.addTask { _ = try? await change.fired() }
            group.addTask { try? await client.untilDisconnected() }
            group.addTask { try? await client.runtime.sleep(for: Self.watchLifetime) }
            await group.next()
            group.cancelAll()
        }
        if client.lacksConnection { onStale() }
    }

    private func readAndWatch() async throws(ZooKeeperError) -> NodeData? {
        while true {
            do {
                let (node, watch) = try await client.watchData(at: path)
                change = watch
                return node
            } catch let error where error.code == .noNode {
                let (stat, watch) = try await client.watchExists(path)
                guard stat == nil else { continue }
                change = watch
                return nil
            }
        }
    }
}
