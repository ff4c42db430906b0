import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import ConclaveWire

/// Runs the members of a ``StoppedEnsemble``, lets clients take tokens, and judges what the servers do.
final class RunningEnsemble {
    /// The members that serve under one leader.
    private struct Side {
        let leader: Int
        let members: [Int]
        let history: ClusterID?
    }

    /// The time after which members that can serve without an operator do so.
    static let electionMilliseconds: Int64 = 1_400

    /// A running member appears here as it was before its start, until ``refresh()`` or ``stop(_:)``.
    var state: StoppedEnsemble
    /// The states that a power failure can leave before the first client connects.
    private(set) var crashes: [StoppedEnsemble] = []
    private let ensemble: OperatedEnsemble
    private let trace: OperatorTrace?
    private var capturesCrashes: Bool
    private var refreshedAt: Int64?
    private var captured = [0, 0, 0]
    private var crashedMembers: [Int: StoppedMember] = [:]

    var servers: [OperatedServer] { ensemble.servers }
    var isWell: Bool { servers.allSatisfy(\.isServing) && sides.count == 1 }

    init(_ state: StoppedEnsemble, capturesCrashes: Bool = false, trace: OperatorTrace? = nil) {
        (self.state, self.capturesCrashes, self.trace) = (state, capturesCrashes, trace)
        let random = SeededRandom(seed: UInt64(state.time))
        // With these limits, a member that has lost data follows within 1.1 s or calls for the operator after 2.1 s. No
        // leader hangs here, so heartbeats can be rare.
        var settings = OperatorRun.Settings()
        (settings.initLimit, settings.syncLimit, settings.leaderTimeoutMilliseconds) = (2, 2, 8_000)
        ensemble = OperatedEnsemble(settings, random: random, machines: 3)
        ensemble.wallOrigin = state.time
        if trace != nil { ensemble.trace = [] }
        ensemble.onStored = { [unowned self] in captureCrashes(of: Int($0.id.rawValue) - 1) }
    }

    func run(_ step: OperatorStep) {
        let others = (0..<3).filter { $0 != step.member }
        let groups: [[Int]] =
            switch step.action {
            case .startOnly: [[step.member]]
            case .startWithout: [others]
            case .startLate: [others, [step.member]]
            default: [[0, 1, 2]]
            }
        for group in groups where state.broken == nil {
            start(group)
            let canServe = servers.count(where: \.isRunning) > 1 || state.members[group[0]].list != .all
            settle(within: canServe ? Self.electionMilliseconds : 0)
            if capturesCrashes { return }
            useAndJudge()
        }
    }

    /// Runs an empty member standalone, and lets a client store a node that is of no value to the operator.
    func tryAlone(_ index: Int) -> StoppedEnsemble {
        let list = exchange(&state.members[index].list, with: .standalone)
        start([index])
        settle(within: Self.electionMilliseconds)
        if takeToken(from: servers[index], creating: "/trial") == nil {
            fail(.adviceHelps, "a new server does not serve")
        }
        state.members[index].list = list
        return stopped()
    }

    /// Kills all servers, and returns the state that they leave behind.
    func stopped() -> StoppedEnsemble {
        for index in servers.indices { stop(index) }
        state.time = ensemble.moment.wall.milliseconds + 1_000
        note("all servers are stopped")
        return state
    }

    func note(_ text: @autoclosure () -> String) {
        guard let trace else { return }
        ensemble.note(text())
        for line in exchange(&ensemble.trace, with: []) ?? [] { trace.add("  " + line) }
    }

    func fail(_ promise: BrokenPromise.Promise, _ detail: String) {
        state.broken = state.broken ?? BrokenPromise(promise: promise, detail: detail)
    }

    // MARK: Processes

