import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// Tracks the operations that delete a hold's node on purpose and put another in its place: a leader's hand-over or
/// announcement, and a writer's downgrade. Without this state the hold would report those deletions as a loss.
struct NodeReplacement: ~Copyable, Sendable {
    fileprivate enum State: UInt8, AtomicRepresentable { case none, handOver, modeChange }

    fileprivate let state = Atomic(State.none)
    fileprivate let isRecreationExpected = Atomic(false)
    /// The hold under which the scopes continue after a downgrade.
    fileprivate let successor = Mutex<Hold?>(nil)

    /// Whether a hand-over or a downgrade may have deleted the node.
    var isInProgress: Bool { state.load(ordering: .acquiring) != .none }

    /// Whether a candidate may have taken the leader's place.
    var isHandingOver: Bool { state.load(ordering: .acquiring) == .handOver }

    /// Whether an ``Announcement`` may have deleted the node and created it again under the same name.
    var mayRecreateNode: Bool { isRecreationExpected.load(ordering: .acquiring) }
}

extension Hold {
    /// From now on, the deletion of the node is a loss only if no node of the same name has taken its place.
    func expectRecreation() { replacement.isRecreationExpected.store(true, ordering: .releasing) }

    /// Returns whether a replacement explains the removal of the node, which is then no loss. During a hand-over the
    /// hold ends as released. During a downgrade the reply to the transaction decides what happens.
    func handleRemovalByReplacement() -> Bool {
        let state = replacement.state.load(ordering: .acquiring)
        if state == .handOver, finish(.released) { monitors.stop() }
        return state != .none
    }

    /// The hold that has replaced this one through a downgrade inside a scope, or else this hold.
    var latest: Hold { replacement.successor.withLock { $0 } ?? self }

    /// Waits until the hold ends, and returns the reason for a loss or `nil` for a release. After a downgrade inside a
    /// scope it goes on waiting for the new hold.
    func waitForLoss() async throws(CancellationError) -> HoldLoss? {
        _ = try await ending.wait()
        let latest = latest
        return latest === self ? loss : try await latest.waitForLoss()
    }

    /// Runs `body`, which offers the leader's place to a candidate and returns whether the candidate took it. If so,
    /// the hold ends as released. If `body` returns `false` or throws, the hold continues.
    func handOver(_ body: () async throws(ZooKeeperError) -> Bool) async throws(ZooKeeperError) {
        replacement.state.store(.handOver, ordering: .releasing)
        do {
            guard try await body() else { return cancelReplacement() }
        } catch {
            cancelReplacement()
            throw error
        }
        if finish(.released) { monitors.stop() }
    }

    /// Replaces the hold's node with `node` in one transaction. This hold ends as released, and its scopes continue
    /// under the returned hold.
    ///
    /// If the servers reject the transaction, this hold continues. If the outcome is unknown, either node may exist, so
    /// both are deleted and the hold ends. Running scopes see that as a loss.
    func change(to node: HeldNode, by create: WriteOperation) async throws(ZooKeeperError) -> Hold {
        if Task.isCancelled { throw ZooKeeperError(.cancelled, path: parent) }
        guard
            replacement.state.compareExchange(expected: .none, desired: .modeChange, ordering: .acquiringAndReleasing)
                .exchanged
        else { throw ZooKeeperError(.badArguments, path: path, message: "the hold is changing its mode already") }
        let discard: Cleaner.Work = { client throws(ZooKeeperError) in try await client.deleteIfPresent(node.path) }
        do {
            _ = try await guarded([create, .delete(path, version: nil)])
        } catch {
            cancelReplacement()
            if error.code == .holdLost { lose(.nodeRemoved) }
            guard error.isOutcomeUnknown, !error.isSessionOver else {
                throw error.code == .holdLost ? lostError() : error
            }
            if finish(scopes.isEntered ? .lost(.nodeRemoved) : .released) { monitors.stop() }
            // Delete the old node first. After that the transaction can no longer succeed and create the new node.
            client.cleaner.start { [path] client throws(ZooKeeperError) in
                try await client.deleteIfPresent(path)
                try await discard(client)
            }
            throw error
        }
        let new = Hold(
            client: client, nodes: [node], token: token, removal: .byName, recipeTrace: recipeTrace,
            scopes: scopes.isEntered ? scopes : HoldScopes())
        // End this hold under the mutex, so that a task that sees it ended also finds its successor.
        let isReplaced = replacement.successor.withLock { successor in
            guard finish(.released) else { return false }
            if new.scopes === scopes { successor = new }
            return true
        }
        guard isReplaced else {
            client.cleaner.start(discard)
            throw lostError()
        }
        monitors.stop()
        new.begin(ownWatch: nil)
        return new
    }

    /// Returns to normal monitoring. The node is checked again, because a deletion during the replacement was ignored.
    private func cancelReplacement() {
        replacement.state.store(.none, ordering: .releasing)
        monitorNode(path)
    }
}
