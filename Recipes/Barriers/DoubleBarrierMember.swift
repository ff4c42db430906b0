import ConclaveClient
public import ConclaveCore
import ConclaveSystem
import Synchronization

extension DoubleBarrier {
    /// A member that has entered. If this object is dropped, the member leaves without waiting.
    public final class Member: Sendable {
        private let sessions: any SessionSource
        /// The session that owns the member's node.
        let client: ZooKeeperClient
        private let nodes: DoubleBarrierNodes
        /// The zxid at which the round opened, if this member is a latecomer. The round can end without a latecomer,
        /// whose first listing in `leave` may therefore show members of the next round.
        private let runningRound: Zxid?

        init(
            _ sessions: any SessionSource, client: ZooKeeperClient, nodes: DoubleBarrierNodes,
            joining runningRound: Zxid?
        ) {
            self.runningRound = runningRound
            self.sessions = sessions
            self.client = client
            self.nodes = nodes
        }

        /// The path of the member's node.
        package var path: String { nodes.own }

        deinit { withdraw() }

        /// Leaves and waits until the others have left. Returns at once if this member has left before.
        ///
        /// With an `EnsembleClient`, the wait continues on the next session after a session loss.
        ///
        /// - Throws: `holdLost` or `sessionExpired` if the member's node was already gone, so that the others may not
        ///   have waited for it; `deadlineExceeded`, `cancelled` or the error of a failed request. The member has left
        ///   in every case.
        public func leave(timeout: Duration? = nil) async throws(ZooKeeperError) {
            guard hasLeft.fire(()) else { return }
            let deadline = Deadline(after: timeout, on: client.runtime)
            let wasHolding = client.isHolding
            var current = client
            while true {
                do throws(ZooKeeperError) {
                    return try await Attempt.run(current, at: nodes.path, by: deadline) {
                        attempt throws(ZooKeeperError) in try await self.depart(attempt)
                    }
                } catch {
                    if !error.isSessionOver { nodes.withdraw(with: current, after: error) }
                    // Continue on a new session only if the old one was certainly alive when the work ended. Otherwise
                    // the other members may not have waited for this one.
                    guard wasHolding || known.withLock({ $0 != nil }) else { throw error }
                    current = try sessions.successor(of: current, after: error)
                }
            }
        }

        /// Leaves without waiting for the other members.
        public func withdraw() {
            if hasLeft.fire(()) { nodes.withdraw(with: client) }
        }

        /// Leaves without waiting for the other members, but waits until this member's node is deleted. Does not wait
        /// for a connection, and waits only briefly for the reply.
        func withdrawAndWait() async {
            guard hasLeft.fire(()) else { return }
            let (removal, done) = (nodes.withdraw(with: client), OneShot<Void>())
            let runtime = client.runtime
            let timer = Task.detached(executorPreference: runtime.executor) {
                // The sleep throws only when the task below cancels it, because the removal has finished.
                try? await runtime.sleep(for: RecipeLimits.lastAnswer)
                done.fire(())
            }
            Task.detached(executorPreference: runtime.executor) {
                await removal.value
                timer.cancel()
            }
            await done.outcome()
        }

        private let hasLeft = OneShot<Void>()
        /// The members that were present when this member began to leave. Later arrivals belong to the next round.
        private let known = Mutex<Set<NodeName>?>(nil)

        /// Deletes this member's node, and waits until the other members of the round have deleted theirs.
        private func depart(_ attempt: Attempt) async throws(ZooKeeperError) {
            // A zxid at which this member's round was open.
            var since = runningRound
            // `noNode` and `badVersion` mean that another member has deleted a node or written the parent.
            try await attempt.until(despite: [.noNode, .badVersion]) { () throws(ZooKeeperError) in
                guard let children = try await list(attempt) else { return () }
                let start = since ?? children.stat.pzxid
                since = start
                switch known.withLock({ nodes.leaving(among: children.names, of: &$0) }) {
                case .remove: try await attempt.client.deleteIfPresent(nodes.own)
                case .wait(let name):
                    guard let other = try await attempt.watchExists(nodes.node(name)) else { return nil }
                    // A member of the next round has created its node after `start`, or has written it on finding that
                    // it came too late for this round.
                    if other.mzxid > start, try await isRoundOver(openAt: start, attempt) {
                        try await forgetMembers(among: children.names, writtenAfter: start, attempt)
                    } else {
                        _ = try await attempt.wait()
                    }
                case .end(let last):
                    if last.contains(nodes.ready) {
                        // Later arrivals may have opened the next round, whose members need `ready` to wait for each
                        // other.
                        let hasLaterArrivals = DoubleBarrierNodes.members(children.names).count > 1
                        if hasLaterArrivals, try await isRoundOver(openAt: start, attempt) {
                            try await attempt.client.deleteIfPresent(nodes.own)
                            return nil
                        }
                        try await nodes.remove(last, endingRoundOf: children.stat, attempt.client)
                    } else if !last.isEmpty {
                        try await attempt.client.deleteIfPresent(nodes.own)
                    }
                    return ()
                }
                return nil
            }
        }