    /// - Returns: the errors of the members that refuse to start.
    @discardableResult
    func start(_ group: [Int]) -> [(member: Int, error: StorageError)] {
        state.closeRestore()
        advanceClockIfNoFileKnowsTheTokens(starting: group)
        // A member that has refused to start cannot share what it knows, so check again without it.
        defer { advanceClockIfNoFileKnowsTheTokens(starting: []) }
        return group.compactMap { index in start(index).map { (index, $0) } }
    }

    func stop(_ index: Int) {
        guard servers[index].isRunning else { return }
        ensemble.stop(servers[index], leaving: .everything)
        state.members[index].replace(servers[index].disk)
    }

    /// Reads the files of the running members again, if time has passed.
    func refresh() {
        guard exchange(&refreshedAt, with: ensemble.time) != ensemble.time else { return }
        for (index, server) in servers.enumerated() where server.isRunning {
            state.members[index].replace(server.disk.afterCleanEnd())
        }
    }

    /// Lets time pass until all running members serve, or `isDone`, or the limit is reached.
    func settle(within milliseconds: Int64, orUntil isDone: () -> Bool = { false }) {
        let end = ensemble.time + milliseconds
        ensemble.advance(50)
        while ensemble.time < end, ensemble.failure == nil, !isDone(),
            servers.contains(where: { $0.isRunning && !$0.isServing })
        { ensemble.advance(100) }
        if let failure = ensemble.failure { fail(.adviceHelps, failure.text) }
    }

    private func start(_ index: Int) -> StorageError? {
        let (server, before) = (servers[index], state.members[index])
        server.manner =
            switch before.list {
            case .all: .member(of: servers.map(\.id))
            case .onlyItself: .member(of: [server.id])
            case .standalone: before.isApache ? .aloneAsEarlierRelease : .alone
            }
        (server.disk, server.logDirectory, server.said) = (before.disk, before.logDirectory, [])
        server.isApache = before.isApache
        plantBug(in: server)
        server.disk.capturesCrashes = capturesCrashes
        let refusal = ensemble.start(server)
        for event in server.said where event.kind == .other && event.level == .warning {
            note("S\(server.id) has warned: \(event.message)")
        }
        guard let refusal else {
            noteDecisions(of: index)
            captureCrashes(of: index)
            return nil
        }
        if state.planted == .decidesBeforeRefusing, before.files.decisions.contains(.continueAlone) {
            server.manner = .alone
            ensemble.start(server)
            ensemble.stop(server, leaving: .everything)
        }
        state.members[index].replace(server.disk.afterCleanEnd())
        let (old, new) = (before.files, state.members[index].files)
        if old.id != new.id || old.writes != new.writes || old.decisions != new.decisions {
            fail(.decisionsAreWhole, "the refused start of server \(server.id) has changed its data or its decisions")
        }
        return refusal
    }

    private func plantBug(in server: OperatedServer) {
        switch state.planted {
        case .reusesEpochs: server.misread = { $0.history.mark.mustSkip = false }
        case .beginsWithMajority: server.misread = { if $0.soundness == .empty { $0.soundness = .whole } }
        case .hidesSnapshots: server.misread = { $0.lastIntactWrite = nil }
        case .forgetsRivalEpoch:
            guard var record = state.members[Int(server.id.rawValue) - 1].files.record, record.rivalEpoch > 0 else {
                return
            }
            var volume = Volume(disk: server.disk)
            record.rivalEpoch = 0
            // The disk has no faults.
            try? record.publish(in: "/data/" + FileName.versionDirectory, &volume)
            server.disk = volume.disk
        case .outvotesApache: server.misread = { $0.history.record?.origin = nil }
        case .forgetsLogDirectory where server.logDirectory == "/data":
            guard server.disk.contents(of: OperatedServer.folder + "conclave.logs") != nil else { return }
            for name in ["conclave.logs", FileName.member] { server.disk.lose(OperatedServer.folder + name) }
        default: break
        }
    }

