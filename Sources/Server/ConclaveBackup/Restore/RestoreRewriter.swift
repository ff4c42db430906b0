import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveTree
import RecipeLayouts

/// Turns a past state into one from which servers can safely continue. Every change is applied as a transaction with
/// the new zxid, so the digest and the quotas stay correct.
///
/// Node versions get no safety margin, because recipes give them a meaning: queues count deliveries with them, and
/// two-phase commits count their steps.
package struct RestoreRewriter {
    private var tree: DataTree
    private var report: RestoreReport

    init(_ tree: DataTree, _ report: RestoreReport) {
        self.tree = tree
        self.report = report
    }

    /// Rewrites a member's own tree for `conclave data recover`. The numbers that were issued after it are unknown, so
    /// only the margin covers them.
    package static func rewrite(_ tree: DataTree, inEpoch epoch: Int64, _ terms: DecisionTerms, at time: WallTime)
        -> (TreeSnapshot, RestoreReport)
    {
        var report = RestoreReport()
        (report.moment, report.timeMilliseconds) = (tree.lastProcessed, time.milliseconds)
        (report.zxid, report.record.margin) = (Zxid(epoch: UInt32(clamping: epoch), counter: 1), terms.margin)
        var numbers = HighWaterMarks(at: tree)
        numbers.noteEnd(tree)
        var rewriter = RestoreRewriter(tree, report)
        rewriter.endSessions()
        rewriter.advanceNumbers(numbers, idPaths: terms.idPaths)
        return rewriter.finish()
    }

    /// Closes all sessions, because a revived session would hold locks that other clients have acquired since.
    mutating func endSessions() {
        (report.endedSessions, report.removedEphemerals) = (tree.sessions.count, tree.ephemeralCount)
        for session in Set(tree.sessions.keys).union(tree.sessionsWithEphemerals).sorted() {
            apply(.closeSession(paths: nil), as: session)
        }
    }

    mutating func advanceNumbers(_ numbers: HighWaterMarks, idPaths: [NodePath]) {
        let margin = report.record.margin
        for (path, highest) in numbers.counters.sorted(by: { $0.key < $1.key }) {
            guard tree.find(path) != nil || numbers.laterNodes[path] != nil else { continue }
            guard sequence(first: path, next: \.parent).contains(where: idPaths.contains) else {
                report.otherCounters.append(path)
                continue
            }
            guard add(path, isCounter: true, numbers), let node = tree.find(path) else { continue }
            var writer = ByteWriter()
            writer.writeInt64(highest + margin * RestoreOptions.blockFactor)
            apply(.setData(path: path, data: writer.bytes, version: tree.stat(of: node).version &+ 1))
            report.raisedCounters.append(path)
        }
        for path in numbers.sequenceParents.sorted()
        where numbers.laterNodes[path]?.isContainer == false && !isBuiltIn(path) {
            _ = add(path, isCounter: false, numbers)
        }
        for (path, acl) in numbers.pinned.sorted(by: { $0.key < $1.key }) {
            let pin = path.appending(RecipeMarks.pinName.utf8)
            guard let node = tree.find(path), tree.storedStat(of: node).owner != 0, tree.find(pin) == nil else {
                continue
            }
            create(pin, form: .create, acl: acl, parentChildCreates: -1)
        }
        for (path, highest) in numbers.sequences.sorted(by: { $0.key < $1.key })
        where tree.find(path) != nil && !isBuiltIn(path) {
            let next = Int32(clamping: Int64(highest) + margin)
            if next == .max { report.exhausted.append(path) }
            // Only a create advances a parent's sequence counter, so create a temporary child and delete it again.
            var child = path.appending("restore".utf8)
            while tree.find(child) != nil { child = NodePath(utf8: child.utf8 + "-".utf8) }
            create(child, form: .create, acl: .open, parentChildCreates: next)
            apply(.delete(path: child))
        }
    }

    mutating func finish() -> (TreeSnapshot, RestoreReport) {
        // Clear `/zookeeper/config`, so that clients are not directed to the old servers. The new servers fill it from
        // their own configuration.
        tree.installConfiguration([], version: .zero, timeMilliseconds: report.timeMilliseconds)
        tree.beginEpoch(at: report.zxid)
        report.nodes = tree.nodeCount
        return (TreeSnapshot(tree), report)
    }

    private func isBuiltIn(_ path: NodePath) -> Bool { sequence(first: path, next: \.parent).contains("/zookeeper") }

    /// Recreates a node that was created after the restore point, and its missing ancestors.
    /// - Returns: whether the node now exists.
    private mutating func add(_ path: NodePath, isCounter: Bool, _ numbers: HighWaterMarks) -> Bool {
        var missing: [(NodePath, HighWaterMarks.LaterNode)] = []
        for step in sequence(first: path, next: \.parent) where tree.find(step) == nil {
            // Do not recreate a node that had data, because an empty node would be a value that no client wrote.
            guard let node = numbers.laterNodes[step], !node.hasData || isCounter && step == path else {
                report.notAdded.append(path)
                return false
            }
            missing.append((step, node))
        }
        for (step, node) in missing.reversed() {
            create(step, form: node.isContainer ? .container : .create, acl: node.acl, parentChildCreates: -1)
            report.added.append(step)
        }
        return true
    }

    private mutating func create(_ path: NodePath, form: CreateChange.Form, acl: [ACL], parentChildCreates: Int32) {
        let change = CreateChange(
            form: form, path: path, data: [], acl: acl, isEphemeral: false, parentChildCreates: parentChildCreates)
        apply(.create(change))
    }

    private mutating func apply(_ change: Change, as session: SessionID = .none) {
        var effects = TreeEffects(isRecording: false)
        let header = TransactionHeader(
            session: session, cxid: 0, zxid: report.zxid, timeMilliseconds: report.timeMilliseconds)
        tree.apply(Transaction(header: header, change: change), effects: &effects)
    }
}
