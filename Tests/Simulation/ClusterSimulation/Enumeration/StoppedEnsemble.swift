import ConclaveBackup
import ConclaveCore
import ConclaveSimulator
import ConclaveStartup
import ConclaveStorage

/// The state between two operator steps: three stopped members, a backup, old disk copies and the clients' writes. It
/// is a value, so sequences with a common prefix share it.
struct StoppedEnsemble: Sendable {
    /// 2027-01-01 00:00:00 UTC, in milliseconds since 1970.
    private static let firstDay: Int64 = 1_798_761_600_000

    var members = (0..<3).map(StoppedMember.init)
    var ledger = TokenLedger()
    /// The wall clock, in milliseconds since 1970.
    var time = firstDay
    var excuses: Set<Excuse> = []
    var broken: BrokenPromise?
    private(set) var planted: OperatorBug?
    private var oldCopies: [SimulatedDisk] = []
    /// The writes that the newest of the old copies has.
    private var oldWrites = WriteSet(first: 1)
    private var backup = SimulatedDisk()
    /// The record of the restore that is under way. Consecutive restores without a start between them count as the
    /// directories of one `restore --servers 3`.
    private var openRestore: RestoreRecord?
    private var restores = 0
    private var isAged = false
    /// Whether the members write a snapshot after each write.
    private(set) var takesSnapshots = false

    /// An ensemble that has had three leaders. The backup and the old copies are from the first leader's time, and
    /// member 3 has missed the third leader and its writes.
    static func initial(planted: OperatorBug?, isApache: Bool = false, logDirectory: String = "/data")
        -> StoppedEnsemble
    {
        var state = StoppedEnsemble()
        for index in state.members.indices {
            state.members[index].isApache = isApache
            state.members[index].replace(state.members[index].disk, logDirectory: logDirectory)
        }
        state.takesSnapshots = logDirectory != "/data"
        state = state.after(OperatorStep(.start))
        state.oldCopies = state.members.map(\.disk)
        do throws(StorageError) {
            var folder = BackupFolder("/backup", disk: SimulatedDisk())
            _ = try folder.prepare()
            try folder.publish(BackupCatalog())
            let source = LiveDataReader(dataDirectory: "/data", logDirectory: logDirectory, disk: state.members[0].disk)
            var copier = try BackupCopier(from: source, to: folder)
            try copier.copy(now: WallTime(milliseconds: state.time))
            state.backup = copier.folder.disk
        } catch { preconditionFailure("the backup of a healthy member failed: \(error)") }
        state = state.after(OperatorStep(.start)).after(OperatorStep(.startWithout, 2))
        precondition(state.members.map(\.files.writes.newest) == [2, 2, 1], "the first three starts did not serve")
        state.planted = planted
        return state
    }

    // MARK: Steps

    /// Whether the enumeration tries a step in this state. Beside Apache's members it only starts servers and replaces
    /// the disks of Conclave's, because Apache's server has no defence against an operator's mistakes.
    func allows(_ step: OperatorStep, isFirst: Bool) -> Bool {
        if step.action.isOpening { return isFirst }
        if step.action == .loseLogs { return members[step.member].logDirectory != "/data" }
        // Elsewhere these shortcuts would only reach deeper states sooner, and multiply the work.
        if step.action == .wipeOthers || step.action == .startMuchLater { return isAged }
        guard members.contains(where: \.isApache), !step.action.isStart else { return true }
        // Such a member has replaced a disk already. Once emptied, it votes at once, so a second loss could go
        // unnoticed.
        if members.contains(where: { $0.isApache && $0.isTrial }) { return false }
        return !members[step.member].isApache && [.wipe, .wipeVersion2, .tryAlone].contains(step.action)
    }

    /// Returns the state after a step that no crash interrupts.
    func after(_ step: OperatorStep, trace: OperatorTrace? = nil) -> StoppedEnsemble {
        guard step.action.isStart else {
            var next = self
            next.change(step, trace: trace)
            return next
        }
        let running = RunningEnsemble(self, trace: trace)
        running.run(step)
        return running.stopped()
    }