    /// Records in the ledger the losses that are announced by the decisions that this start has carried out.
    private func noteDecisions(of index: Int) {
        let (server, before) = (servers[index], state.members[index])
        let decisions = before.files.decisions
        if decisions.contains(.giveUp) {
            if before.decidedFor != before.files.id {
                fail(.decisionsAreWhole, "server \(server.id) has given up other data than the operator meant")
            }
            let others = state.members.indices.filter { $0 != index }.map { state.members[$0].survivingWrites }
            state.ledger.forgiven.formUnion(
                others.reduce(WriteSet(first: state.ledger.writes.count)) { $0.subtracting($1) })
        }
        guard before.list != .all || !decisions.isEmpty else { return }
        let now = FileSummary(server.disk.afterCleanEnd(), logDirectory: before.logDirectory)
        if decisions.contains(.recover) || decisions.contains(.continueAlone), let id = now.id, id != before.files.id {
            state.ledger.promised[id] = before.files.writes
        }
        let beginsAnew = now.writes.isEmpty && (now.id == nil || now.id != before.files.id)
        guard before.list != .all, before.excuseAlone == nil || beginsAnew else { return }
        // A directory that remembers its ensemble needs a decision to begin alone.
        let mayBeginEmpty = before.past == .wiped || before.excuseAlone != nil || decisions.contains(.acceptLoss)
        if now.writes.isEmpty && mayBeginEmpty || decisions.contains(.continueAlone) {
            state.members[index].past = now.writes.isEmpty ? .beganAlone : .continuedAlone
            state.members[index].aloneSince = state.ledger.writes.count
        }
    }

    /// Advances the wall clock past the newest token's epoch, as the manual assumes it has. This happens only if some
    /// servers that can elect a leader have no file whose epoch comes within the margin of that token. Otherwise the
    /// clock stays behind, and the margin must suffice.
    private func advanceClockIfNoFileKnowsTheTokens(starting group: [Int]) {
        let running = servers.indices.filter { group.contains($0) || servers[$0].isRunning }.map { state.members[$0] }
        let listed = running.filter { $0.list == .all }
        let quorums = running.filter { $0.list != .all }.map { [$0] } + (listed.count > 1 ? [listed] : [])
        let newest = state.ledger.newestEpoch
        guard
            quorums.contains(where: {
                $0.allSatisfy { max($0.files.highestEpoch, $0.heardEpoch) + FirstEpoch.margin <= newest }
            }),
            case let steps = newest + 1 - FirstEpoch.choose(above: nil, at: ensemble.moment.wall), steps > 0
        else { return }
        ensemble.wallOrigin += steps * FirstEpoch.stepMilliseconds
        note("the clock passes epoch \(newest)")
    }

    private func captureCrashes(of index: Int) {
        guard capturesCrashes else { return }
        let images = servers[index].disk.captures.dropFirst(captured[index])
        captured[index] += images.count
        for survival in [Survival.nothing, .everything] where !images.isEmpty {
            var crashed = state
            crashed.time = ensemble.moment.wall.milliseconds + 1_000
            for other in servers.indices where other != index && servers[other].isRunning {
                crashed.members[other] = member(other, with: servers[other].disk.afterCrash(survival, seed: 0)).member
            }
            var previous: Int?
            for image in images {
                let (member, hash) = member(index, with: image.afterCrash(survival, seed: 0))
                crashed.members[index] = member
                if exchange(&previous, with: hash) != hash { crashes.append(crashed) }
            }
        }
    }

    private func member(_ index: Int, with disk: SimulatedDisk) -> (member: StoppedMember, hash: Int) {
        let hash = disk.contentHash &+ index
        if let known = crashedMembers[hash] { return (known, hash) }
        var member = state.members[index]
        member.replace(disk)
        crashedMembers[hash] = member
        return (member, hash)
    }

    // MARK: Clients and judges

