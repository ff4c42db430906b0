import ConclaveBackup
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// The intact part of a server's files, from which `conclave data recover` begins a new history. The command reads it
/// to tell the operator what will happen, and the server reads it again when it starts.
package struct SurvivingCopy {
    let found: MemberData
    let tree: DataTree
    /// The last transaction that the copy has.
    let last: HistorySummary.LastWrite
    private let highestEpoch: Int64

    /// Reads the files without changing any.
    ///
    /// - Parameter loader: an empty loader, from which the tree is built.
    /// - Throws: `.missing` if the directory has no data.
    init<D: Disk>(_ files: inout StoppedDirectory<D>, loader: TreeLoader) throws(StorageError) {
        var timed = TimedLoader(loader: loader)
        found = try files.loadIntactPart(into: &timed)
        guard found.recovered.lastZxid > .zero else {
            throw StorageError(
                .missing, "this server has no intact data from which the ensemble could recover",
                advice:
                    "Choose the server for which 'conclave data show' prints the highest zxid, or restore a backup. "
                    + "To withdraw a decision here, run: " + found.history.cancelCommand)
        }
        try StartPlan.refuse(timed.loader.problems)
        tree = timed.loader.tree
        highestEpoch = try files.highestEpoch()
        let record = found.history.record
        if let fork = record?.fork, fork.awaitsQuorum {
            last = fork.last
        } else {
            last = .init(found.recovered.lastZxid, at: timed.lastTime ?? found.recovered.snapshotTime)
        }
    }

    /// Reports what the server's next start will do to the copy. It changes no file.
    package static func preview<D: Disk>(_ files: inout StoppedDirectory<D>, _ terms: DecisionTerms, at time: WallTime)
        throws(StorageError) -> RestoreReport
    {
        var options = TreeOptions()
        // The server's configuration is not known here. Without extended types, TTL nodes would count as ephemeral.
        options.extendedTypes = true
        return try SurvivingCopy(&files, loader: TreeLoader(options: options)).rewrite(terms, at: time).1
    }

    /// Ends all sessions, advances the numbers that were issued after this copy, and moves to a ``FirstEpoch``.
    func rewrite(_ terms: DecisionTerms, at time: WallTime) -> (TreeSnapshot, RestoreReport) {
        let epoch = FirstEpoch.choose(above: max(highestEpoch, Int64(max(terms.above, .zero).epoch)), at: time)
        return RestoreRewriter.rewrite(tree, inEpoch: epoch, terms, at: time)
    }

    /// The record of the history that begins with this copy at `zxid`.
    func successor(_ id: ClusterID, at zxid: Zxid, hasOtherVoters: Bool) -> HistoryRecord {
        let parent = found.history.record
        var record = HistoryRecord(
            .settled(id), hasOtherVoters ? .ensemble : .onlyVoter, epoch: Int64(zxid.epoch),
            met: hasOtherVoters ? nil : [])
        // A history that never had a quorum is unknown to the other members, so a second recovery has the same parent.
        let earlier = parent?.fork.flatMap { $0.awaitsQuorum ? $0 : nil }
        record.ancestors = (earlier == nil ? parent?.ancestorsOfSuccessor : parent?.ancestors) ?? []
        record.fork = HistoryFork(
            parent: earlier == nil ? parent?.claim.settledID : earlier?.parent, last: last, awaitsQuorum: hasOtherVoters
        )
        record.isBegunByServer = true
        return record
    }
}

/// A tree loader that also notes the time of the last transaction.
private struct TimedLoader: RecoveryTarget {
    var loader: TreeLoader
    private(set) var lastTime: WallTime?

    init(loader: TreeLoader) { self.loader = loader }

    mutating func beginSnapshot() { loader.beginSnapshot() }

    mutating func session(_ session: SessionID, timeoutMilliseconds: Int32) {
        loader.session(session, timeoutMilliseconds: timeoutMilliseconds)
    }

    mutating func acl(key: Int64, _ acl: [ACL]) { loader.acl(key: key, acl) }

    mutating func node(path: Span<UInt8>, data: Span<UInt8>?, aclKey: Int64, stat: StoredStat) -> Bool {
        loader.node(path: path, data: data, aclKey: aclKey, stat: stat)
    }

    mutating func endSnapshot(zxid: Zxid, digest: (zxid: Zxid, digest: TreeDigest)?) {
        loader.endSnapshot(zxid: zxid, digest: digest)
    }

    mutating func replay(_ transaction: Transaction) {
        loader.replay(transaction)
        lastTime = WallTime(milliseconds: transaction.header.timeMilliseconds)
    }
}
