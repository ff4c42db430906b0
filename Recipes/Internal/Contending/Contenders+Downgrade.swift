import ConclaveClient
import ConclaveCore

extension Contenders {
    /// Replaces a contender that stands as an exclusive one and holds, if only for reading, by a shared one with the
    /// same number, in one transaction.
    func downgrade(_ grant: LockGrant) async throws(ZooKeeperError) -> LockGrant {
        let old = grant.hold
        let name = try exclusiveName(
            of: old, or: "only a hold for writing, or one that can be upgraded, can be downgraded")
        let attempt = AttemptID(drawnBy: old.client)
        let number = ContenderName.digits(of: name.sequence)
        let newPath = node("_c_\(attempt.text)-\(ContenderKind.read.mark)\(number)")
        // The token stays: a new one would be above those of the writers that wait already, and so of later grants (S2).
        let new = try await old.change(
            to: HeldNode(parent: path, path: newPath, isShared: true),
            by: .create(newPath, identity, mode: .ephemeral, acl: acl))
        return grant.hold === new ? grant : LockGrant(new)
    }

    /// The name of a hold's node, if that stands in this queue as an exclusive one and the hold lasts.
    private func exclusiveName(of hold: Hold, or refusal: String) throws(ZooKeeperError) -> ContenderName {
        guard hold.parent.isSameNode(as: path), let name = ContenderName(NodeName(ofNodeAt: hold.path).text),
            !name.isShared
        else { throw ZooKeeperError(.badArguments, path: hold.path, message: refusal) }
        // Before the hold is confirmed: if its session has been replaced, it is over.
        let isOwn = hold.client === sessions.session
        try hold.confirm()
        guard isOwn else {
            throw ZooKeeperError(.badArguments, path: hold.path, message: "the grant belongs to another client")
        }
        return name
    }

    /// Waits until nobody is before a reader that stands in the queue as a writer; then it holds exclusively. `false`
    /// if a try has found others.
    func upgrade(
        _ grant: LockGrant, patience: AttemptPatience, deadline: Deadline
    ) async throws(ZooKeeperError) -> Bool {
        let hold = grant.hold
        let name = try exclusiveName(of: hold, or: "only a reader that was acquired as upgradable can be upgraded")
        let others = TaskHolds.names.subtracting([NodeName(name.text)])
        let isUpgraded: Bool
        do {
            isUpgraded = try await Attempt.run(hold.client, at: path, acl: acl, by: deadline, patience: patience) {
                attempt throws(ZooKeeperError) in
                try await waitForReaders(before: name, heldByTask: others, attempt)
            }
        } catch {
            if error.code == .holdLost { hold.lose(.nodeRemoved) }
            // Whatever else went wrong, the caller must not take itself for a reader.
            try hold.confirm()
            throw error
        }
        guard isUpgraded else { return false }
        hold.becomeExclusive()
        guard hold.isLive else { throw hold.lostError() }
        return true
    }

    /// Returns when nobody is before the own node, which stays whatever goes wrong; `false` if a try has found others.
    private func waitForReaders(
        before own: ContenderName, heldByTask others: Set<NodeName>, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> Bool {
        let ownPath = node(own.text)
        let removed = ZooKeeperError(.holdLost, path: ownPath, message: "the reader's node was removed")
        var foreignNodes = ForeignNodes()
        while true {
            do throws(ZooKeeperError) {
                let children = try await attempt.client.children(of: path).names
                try await foreignNodes.look(at: children, below: path, before: own, with: attempt.client)
                let names = foreignNodes.without(children)
                guard let place = QueuePlace(of: own, isShared: false, among: names, ownHolds: others) else {
                    throw removed
                }
                guard let predecessor = place.predecessor else {
                    if try await attempt.isWindowOpen() { return true }
                    continue
                }
                if attempt.isTry { return false }
                if place.isBehindOwnHold { throw ZooKeeperError(.selfDeadlock, path: path) }
                guard try await attempt.watchExists(node(predecessor.text)) != nil else { continue }
                guard try await attempt.watchExists(ownPath) != nil else { throw removed }
                _ = try await attempt.wait()
            } catch {
                if error.code == .noNode { throw removed }
                try await attempt.recover(from: error)
            }
        }
    }
}