    /// The groups of members that serve under one leader each. Single servers come first.
    private var sides: [Side] {
        var sides: [Side] = []
        for (index, server) in servers.enumerated() where server.isServing {
            if state.members[index].list != .all {
                sides.insert(Side(leader: index, members: [index], history: historyOnDisk(index)), at: 0)
            } else if server.replica?.servingRole == .leader {
                let members = servers.indices.filter {
                    servers[$0].isServing && state.members[$0].list == .all
                        && servers[$0].replica?.leaderID == server.id
                }
                sides.append(Side(leader: index, members: members, history: historyOnDisk(index)))
            }
        }
        return sides
    }

    private func historyOnDisk(_ index: Int) -> ClusterID? {
        var decisions = PendingDecisions(dataDirectory: "/data", disk: servers[index].disk)
        // The disk has no faults, and a server without a readable record has no cluster id.
        return (try? decisions.history())?.claim.id
    }

    /// Lets a client take a token from every leader, and checks the first three promises.
    func useAndJudge() {
        checkApacheMembers()
        let sides = sides
        var acknowledging: [Side] = []
        for side in sides {
            let missing = missingWrites(of: side)
            guard let token = takeToken(from: servers[side.leader], creating: WriteSet.paths[state.ledger.writes.count])
            else { continue }
            acknowledging.append(side)
            judge(side, missing: missing, token: token)
        }
        // Each leader beyond the first must be a single server that has an excuse.
        let excuses = acknowledging.map(excuseAlone)
        if excuses.count(where: { $0 == nil }) > 1 {
            let leaders = acknowledging.map { $0.leader + 1 }
            state.broken = BrokenPromise(promise: .oneLeader, detail: "servers \(leaders) acknowledge writes")
        }
        if acknowledging.count > 1 { state.excuses.formUnion(excuses.compactMap(\.self)) }
        for side in acknowledging where side.members.count > 1 {
            for index in side.members { (state.members[index].past, state.members[index].isTrial) = (.ordinary, false) }
            for index in servers.indices where servers[index].isRunning && state.members[index].list == .all {
                let id = state.members[index].files.id
                guard side.members.contains(index) || id != nil && id != side.history else { continue }
                state.members[index].heardEpoch = Int64(state.ledger.writes.last?.token.epoch ?? 0)
            }
        }
        guard state.takesSnapshots else { return }
        for server in servers where server.isServing {
            server.replica?.handle(.snapshotWanted, at: ensemble.moment)
            ensemble.serve(server)
        }
        ensemble.advance(50)
    }

    /// Checks that Apache's members still have their writes. No excuse applies, because they keep no copy of data that
    /// a leader replaces.
    private func checkApacheMembers() {
        for (server, member) in zip(servers, state.members) where member.isApache && server.isServing {
            let lost = member.files.writes.subtracting(server.replica.map { WriteSet(in: $0.tree) } ?? [])
            if !lost.isEmpty { fail(.writesStay, "Apache's server \(server.id) has lost the writes \(lost.numbers)") }
        }
    }

    private func missingWrites(of side: Side) -> WriteSet {
        side.members.reduce(into: []) { missing, index in
            let served = servers[index].replica.map { WriteSet(in: $0.tree) } ?? []
            missing.formUnion(state.ledger.owed(by: side.history).subtracting(served))
        }
    }

    private func judge(_ side: Side, missing: WriteSet, token: Zxid) {
        var used: Set<Excuse> = []
        for number in missing.numbers {
            guard let excuse = excuseForLoss(of: number, by: side) else {
                return fail(.writesStay, "server \(side.leader + 1) leads without write \(number)")
            }
            used.insert(excuse)
        }
        // Only an ensemble's loss is forgiven, because a single server's tree says nothing about what the ensemble must
        // still have.
        if side.members.count > 1 { state.ledger.forgiven.formUnion(missing) }
        for number in state.ledger.rivals(of: token) {
            guard let excuse = excuseForIgnoring(number, by: side) else {
                let earlier = state.ledger.writes[number].token
                return fail(.tokensRise, "server \(side.leader + 1) issues \(token) after \(earlier)")
            }
            used.insert(excuse)
            if side.members.count > 1 { state.ledger.overtaken.insert(WriteSet(only: number)) }
        }
        state.excuses.formUnion(used)
        let excuse = excuseAlone(side) ?? (used.contains(.oldCopyInQuorum) ? .oldCopyInQuorum : nil)
        state.ledger.add(.init(token: token, history: side.history, excuse: excuse))
    }

