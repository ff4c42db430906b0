import ConclaveBackup
import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveTree

/// Opens a server's data directory: carries out the operator's decisions, recovers the files, and refuses data that
/// does not fit the configuration.
///
/// A decision is all or nothing. Every reason to refuse the start is checked before the decision changes a file, and
/// the decision is reported as soon as it has taken effect. After a crash, the next start completes or repeats it.
package struct DataOpener<D: Disk> {
    /// The data with which a server starts.
    package struct Opened {
        package var store: Store<D>
        package var found: MemberData
        package var loader: TreeLoader
        /// The tree from which the server continues.
        package var tree: DataTree
    }

    private let plan: StartPlan
    private let emptyLoader: TreeLoader
    private var files: StoppedDirectory<D>
    private var random: SeededRandom
    /// What the operator must be told, even if the start fails.
    package private(set) var warnings: [String] = []

    /// - Parameter loader: an empty loader, from which the tree is built.
    package init(_ plan: StartPlan, _ files: StoppedDirectory<D>, loader: TreeLoader, seed: UInt64) {
        self.plan = plan
        self.files = files
        emptyLoader = loader
        random = SeededRandom(seed: seed)
    }

    /// The disk as a failed start has left it.
    package var disk: D { files.disk }

    /// - Throws: the reason why the server must not start.
    package mutating func open() throws(StorageError) -> Opened {
        if try files.prepare() { warnings.append("this server has completed a decision that a crash had interrupted") }
        try files.checkLogs()
        var decisions = try takeDecisions()
        if decisions.keys.contains(.acceptLoss), !decisions.keys.contains(.giveUp), let data = try files.dataLeft() {
            // The file is removed when the start has succeeded, because a refused start changes no decision.
            decisions.removeValue(forKey: .acceptLoss)
            warnings.append("the decision accept-loss is ignored: \(data)")
        }
        if decisions.keys.contains(.continueAlone), plan.hasOtherVoters {
            // The other members would stop serving when they learn that a new history has replaced theirs.
            throw try refusal(
                "this server is to continue alone, but its configuration lists other voters", .otherVoters)
        }
        if !plan.hasOtherVoters, !decisions.keys.contains(.continueAlone) {
            try refuseFormerMember(Set(decisions.keys))
        }
        if case let terms?? = decisions[.recover] {
            if !terms.lacksLogs, let error = try files.missingLogs() {
                throw try refusal(error.description, .lostLogs)
            }
            try recover(terms)
        } else if decisions.keys.contains(.giveUp) || decisions.keys.contains(.acceptLoss) {
            try giveUp(awaitsHistory: plan.hasOtherVoters && !decisions.keys.contains(.acceptLoss))
        }
        try noteEpochs()
        let leavesEnsemble = decisions.keys.contains(.continueAlone) ? try ensembleRecord() != nil : false
        var opened = try load(leavesEnsemble: leavesEnsemble)
        files.disk = opened.store.disk
        do throws(StorageError) {
            defer { opened.store.disk = files.disk }
            try finish(&opened, Set(decisions.keys), leavesEnsemble: leavesEnsemble)
        } catch {
            opened.store.closeFiles()
            files.disk = opened.store.disk
            throw error
        }
        return opened
    }

    // MARK: Decisions

    /// Returns the decisions that apply to this history, and removes the others.
    private mutating func takeDecisions() throws(StorageError) -> [Decision: DecisionTerms?] {
        var decisions: [Decision: DecisionTerms?] = [:]
        for pending in try files.pendingDecisions() {
            let rival = Decision.allCases.first { decisions.keys.contains($0) && $0.excludes(pending.decision) }
            if let objection = pending.objection(at: plan.time)
                ?? rival.map({ "contradicts the decision \($0.rawValue)" })
            {
                try files.remove(pending.decision)
                warnings.append("the decision \(pending.decision.rawValue) is dropped, because it \(objection)")
            } else {
                decisions[pending.decision] = .some(pending.terms)
            }
        }
        return decisions
    }

    /// The error for a decision that does not fit the files or the configuration.
    private mutating func refusal(_ finding: String, _ obstacle: Remedy.Obstacle) throws(StorageError) -> StorageError {
        StorageError(.layout, finding).advising(.cancel(obstacle), for: try files.history())
    }

    /// Throws if a server that lists no other voter has been a member of an ensemble, beside which it would lead.
    private mutating func refuseFormerMember(_ decisions: Set<Decision>) throws(StorageError) {
        guard !decisions.contains(.acceptLoss) else { return }
        let (history, current, givesUp) = (try files.history(), try files.currentEpoch(), decisions.contains(.giveUp))
        // A crash can leave a restore without its epoch files, and a member with a promise but no current epoch.
        let epoch = try max(files.highestStoredEpoch(), history.record?.epoch ?? 0)
        let hasMet = history.record?.met != [] && epoch > 0 || plan.member == nil && current > 0
        let isMember = !givesUp && history.record?.deployment == .ensemble && hasMet
        guard isMember || history.mark.hasJoined && (current == 0 || givesUp) else { return }
        var loader = emptyLoader
        let intact = try (givesUp ? MemberData() : files.loadIntactPart(into: &loader)).recovered
        let hasData = isMember ? !intact.isBlank : intact.lastZxid > .zero
        if hasData, !isMember || plan.wasAgreedOn(in: loader.tree) { return }
        throw StorageError(
            .layout, "this server has been a member of an ensemble, and its configuration lists no other voter"
        ).advising(.listVoters(orElse: hasData ? .continueAlone : .acceptLoss), for: history)
    }

    /// - Parameter awaitsHistory: whether the server must get its next history from another server.
    private mutating func giveUp(awaitsHistory: Bool) throws(StorageError) {
        // The mark also shows that the disk has room for the empty files that follow.
        try remember(mustSkip: true)
        var warning: String?
        defer { if let warning { warnings.append(warning) } }
        try files.setAside(awaitsHistory: awaitsHistory) {
            warning = "this server has given up its data; the files are now in \($0)"
        }
    }

    /// Begins a new history with the intact part of this server's files, changed as a restore would change it.
    private mutating func recover(_ terms: DecisionTerms) throws(StorageError) {
        if let member = plan.member, !member.configuration.isVoter(member.id) {
            throw try refusal(
                "this server is to be recovered, but it is no voter, so the others could not elect it", .noVoter)
        }
        let copy = try SurvivingCopy(&files, loader: emptyLoader)
        let (snapshot, report) = try copy.rewrite(terms, at: plan.time)
        try remember(mustSkip: false)
        let id = ClusterID(random: random.next())
        let record = copy.successor(id, at: report.zxid, hasOtherVoters: plan.hasOtherVoters)
        var warning: String?
        defer { if let warning { warnings.append(warning) } }
        try files.replace(with: snapshot, record) { [last = copy.last] in
            warning =
                "this server was recovered, and begins a history with cluster id \(id) from its data (\(last)); later writes are lost, "
                + "all sessions have ended, and fencing tokens lie above \(report.zxid.rawValue); its old files are in \($0)"
        }
    }

    /// Stores the highest epoch that the files know, before a decision removes any of them.
    private mutating func remember(mustSkip: Bool) throws(StorageError) {
        var mark = try files.history().mark
        (mark.highest, mark.mustSkip) = (try files.highestEpoch(), mark.mustSkip || mustSkip)
        try files.save(mark)
    }

    /// The history record, if it describes the present files and these belong to an ensemble.
    private mutating func ensembleRecord() throws(StorageError) -> HistoryRecord? {
        let record = try files.history().record?.asFound(inEpoch: try files.currentEpoch())
        return record?.deployment == .ensemble ? record : nil
    }

    // MARK: Loading

    private mutating func load(leavesEnsemble: Bool) throws(StorageError) -> Opened {
        let isFounder = try files.isFounder()
        var (loader, recovery) = (emptyLoader, files.recovery)
        do throws(StorageError) {
            let (store, found) =
                if let id = plan.member?.id {
                    try recovery.open(member: id.rawValue, into: &loader)
                } else {
                    try recovery.openStandalone(into: &loader, leavesEnsemble: leavesEnsemble)
                }
            var opened = Opened(store: store, found: found, loader: loader, tree: loader.tree)
            guard plan.createsDatabase || isFounder, plan.discards(found, loader.tree) else { return opened }
            try opened.store.close()
            files.disk = opened.store.disk
        } catch {
            files.disk = recovery.disk
            throw error.isDamage ? try withAdvice(error) : error
        }
        // Loading has removed the file `initialize`, which the second load needs too.
        if isFounder { try files.markAsFounder() }
        try files.setAside(awaitsHistory: false) { _ in }
        return try load(leavesEnsemble: false)
    }

    /// Adds the advice for damage that no other server can repair.
    private mutating func withAdvice(_ error: StorageError) throws(StorageError) -> StorageError {
        let copy = try SurvivingCopy(&files, loader: emptyLoader)
        let intact = copy.end.zxid > .zero ? copy.end.description : nil
        return error.advising(.restoreOrRecoverAlone(keeping: intact), for: copy.found.history)
    }

    /// Refuses data that the server cannot start with, and then carries out the decisions that needed the open store.
    private mutating func finish(_ opened: inout Opened, _ decisions: Set<Decision>, leavesEnsemble: Bool)
        throws(StorageError)
    {
        warnings += opened.found.recovered.warnings
        if case .damaged(let error, _) = opened.found.soundness {
            guard plan.hasOtherVoters else { throw try withAdvice(error) }
            // A member must also heal if it cannot read the rest, as with swapped logs. It logs the damage itself.
            opened.found.lastIntactWrite = try? SurvivingCopy(&files, loader: emptyLoader).end
        }
        try StartPlan.refuse(opened.loader.problems)
        if leavesEnsemble, let parent = try ensembleRecord() { try continueAlone(after: parent) }
        if decisions.contains(.continueAlone) {
            try files.remove(paths: plan.storedLists)
            try files.remove(.continueAlone)
        }
        try files.remove(.acceptLoss)
        try advanceEpochs(&opened)
        let seed = opened.found.history.seed
        opened.found.history = try files.history()
        (opened.found.history.seed, opened.found.history.isTemporary) = (seed, plan.isTemporary)
        if plan.member != nil {
            let reached = max(opened.found.epochs.current, Int64(max(opened.found.recovered.lastZxid, .zero).epoch))
            opened.found.history.record?.deriveOrigin(reached: reached)
        }
        if let record = opened.found.history.record, record.isBegunByServer,
            record.ancestors.isEmpty || record.fork != nil,
            record.origin?.epoch ?? record.epoch >= FirstEpoch.margin, let file = try files.fileOfLowEpoch()
        {
            warnings.append(
                "\(file) is older than this server's history. If you have copied it here, its data may be ignored or mixed "
                    + "with other data: stop the server, move its version-2 folders away, and copy the files again")
        }
        opened.found.history.hadWrongDigest = !opened.loader.digestMismatches.isEmpty
        warnings += opened.loader.problems.map(\.description)
        warnings += opened.loader.digestMismatches.map {
            "replaying \($0.zxid): digest mismatch: found \($0.found), the log says \($0.expected)"
        }
    }

    private mutating func continueAlone(after parent: HistoryRecord) throws(StorageError) {
        try remember(mustSkip: true)
        let id = ClusterID(random: random.next())
        var record = HistoryRecord(.settled(id), .alone, epoch: try files.currentEpoch())
        (record.ancestors, record.isBegunByServer) = (parent.ancestorsOfSuccessor, true)
        try files.save(record)
        warnings.append("this server continues alone: its new cluster id \(id) replaces that of its ensemble")
    }

    // MARK: Epochs

    /// Brings the ``EpochMark`` up to date. A standalone server also moves to a ``FirstEpoch`` here if it needs one. A
    /// member does that in its next election.
    private mutating func advanceEpochs(_ opened: inout Opened) throws(StorageError) {
        let (history, recovered) = (try files.history(), opened.found.recovered)
        var mark = history.mark
        if plan.member != nil, !mark.mustSkip, case let epoch = opened.found.epochs.current, epoch > 0 {
            mark = mark.reaching(epoch, asMember: opened.found.hasOtherVoters || history.record == nil)
        }
        if plan.member == nil, var record = history.record {
            let isNew = recovered.lastZxid == .zero && record.epoch == 0 && !plan.isTemporary
            if isNew || mark.mustSkip {
                let known = mark.mustSkip || mark.highest > 0 ? mark.highest : nil
                record.epoch = max(record.epoch, FirstEpoch.choose(above: known, at: plan.time))
                try files.save(record)
                if recovered.lastZxid == .zero {
                    warnings.append(FirstEpoch.announcement(of: record.epoch, at: plan.time))
                } else if let warning = FirstEpoch.clockWarning(at: plan.time) {
                    warnings.append(warning)
                }
            }
            if record.epoch > 0 {
                try files.raiseEpochFiles(to: record.epoch)
                opened.tree.beginEpoch(at: Zxid(rawValue: record.epoch << 32))
                mark = mark.reaching(record.epoch, asMember: false)
            }
        }
        if !plan.hasOtherVoters { mark.hasJoined = false }
        if mark != history.mark { try save(mark) }
    }

    /// Stores what the history record knows about tokens in the mark, which outlives the record.
    ///
    /// A restored server skips epochs, because the clock or a member may know of higher tokens than the backup did.
    private mutating func noteEpochs() throws(StorageError) {
        let history = try files.history()
        var mark = history.mark
        mark.highest = max(mark.highest, history.record?.rivalEpoch ?? 0)
        if let epoch = try files.restoredEpoch() {
            (mark.highest, mark.mustSkip) = (max(mark.highest, epoch - FirstEpoch.margin), true)
        }
        if mark != history.mark { try save(mark) }
    }

    private mutating func save(_ mark: EpochMark) throws(StorageError) {
        do throws(StorageError) { try files.save(mark) } catch {
            // A server on a full disk must still start, so that it can purge. The next start writes the mark.
            guard error.code == .full, !mark.mustSkip else { throw error }
        }
    }
}