    /// Returns the states that a power failure can leave at each disk operation of the step, both with and without the
    /// unsynced data.
    func crashes(in step: OperatorStep) -> [StoppedEnsemble] {
        if step.action == .start || step.action == .startOnly {
            let running = RunningEnsemble(self, capturesCrashes: true)
            running.run(step)
            return running.crashes
        }
        guard step.action.decision != nil || step.action == .cancel || step.action == .restore else { return [] }
        var (next, seen) = (self, Set<Int>())
        let images = next.change(step, capturesCrashes: true).flatMap { image in
            [Survival.nothing, .everything].map { image.afterCrash($0, seed: 0) }
        }
        return images.filter { seen.insert($0.contentHash).inserted }.map { disk in
            var crashed = next
            crashed.members[step.member].replace(disk)
            return crashed
        }
    }

    /// Takes a step other than a start. A command that refuses to run changes nothing.
    /// - Returns: the captured crashes.
    @discardableResult
    mutating func change(_ step: OperatorStep, capturesCrashes: Bool = false, trace: OperatorTrace? = nil)
        -> [SimulatedDisk]
    {
        let index = step.member
        var disk = members[index].disk
        disk.capturesCrashes = capturesCrashes
        do throws(StorageError) {
            switch step.action {
            case .recover, .continueAlone, .giveUp, .acceptLoss, .cancel:
                return try decide(step.action.decision, index, disk)
            case .restore: return try restore(index, disk)
            case .restoreAll:
                var next = self
                for index in members.indices { _ = try next.restore(index, members[index].disk) }
                self = next
            case .wipe: members[index].wipe(index)
            case .tryAlone, .triedApache:
                members[index].wipe(index)
                members[index].isApache = step.action == .triedApache
                self = RunningEnsemble(self, trace: trace).tryAlone(index)
                members[index].isTrial = true
            case .unwrittenApache:
                var unused = StoppedEnsemble()
                for other in members.indices { unused.members[other].isApache = true }
                let running = RunningEnsemble(unused, trace: trace)
                running.start(Array(members.indices))
                running.settle(within: RunningEnsemble.electionMilliseconds)
                members[index] = running.stopped().members[index]
                members[index].isTrial = true
            case .staleApache:
                for other in members.indices where other != index { change(OperatorStep(.restore, other)) }
                self = after(OperatorStep(.startWithout, index), trace: trace)
                members[index].replace(disk.removing("/data/conclave.").removing(OperatedServer.folder + "conclave."))
                members[index].isApache = true
            case .migrateFirst, .migrateOthers:
                self = .initial(planted: planted, isApache: true)
                for other in members.indices {
                    members[other].isApache = (other == index) == (step.action == .migrateOthers)
                }
            case .separateLogs: self = .initial(planted: planted, logDirectory: StoppedMember.separateLogs)
            case .loseLogs: members[index].replace(disk.removing(StoppedMember.separateLogs + "/"))
            case .age: (time, isAged) = (time + 30 * 86_400_000, true)
            case .wipeOthers: for other in members.indices where other != index { members[other].wipe(other) }
            case .startMuchLater:
                let others = members.indices.filter { $0 != index }
                if others.allSatisfy({ members[$0].past == .wiped }) {
                    for other in others { members[other].permitFirstStart() }
                }
                for action in [OperatorStep.Action.startWithout, .startWithout, .startLate] {
                    self = after(OperatorStep(action, index), trace: trace)
                }
            case .outliveDisks:
                (oldCopies, oldWrites) = (members.map(\.disk), members[0].files.writes)
                for action in [OperatorStep.Action.wipeOthers, .recover, .start] {
                    self = after(OperatorStep(action, 2), trace: trace)
                }
            case .wipeVersion2:
                members[index].replace(disk.removing(OperatedServer.folder))
                // Neither a trial nor Apache's server leaves anything of the ensemble outside that folder.
                let isBare = members.contains(where: \.isApache) && members[index].disk.paths.count == 1
                if members[index].isTrial || isBare { members[index].past = .wiped }
                if members[index].past == .oldCopy { members[index].past = .ordinary }
            case .oldCopy:
                members[index].wipe(index)
                members[index].replace(oldCopies[index])
                members[index].past = .oldCopy
            case .moveLogs: members[index].moveLogs()
            case .oldConfiguration: members[index].replace(disk, logDirectory: "/data")
            case .listNone: members[index].list = .standalone
            case .listSelf: members[index].list = .onlyItself
            case .listAll: members[index].list = .all
            case .start, .startOnly, .startWithout, .startLate: preconditionFailure("\(step) needs running servers")
            }
        } catch { trace?.add("the command refuses: \(error)") }
        return []
    }

