import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// Tracks the operations that delete a hold's node on purpose and put another in its place: a leader's hand-over or
/// announcement, and a writer's downgrade. Without this state the hold would report those deletions as a loss.
struct NodeReplacement: ~Copyable, Sendable {
    /// The number of hand-overs whose calls are running or have succeeded.
    fileprivate let handOvers = Atomic(0)
    /// The number of hand-overs whose offer a candidate may accept or have accepted. An offer can outlast its call.
    fileprivate let openOffers = Atomic(0)
    fileprivate let isChangingMode = Atomic(false)
    fileprivate let isRecreationExpected = Atomic(false)
    /// The hold under which the scopes continue after a downgrade.
    fileprivate let successor = Mutex<Hold?>(nil)

    /// Whether a hand-over or a downgrade may have deleted the node.
    var isInProgress: Bool { handOvers.load(ordering: .acquiring) > 0 || isChangingMode.load(ordering: .acquiring) }

    /// Whether a candidate may have taken the leader's place, or readers may have joined a writer that downgrades.
    var mayHaveAdmittedOthers: Bool {
        openOffers.load(ordering: .acquiring) > 0 || isChangingMode.load(ordering: .acquiring)
    }

    /// Whether an ``Announcement`` may have deleted the node and created it again under the same name.
    var mayRecreateNode: Bool { isRecreationExpected.load(ordering: .acquiring) }
}

extension Hold {
    /// From now on, the deletion of the node is a loss only if no node of the same name has taken its place.
    func expectRecreation() { replacement.isRecreationExpected.store(true, ordering: .releasing) }

    /// Returns whether a replacement explains the removal of the node, which is then no loss. During a hand-over the
    /// hold ends as released. During a downgrade the reply to the transaction decides what happens.
    func handleRemovalByReplacement() -> Bool {
        guard replacement.handOvers.load(ordering: .acquiring) > 0 else { return replacement.isInProgress }
        if finish(.released) { monitors.stop() }
        return true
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
    /// the hold ends as released. Otherwise the hold continues.
    ///
    /// If `body` throws, the candidate may still take over. The hold is then not valid until `withdraw` has succeeded
    /// and the hold's node has been seen afterwards. A cancelled call leaves that work to a background task.
    ///
    /// - Parameter withdraw: makes sure that the offer is gone. It is repeated after a lost connection.
    func handOver(
        _ body: () async throws(ZooKeeperError) -> Bool, afterError withdraw: @escaping Cleaner.Work
    ) async throws(ZooKeeperError) {
        replacement.openOffers.add(1, ordering: .acquiringAndReleasing)
        replacement.handOvers.add(1, ordering: .acquiringAndReleasing)
        do {
            guard try await body() else {
                replacement.openOffers.subtract(1, ordering: .acquiringAndReleasing)
                return endHandOver()
            }
        } catch {
            endHandOver()
            guard !error.isSessionOver else { throw error }
            let withdrawal = client.cleaner.start { [self] client throws(ZooKeeperError) in
                try await withdraw(client)
                // If the node is gone, its monitor ends the hold.
                guard try await client.exists(path) != nil else { return }
                replacement.openOffers.subtract(1, ordering: .acquiringAndReleasing)
            }
            if error.code != .cancelled { await client.wait(for: withdrawal) }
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
            !replacement.isChangingMode.exchange(true, ordering: .acquiringAndReleasing)
        else { throw ZooKeeperError(.badArguments, path: path, message: "the hold is changing its mode already") }
        let discard: Cleaner.Work = { client throws(ZooKeeperError) in try await client.deleteIfPresent(node.path) }
        do {
            _ = try await guarded([create, .delete(path, version: nil)])
        } catch {
            guard error.isOutcomeUnknown, !error.isSessionOver else {
                endModeChange()
                if error.code == .holdLost { lose(.nodeRemoved) }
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

    /// Returns to normal monitoring. The node is checked again, because a deletion during the hand-over was ignored.
    private func endHandOver() {
        replacement.handOvers.subtract(1, ordering: .acquiringAndReleasing)
        monitorNode(path)
    }

    /// Returns to normal monitoring after a rejected downgrade, like ``endHandOver()``.
    private func endModeChange() {
        replacement.isChangingMode.store(false, ordering: .releasing)
        monitorNode(path)
    }
}
