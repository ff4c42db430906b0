import ConclaveBackup
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveTree

/// The intact part of a server's files, from which `conclave data recover` begins a new history. The command reads it
/// to tell the operator what will happen, and the server reads it again when it starts.
package struct SurvivingCopy {
    let found: MemberData
    let tree: DataTree
    let problems: [LoadProblem]
    /// The last intact transaction. Its zxid is -1 if no snapshot is intact.
    let end: HistorySummary.LastWrite
    private let highestEpoch: Int64

    /// The last write of a client. An earlier recovery that never had a quorum has added none.
    var last: HistorySummary.LastWrite { awaitedFork?.last ?? end }
    private var awaitedFork: HistoryFork? { found.history.record?.fork.flatMap { $0.awaitsQuorum ? $0 : nil } }

    /// Reads the files without changing any.
    ///
    /// - Parameter loader: an empty loader, from which the tree is built.
    init<D: Disk>(_ files: inout StoppedDirectory<D>, loader: TreeLoader) throws(StorageError) {
        var loader = loader
        found = try files.loadIntactPart(into: &loader)
        (tree, problems, highestEpoch) = (loader.tree, loader.problems, try files.highestEpoch())
        end = found.lastIntactWrite ?? .init(found.recovered.lastZxid, at: nil)
    }

    /// Reports what the server's next start will do to the copy, and notes in `terms` whether the logs are
    /// missing. It changes no file.
    package static func preview<D: Disk>(
        _ files: inout StoppedDirectory<D>, _ terms: inout DecisionTerms, at time: WallTime
    )
        throws(StorageError) -> RestoreReport
    {
        terms.lacksLogs = try files.missingLogs() != nil
        var options = TreeOptions()
        // The server's configuration is not known here. Without extended types, TTL nodes would count as ephemeral.
        options.extendedTypes = true
        return try SurvivingCopy(&files, loader: TreeLoader(options: options)).rewrite(terms, at: time).1
    }

    /// Ends all sessions, advances the numbers that were issued after this copy, and moves to a ``FirstEpoch``.
    /// - Throws: `.missing` if the directory has no data.
    func rewrite(_ terms: DecisionTerms, at time: WallTime) throws(StorageError) -> (TreeSnapshot, RestoreReport) {
        guard end.zxid > .zero else {
            throw StorageError(.missing, "this server has no intact data from which the ensemble could recover")
                .advising(.cancel(.noData), for: found.history)
        }
        try StartPlan.refuse(problems)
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
        let earlier = awaitedFork
        record.ancestors = (earlier == nil ? parent?.ancestorsOfSuccessor : parent?.ancestors) ?? []
        record.fork = HistoryFork(
            parent: earlier == nil ? parent?.claim.settledID : earlier?.parent, last: last, awaitsQuorum: hasOtherVoters
        )
        record.isBegunByServer = true
        return record
    }
}