    /// Records the open restore in the backup, so that the next restore chooses higher zxids.
    mutating func closeRestore() {
        guard let record = openRestore.take() else { return }
        var folder = BackupFolder("/backup", disk: backup)
        do { try folder.publish(record) } catch { preconditionFailure("a disk without faults failed: \(error)") }
        (backup, restores) = (folder.disk, restores + 1)
    }

    /// Does what `conclave data` does. A `decision` of `nil` stands for `cancel`.
    private mutating func decide(_ decision: Decision?, _ index: Int, _ disk: SimulatedDisk) throws(StorageError)
        -> [SimulatedDisk]
    {
        var terms = DecisionTerms()
        var files = StoppedDirectory(
            disk: disk, dataDirectory: "/data", logDirectory: members[index].files.logDirectory)
        if decision == .acceptLoss, let objection = try files.objectionToAcceptingLoss() { throw objection }
        if decision == .recover {
            _ = try SurvivingCopy.preview(&files, &terms, at: WallTime(milliseconds: time))
        }
        var decisions = PendingDecisions(dataDirectory: "/data", disk: disk)
        if let decision { try decisions.record(decision, terms) } else { try decisions.cancel() }
        if decision == .giveUp { members[index].decidedFor = members[index].files.id }
        members[index].replace(decisions.disk.afterCleanEnd())
        return decisions.disk.captures
    }

    /// Empties `version-2`, and restores the member as `conclave restore --servers 3` does.
    private mutating func restore(_ index: Int, _ old: SimulatedDisk) throws(StorageError) -> [SimulatedDisk] {
        let giveUp = "/data/" + Decision.giveUp.fileName
        let keepsGiveUp = planted == .keepsDecisionAcrossRestore && old.contents(of: giveUp) != nil
        var volume = Volume(disk: old.removing(OperatedServer.folder))
        if keepsGiveUp { volume.disk.lose(giveUp) }
        // The simulated disk renames no folders, so the restore finds an empty `version-2`, as with a mount point.
        try volume.createDurableDirectory("/data/" + FileName.versionDirectory)
        volume.disk.capturesCrashes = old.capturesCrashes
        let shared = SharedDisk(volume.disk)
        let target = RestoredDirectory(
            "/data", serverID: Int64(index + 1), voters: planted == .restoresWithoutVoters ? [] : [1, 2, 3])
        try target.checkIsFree(on: shared)
        var (reader, order) = (try BackupReader(BackupFolder("/backup", disk: backup)), RestoreOptions())
        order.takesUnconfirmed = true
        let (snapshot, report) = try reader.restore(order)
        let id = ClusterID(random: UInt64(bitPattern: report.zxid.rawValue))
        var folder = BackupFolder("/backup", disk: backup)
        try target.stage(snapshot, as: id, from: try folder.history(), on: shared)
        try target.publish(on: shared)
        var disk = shared.disk.afterCleanEnd()
        if keepsGiveUp { disk.put([], at: giveUp) }
        members[index].replace(disk)
        if members[index].past == .oldCopy { members[index].past = .ordinary }
        openRestore = report.record
        ledger.promised[id] = WriteSet(first: 1)
        return shared.disk.captures
    }

