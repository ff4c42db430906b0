import ConclaveClient
public import ConclaveCore
import ConclaveSystem

extension Group {
    /// This client's membership of a group, as ``Group/join(as:payload:timeout:)`` returns it.
    ///
    /// The membership ends when you call ``leave()``, when it is lost, or when its last reference is released, which
    /// leaves in the background. Until then, the member's node is recreated if another client deletes it.
    public final class Membership: Sendable {
        let keeper: KeptNode

        init(_ keeper: KeptNode) { self.keeper = keeper }

        deinit { keeper.remove() }

        /// The name of the node.
        public var name: String { NodeName(ofNodeAt: path).text }

        /// The path of the node, relative to the client's chroot.
        public var path: String { keeper.path }

        /// The session that the node belongs to.
        public var session: SessionID { keeper.client.sessionID }

        /// The most recent payload passed when joining or updating.
        public var payload: [UInt8] { keeper.payload }

        /// Whether the membership has been neither left nor lost.
        public var isMember: Bool { keeper.isKept }

        /// Why the membership was lost; `nil` while it lasts and after leaving.
        public var loss: HoldLoss? { keeper.ending.value?.map { $0.isSessionOver ? .sessionOver : .nodeRemoved } }

        /// The zxid that created the member's current node.
        package var incarnation: Zxid? { keeper.creation?.zxid }

        /// How the membership ended; `nil` while it lasts.
        package var end: Hold.Ending? { isMember ? nil : loss.map { .lost($0) } ?? .released }

        /// Waits until the membership ends, and returns why it was lost, or `nil` after leaving. Throws if the waiting
        /// task is cancelled.
        public func lost() async throws(CancellationError) -> HoldLoss? {
            _ = try await keeper.ending.wait()
            return loss
        }

        /// Replaces the payload, which notifies the group's subscribers. Like a read, the write is retried after a lost
        /// connection.
        ///
        /// - Throws: `holdLost` if the membership has ended.
        /// - Cost: one request.
        public func update(_ payload: [UInt8]) async throws(ZooKeeperError) { try await write(payload) }

        /// Sends a heartbeat: writes the payload again, so that the version and the time of the node change.
        ///
        /// A ``HeartbeatMonitor`` notices the heartbeat. The group's subscribers read the node again but report no
        /// change. Like a read, the write is retried after a lost connection.
        ///
        /// - Cost: one request.
        public func beat() async throws(ZooKeeperError) { try await write(nil) }

        /// Leaves the group. Returns when the member's node has been deleted, or is left to expire with its session.
        ///
        /// - Cost: three requests, because the node is deleted only after checking that this session owns it.
        public func leave() async { await keeper.release() }

        /// Marks the membership as lost if its last session is over, or if the client is closing although the caller
        /// was not cancelled. A body can finish before the background task has noticed either.
        func confirm() {
            let client = keeper.client
            let isOver = client.state.isOver && keeper.sessions.session === client
            if isOver || client.scopes.isClosing && !Task.isCancelled {
                keeper.finish(ZooKeeperError(.closed, path: path))
            }
        }

        func lostError(underlying: (any Error)? = nil) -> ZooKeeperError {
            let reason = loss?.description ?? "the member had left"
            return ZooKeeperError(
                .holdLost, path: path, message: "the membership has ended: \(reason)", underlying: underlying)
        }

        /// Writes a new payload. With `nil`, rewrites the current payload as a heartbeat.
        private func write(_ new: [UInt8]?) async throws(ZooKeeperError) {
            guard isMember else { throw lostError() }
            if let new { keeper.payload = new }
            let client = keeper.client
            // The name may have passed to another member while a session or a connection was lost.
            var isInDoubt = keeper.creation?.owner != client.sessionID || client.lacksConnection
            do {
                // Each retry writes the newest payload, and first checks that the membership still holds the name.
                try await client.ask { client throws(ZooKeeperError) in
                    guard isMember else { throw lostError() }
                    if exchange(&isInDoubt, with: true),
                        try await client.exists(path, consistency: .latest)?.ephemeralOwner != client.sessionID
                    {
                        return
                    }
                    try await send(payload, client)
                }
            } catch {
                // If the node is missing or a new session follows, the background task recreates the node with the new
                // payload.
                if error.code == .noNode { return }
                guard error.isSessionOver else { throw error }
                // If there is no next session, the loss of this one is thrown below.
                if (try? keeper.sessions.successor(of: client, after: error)) != nil { return }
                // A cancelled task is not given the next session, so its absence does not prove that the membership is
                // lost.
                if Task.isCancelled { throw ZooKeeperError(.cancelled, path: path) }
                keeper.finish(error)
                throw lostError(underlying: error)
            }
        }

        /// Writes the node. No request can depend on who owns a node, so the write may reach a successor that has taken
        /// the name since another client deleted this member's node. The reply reveals that.
        private func send(_ payload: [UInt8], _ client: ZooKeeperClient) async throws(ZooKeeperError) {
            do throws(ZooKeeperError) {
                guard try await client.setData(at: path, to: payload).ephemeralOwner != client.sessionID else { return }
            } catch {
                if error.isOutcomeUnknown { takeBack(payload, client) }
                throw error
            }
            await client.wait(for: takeBack(payload, client))
            guard isMember else { throw lostError() }
        }

        /// If another session's node holds this payload from a write, ends the membership and deletes the node. Its
        /// owner then creates the node again with its own payload.
        @discardableResult
        private func takeBack(_ payload: [UInt8], _ client: ZooKeeperClient) -> Task<Void, Never> {
            client.cleaner.start { [keeper, path] client throws(ZooKeeperError) in
                guard let node = try await client.dataIfPresent(at: path, consistency: .latest), node.stat.isOfSession,
                    ![client.sessionID, keeper.client.sessionID].contains(node.stat.ephemeralOwner),
                    node.stat.version != 0, node.bytes == payload
                else { return }
                let loss = ZooKeeperError(
                    .nodeExists, path: path, message: "another session is a member under that name")
                if keeper.finish(loss) { keeper.report(loss, "the member has dropped out") }
                do throws(ZooKeeperError) {
                    try await client.delete(path, version: node.stat.version)
                } catch let error where error.code == .noNode || error.code == .badVersion {
                    // The successor has left, or has written its own payload again.
                }
            }
        }
    }
}
