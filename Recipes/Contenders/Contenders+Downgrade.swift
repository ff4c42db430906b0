import ConclaveClient
import ConclaveCore

extension Contenders {
    /// Replaces the node of a writer or an upgradable reader with a reader's node of the same sequence number, in one
    /// transaction.
    func downgrade(_ grant: LockGrant) async throws(ZooKeeperError) -> LockGrant {
        let old = grant.hold
        let name = try exclusiveName(
            of: old, or: "only a hold for writing, or one that can be upgraded, can be downgraded")
        let attempt = AttemptID(drawnBy: old.client)
        let number = ContenderName.digits(of: name.sequence)
        let newPath = node("_c_\(attempt.text)-\(ContenderKind.read.mark)\(number)")
        // Keep the old token. A new one would exceed the tokens of the waiting writers, which are granted later.
        let new = try await old.change(
            to: HeldNode(parent: path, path: newPath, isShared: true),
            by: .create(newPath, identity(on: old.client), mode: .ephemeral, acl: acl))
        return grant.hold === new ? grant : LockGrant(new)
    }

    /// Returns the name of the hold's node. Throws unless the hold is live, belongs to this client and has an exclusive
    /// node in this queue.
    private func exclusiveName(of hold: Hold, or refusal: String) throws(ZooKeeperError) -> ContenderName {
        guard hold.parent.isSameNode(as: path), let name = ContenderName(NodeName(ofNodeAt: hold.path).text),
            !name.isShared
        else { throw ZooKeeperError(.badArguments, path: hold.path, message: refusal) }
        // Compare the sessions before confirming the hold, so that an expired and replaced session is reported as a
        // lost hold rather than as another client's grant.
        let isOwn = hold.client === sessions.session
        try hold.confirm()
        guard isOwn else {
            throw ZooKeeperError(.badArguments, path: hold.path, message: "the grant belongs to another client")
        }
        return name
    }

    /// Waits until no node precedes an upgradable reader, and then makes its hold exclusive. Returns `false` if a
    /// non-blocking attempt finds earlier readers.
    func upgrade(
        _ grant: LockGrant, patience: BlockingMode, deadline: Deadline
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
            // If the hold has ended, report that instead of the other error, so that the caller does not go on reading.
            try hold.confirm()
            throw error
        }
        guard isUpgraded else { return false }
        hold.becomeExclusive()
        guard hold.isLive else { throw hold.lostError() }
        return true
    }

    /// Waits until no node precedes `own`, which is never deleted here, even after an error. Returns `false` if a
    /// non-blocking attempt finds earlier readers.
    private func waitForReaders(
        before own: ContenderName, heldByTask others: Set<NodeName>, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> Bool {
        let ownPath = node(own.text)
        let removed = ZooKeeperError(.holdLost, path: ownPath, message: "the reader's node was removed")
        var foreignNodes = ForeignNodes()
        while true {
            do throws(ZooKeeperError) {
                let children = try await attempt.client.children(of: path).names
                try await foreignNodes.inspect(at: children, below: path, before: own, with: attempt.client)
                let names = foreignNodes.without(children)
                guard let place = ContenderPlace(of: own, isShared: false, among: names, ownHolds: others) else {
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