    private func takeToken(from server: OperatedServer, creating path: NodePath) -> Zxid? {
        guard let connection = server.replica?.connectionOpened(peer: "c:1", peerAddress: "c", at: ensemble.moment)
        else { return nil }
        var decoder = FrameDecoder()
        ensemble.onOutput = { if $0 === server, $1 == connection { decoder.append($2.span) } }
        let bytes = WriteLedger.session(creating: path)
        server.replica?.received(bytes.span, on: connection, at: ensemble.moment)
        ensemble.serve(server)
        ensemble.advance(20)
        // The first frame answers the connect request. A write without a readable answer was not acknowledged.
        guard (try? decoder.nextFrame()) != nil, let range = try? decoder.nextFrame() else { return nil }
        var reader = ByteReader(decoder.buffer, in: range)
        guard let header = try? ReplyHeader(from: &reader), header.error == .ok else { return nil }
        note("S\(server.id) acknowledges the write of \(path) with token \(header.zxid)")
        return header.zxid
    }

    // MARK: Excuses

    private func excuseAlone(_ side: Side) -> Excuse? {
        state.members[side.leader].list == .all ? nil : state.members[side.leader].excuseAlone
    }

    /// The excuse for a side that has neither the write with this number nor a token above it.
    private func excuseForIgnoring(_ number: Int, by side: Side) -> Excuse? {
        let (write, members) = (state.ledger.writes[number], side.members.map { state.members[$0] })
        if let excuse = excuseAlone(side), number >= members[0].aloneSince, write.history != side.history {
            return excuse
        }
        let isHeard = servers.indices.contains {
            servers[$0].isRunning && state.members[$0].list == .all && state.members[$0].files.writes.has(number)
        }
        switch write.excuse {
        case .oldCopyInQuorum: if write.history == side.history { return write.excuse }
        case .emptyServerListsItself: if write.history != side.history { return write.excuse }
        case .continuedAloneUnheard: if write.history != side.history, !isHeard { return write.excuse }
        case .wipedMajority, .noDataLeft, nil: break
        }
        let hasOldCopy = members.contains { $0.past == .oldCopy && $0.files.id == side.history }
        // An old copy that has fetched the write, but crashed before it stored the leader's epoch, still votes as
        // before.
        let isKnown = members.contains {
            $0.survivingWrites.has(number) && !$0.files.lacksLogs
                && ($0.past != .oldCopy || $0.files.epochs[1] >= write.token.epoch)
        }
        let oldCopies = members.count {
            $0.past == .oldCopy && $0.files.id == side.history && !$0.survivingWrites.has(number)
        }
        return hasOldCopy && !isKnown || oldCopies > 1 ? .oldCopyInQuorum : nil
    }

    private func excuseForLoss(of number: Int, by side: Side) -> Excuse? {
        if let excuse = excuseForIgnoring(number, by: side) { return excuse }
        // Empty members may later follow a server that began alone, as they do when a single server grows into an
        // ensemble.
        let founder = side.members.map { state.members[$0] }.first {
            $0.past == .beganAlone && ($0.list != .all || $0.files.id == side.history)
        }
        if founder != nil, state.ledger.writes[number].history != side.history { return .emptyServerListsItself }
        let heard = servers.indices.filter { servers[$0].isRunning && state.members[$0].list == .all }
        guard heard.allSatisfy({ state.members[$0].survivingWrites.isEmpty }) else { return nil }
        if heard.count == 3 { return .noDataLeft }
        let wiped = side.members.map { state.members[$0] }.filter { $0.past == .wiped }
        return wiped.count > 1 && wiped.contains { $0.isFounder || $0.isTrial || $0.isApache } ? .wipedMajority : nil
    }
}