        /// Stops waiting for all members of the next round at once, because a listing for each would cost quadratic
        /// time.
        private func forgetMembers(
            among names: [String], writtenAfter start: Zxid, _ attempt: Attempt
        ) async throws(ZooKeeperError) {
            let others = DoubleBarrierNodes.members(names).filter { $0 != nodes.member }
            // Unlike a read of the data, `exists` needs no permission on most servers.
            var pipeline = Pipeline(attempt.client)
            let requests = others.map { pipeline.exists(nodes.node($0)) }
            await pipeline.send()
            for (name, request) in zip(others, requests)
            where try await request.value().map({ $0.mzxid > start }) == true {
                _ = known.withLock { $0?.remove(NodeName(name)) }
            }
        }

        /// Whether `ready` is missing, or is newer than `start`, a zxid at which this member's round was open.
        private func isRoundOver(openAt start: Zxid, _ attempt: Attempt) async throws(ZooKeeperError) -> Bool {
            try await attempt.client.exists(nodes.ready).map { $0.czxid > start } ?? true
        }

        /// The children of the barrier; `nil` if the round is over.
        private func list(_ attempt: Attempt) async throws(ZooKeeperError) -> Children? {
            var children: Children?
            do throws(ZooKeeperError) {
                let all = try await attempt.client.unsortedChildren(of: nodes.path)
                children = try await DoubleBarrierNodes.withoutForeignNodes(all, of: nodes.path, attempt.client)
            } catch let error where error.code == .noNode {
                // The last member has left, and the server has removed the empty container.
            }
            guard known.withLock({ $0 == nil }), children?.names.contains(nodes.member) != true else { return children }
            guard attempt.client !== client else { throw DoubleBarrierNodes.removed(nodes.own) }
            // This member's node expired with its session. If `ready` is gone too, the round is over and any members
            // present belong to the next round.
            return children?.names.contains(DoubleBarrierNodes.readyName) == true ? children : nil
        }
    }
}

extension DoubleBarrierNodes {
    /// The next step of a member that is leaving.
    enum Leaving: Hashable {
        /// Wait until the named member's node is deleted.
        case wait(for: String)
        /// Delete this member's node while other members are still present.
        case remove
        /// Delete these nodes in one transaction, after which all members have left.
        case end([String])
    }

    /// Decides a leaving member's next step from a listing of the barrier.
    ///
    /// The member with the lowest name stays until it is alone, so that all others wait for one node. Curator and kazoo
    /// do the same.
    ///
    /// - Parameter known: the members to wait for. If it is `nil`, it is set to all members in the listing.
    func leaving(among children: [String], of known: inout Set<NodeName>?) -> Leaving {
        let isReady = children.contains(Self.readyName)
        let members = Self.members(children)
        let remaining = known.map { known in members.filter { known.contains($0) } } ?? members
        if known == nil { known = Set(members.map { NodeName($0) }) }
        guard let first = remaining.min(), let last = remaining.max() else {
            // If no members are present at all, delete a leftover `ready`: no other member will, and it cannot belong
            // to a new round.
            return .end(isReady && members.isEmpty ? [ready] : [])
        }
        guard remaining.contains(member) else { return .wait(for: first) }
        if remaining.count == 1 { return .end(isReady ? [own, ready] : [own]) }
        return first == member ? .wait(for: last) : .remove
    }
}
