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

    /// The hold that has taken its place in a scope, or this one.
    var latest: Hold { replacement.successor.withLock { $0 } ?? self }

    /// Waits for the end; `nil` stands for a release. A change of the mode in a scope is no end.
    func waitForLoss() async throws(CancellationError) -> HoldLoss? {
        _ = try await ending.wait()
        let latest = latest
        return latest === self ? loss : try await latest.waitForLoss()
    }

    /// Runs something after which another client may stand in the place of the own node; `true` if it does: then the hold
    /// has been given up. Else, and if the body throws, the hold goes on.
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

    /// Puts another node in the place of the own one, in one transaction. The hold is given up, and its scopes go on under the
    /// one that is returned.
    ///
    /// If the servers refuse, the hold goes on. If the outcome is unknown it ends, for either node may stand: for its scopes as
    /// a loss.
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
            guard error.isOutcomeUnknown else { throw error.code == .holdLost ? lostError() : error }
            if finish(scopes.isEntered ? .lost(.nodeRemoved) : .released) { monitors.stop() }
            // The old one first: then the transaction has been performed, or never will be.
            client.cleaner.start { [path] client throws(ZooKeeperError) in
                try await client.deleteIfPresent(path)
                try await discard(client)
            }
            throw error
        }
        let new = Hold(
            client: client, nodes: [node], token: token, removal: .byName, recipeTrace: recipeTrace,
            scopes: scopes.isEntered ? scopes : HoldScopes())
        // Under the lock: whoever sees this one ended finds the next.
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

    /// The look-out may have kept silent about a removal.
    private func cancelReplacement() {
        replacement.state.store(.none, ordering: .releasing)
        monitorNode(path)
    }
}