    // MARK: Merging

    /// A hash by which equivalent states are merged. It ignores the order of the members, random ids, and the number of
    /// consecutive writes with the same fate. Of the epochs it keeps only their order and their distances in thousands.
    var key: Int {
        let ranked = Set(members.flatMap(\.files.epochs) + [0, ledger.newestEpoch]).sorted()
        let orders = [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]]
        let traits = members.map { [$0.files.kinds, $0.past.rawValue, $0.list.rawValue].hashValue }
        return orders.filter { traits[$0[0]] <= traits[$0[1]] && traits[$0[1]] <= traits[$0[2]] }
            .map { key(of: $0.map { members[$0] }, ranked) }.reduce(.max, min)
    }

    private func key(of members: [StoppedMember], _ ranked: [Int64]) -> Int {
        let origin = FirstEpoch.choose(above: nil, at: WallTime(milliseconds: Self.firstDay))
        let margins = { (epoch: Int64) in epoch == 0 ? -1 : (epoch - origin + FirstEpoch.margin / 2) / FirstEpoch.margin
        }
        var (hasher, ids) = (Hasher(), [ledger.writes.first?.history])
        func add<Value: Hashable>(_ values: Value...) { for value in values { hasher.combine(value) } }
        func add(id: ClusterID?) {
            if !ids.contains(id) { ids.append(id) }
            add(id == nil ? nil : ids.firstIndex(of: id))
        }
        let clock = FirstEpoch.choose(above: nil, at: WallTime(milliseconds: time))
        add(margins(clock), margins(ledger.newestEpoch))
        add(clock > ledger.newestEpoch, openRestore == nil, isAged, takesSnapshots)
        add(oldWrites.rawValue)
        add(restores, excuses.hashValue, ranked.firstIndex(of: ledger.newestEpoch))
        for member in members {
            let (files, record) = (member.files, member.files.record)
            add(member.list.rawValue, member.past.rawValue, files.kinds, files.decisions.hashValue)
            add(member.logDirectory, files.logDirectory)
            add(files.isInterrupted, files.mark.hasJoined, files.mark.mustSkip, record?.claim.settledID == nil)
            add(record?.fork?.awaitsQuorum, record?.met?.isEmpty, member.isApache, member.isTrial)
            add(record?.deployment.rawValue)
            for id in [files.id, record?.successor, record?.fork?.parent] + (record?.ancestors ?? []) { add(id: id) }
            for epoch in files.epochs { add(ranked.firstIndex(of: epoch)) }
            for epoch in files.epochs + [files.mark.highest, record?.rivalEpoch ?? 0] { add(margins(epoch)) }
        }
        let sets = members.flatMap { [$0.files.writes, ledger.owed(by: $0.files.id)] } + [ledger.forgiven]
        var previous: (Int, Excuse?) = (-1, nil)
        for (number, write) in ledger.writes.enumerated() {
            // The backup and the old copies hold the first write, so it is never merged with a later one.
            let fate = (sets.reduce(number == 0 ? 1 : 0) { 2 * $0 + ($1.has(number) ? 1 : 0) }, write.excuse)
            guard fate != previous else { continue }
            add(fate.0, fate.1.hashValue)
            previous = fate
        }
        return hasher.finalize()
    }
}

extension SimulatedDisk {
    /// A hash of the names and contents of all files but temporary ones.
    var contentHash: Int {
        var hasher = Hasher()
        for path in paths where !path.hasSuffix(FileName.temporarySuffix) {
            hasher.combine(path)
            hasher.combine(block: contents(of: path) ?? [])
        }
        return hasher.finalize()
    }
}

/// The log of what happened in one sequence.
final class OperatorTrace {
    private(set) var lines: [String] = []

    func add(_ line: String) { lines.append(line) }
}
