import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage

/// The simulated human operator of an ``OperatorRun``.
struct Operator {
    private enum Step: CaseIterable {
        case restoreOne, rollBackOne, rollBackMajority, swapTwo, copyToAll, wipeOne, wipeMajority, startWithoutList
        case startWithoutListEarlier, grow, shrinkAndReturn
    }

    private let ensemble: OperatedEnsemble
    private let ledger: WriteLedger
    private var random: SeededRandom
    private var members: [OperatedServer] = []
    /// Copies of all disks, like the snapshots of virtual machines.
    private var copies: [SimulatedDisk] = []
    /// Whether the operator has done something after which acknowledged writes may no longer be served.
    private var mayLose = false
    /// A server that runs standalone beside the ensemble.
    private var stray: OperatedServer?
    private(set) var steps: [String] = []

    init(_ ensemble: OperatedEnsemble, _ ledger: WriteLedger, random: SeededRandom) {
        self.ensemble = ensemble
        self.ledger = ledger
        self.random = random
    }

    /// - Returns: how many acknowledged writes are no longer served in the end, but are preserved in files.
    mutating func work() -> Int {
        members = Array(ensemble.servers.prefix([1, 1, 3, 3, 3, 5][random.index(below: 6)]))
        let isAlone = members.count == 1 && random.chance(perMille: 500)
        let alone: OperatedServer.Manner = random.chance(perMille: 500) ? .alone : .aloneAsEarlierRelease
        for server in members { server.manner = isAlone ? alone : .member(of: members.map(\.id)) }
        startAll()
        mend(needsPerson: false)
        for _ in 0..<random.between(1...3) where ensemble.failure == nil {
            pass(2_000)
            copies = ensemble.servers.map { $0.disk.afterCrash(.everything, seed: 0) }
            live()
            let possible = members.count == 1 ? [Step.grow] : Step.allCases.filter { $0 != .grow || members.count < 5 }
            let step = possible[random.index(below: possible.count)]
            steps.append("\(step)")
            ensemble.note("OPERATOR: \(step)")
            let needsPerson = take(step)
            if needsPerson { live() }
            mend(needsPerson: needsPerson)
        }
        for _ in 0..<20 {
            ensemble.advance(100)
            ledger.compareTrees()
        }
        mend(needsPerson: false)
        guard let leader = members.first(where: { $0.replica?.servingRole == .leader }) else { return 0 }
        return ledger.conclude(at: leader, mayLose: mayLose)
    }

    // MARK: Time

    /// Lets clients write for a random time of at most `most` milliseconds.
    private mutating func pass(_ most: Int64) {
        let end = ensemble.time + random.magnitude(1...most)
        while ensemble.time < end, ensemble.failure == nil {
            let server = ensemble.servers[random.index(below: ensemble.servers.count)]
            ledger.write(at: server, isStray: server === stray)
            ensemble.advance(min(end - ensemble.time, random.between(1...100)))
            ledger.compareTrees()
        }
    }

    /// Lets clients write, while now and then a server dies and comes back.
    private mutating func live() {
        for _ in 0..<random.between(0...2) {
            pass(3_000)
            let server = some(1)[0]
            ensemble.stop(server)
            pass(3_000)
            start(server)
        }
        pass(3_000)
    }

    private mutating func some(_ count: Int) -> [OperatedServer] {
        var rest = members
        return (0..<count).map { _ in rest.remove(at: random.index(below: rest.count)) }
    }

    private func start(_ server: OperatedServer) {
        guard let error = ensemble.start(server) else { return }
        ensemble.fail("a member starts", "server \(server.id): \(error)")
    }

    private mutating func startAll() {
        for server in some(members.count) where !server.isRunning {
            start(server)
            pass(2_000)
        }
    }

    // MARK: Steps

    /// - Returns: whether the servers may need the operator's help after this step.
    private mutating func take(_ step: Step) -> Bool {
        let majority = members.count / 2 + 1
        switch step {
        case .restoreOne: replaceDisks(some(1)) { [copies, seed = random.next()] in Self.restored(copies[$0], seed) }
        case .rollBackOne, .rollBackMajority:
            mayLose = true
            replaceDisks(some(step == .rollBackOne ? 1 : majority)) { [copies] in copies[$0] }
        case .wipeOne:
            replaceDisks(some(1)) { _ in SimulatedDisk() }
            return false
        case .wipeMajority:
            mayLose = true
            replaceDisks(some(majority)) { _ in SimulatedDisk() }
        case .swapTwo:
            let two = some(2)
            for server in two { ensemble.stop(server) }
            (two[0].disk, two[1].disk) = (two[1].disk, two[0].disk)
            startAll()
            return false
        case .copyToAll:
            mayLose = true
            for server in members { ensemble.stop(server) }
            let source = some(1)[0]
            let (disk, wasWhole) = (
                source.disk, source.disk.contents(of: OperatedServer.folder + FileName.healing) == nil
            )
            replaceDisks(members) { _ in disk }
            return !wasWhole
        case .startWithoutList, .startWithoutListEarlier: standAlone(some(1)[0], isEarlier: step != .startWithoutList)
        case .grow: return grow()
        case .shrinkAndReturn: shrinkAndReturn()
        }
        return true
    }

    /// Replaces the disks of these servers and restarts them. The other servers may be unreachable meanwhile.
    private mutating func replaceDisks(_ servers: [OperatedServer], with disk: (Int) -> SimulatedDisk) {
        for server in servers { ensemble.stop(server) }
        for server in servers { server.disk = disk(Int(server.id.rawValue) - 1) }
        ledger.writeOff(replaced: servers)
        let others = members.map(\.id).filter { id in !servers.contains { $0.id == id } }
        if servers.count > 1, random.chance(perMille: 500) { ensemble.setAway(others) }
        startAll()
        if !ensemble.away.isEmpty { live() }
        ensemble.setAway([])
    }

    /// Returns the disk as a restore leaves it: with an earlier state, a much later epoch and a new cluster id.
    private static func restored(_ copy: SimulatedDisk, _ seed: UInt64) -> SimulatedDisk {
        var disk = copy.removing(OperatedServer.folder + "conclave.")
        let accepted = disk.contents(of: OperatedServer.folder + FileName.acceptedEpoch) ?? []
        let epoch = (Int(String(decoding: accepted, as: UTF8.self)) ?? 0) + 10_000
        for name in [FileName.acceptedEpoch, FileName.currentEpoch] {
            disk.put(Array("\(epoch)".utf8), at: OperatedServer.folder + name)
        }
        var volume = Volume(disk: disk)
        // This disk has no faults, so the write cannot fail.
        try? HistoryRecord(.settled(ClusterID(random: seed)), .ensemble).publish(in: "/data/version-2", &volume)
        return volume.disk
    }

    private mutating func standAlone(_ server: OperatedServer, isEarlier: Bool) {
        let manner = server.manner
        ensemble.stop(server)
        server.manner =
            isEarlier ? .aloneAsEarlierRelease : random.chance(perMille: 500) ? .alone : .member(of: [server.id])
        // The server keeps its cluster id and gains transactions, so it may be elected when it returns.
        if isEarlier { mayLose = true }
        if let refusal = ensemble.start(server) {
            if refusal.description.contains(Decision.continueAlone.rawValue), random.chance(perMille: 700) {
                server.disk.lose(OperatedServer.folder + FileName.history)
                ensemble.start(server)
            }
        } else if !isEarlier, ensemble.settings.planted == nil {
            ensemble.fail("a member's data does not stand alone by accident", "server \(server.id) has started")
        }
        stray = server
        pass(4_000)
        ensemble.stop(server)
        (server.manner, stray) = (manner, nil)
        start(server)
    }

    /// One member continues alone and takes writes. Then all members get the old list again, and the others return with
    /// their old disks.
    private mutating func shrinkAndReturn() {
        // The survivor may lack the newest writes.
        mayLose = true
        ensemble.advance(2_000)
        for server in members { ensemble.stop(server) }
        let survivor = some(1)[0]
        survivor.manner = random.chance(perMille: 500) ? .alone : .member(of: [survivor.id])
        survivor.decide(.continueAlone)
        start(survivor)
        pass(4_000)
        ensemble.stop(survivor)
        survivor.manner = .member(of: members.map(\.id))
        startAll()
        ensemble.advance(5_000)
        for stale in members where stale !== survivor {
            if stale.isServing, ensemble.settings.planted == nil {
                ensemble.fail("a replaced history is not served", "server \(stale.id) serves beside its successor")
            }
            ensemble.stop(stale)
            stale.decide(.giveUp)
            start(stale)
        }
        mend(needsPerson: ensemble.settings.planted != nil)
    }

    /// Grows the ensemble by restarting its servers with a longer list. This is safe only if the ensemble had one
    /// server, and that server is restarted first.
    private mutating func grow() -> Bool {
        let old = members
        members = Array(ensemble.servers.prefix(old.count == 1 && random.chance(perMille: 700) ? 3 : 5))
        let isInOrder = random.chance(perMille: 500)
        let isSafe = isInOrder && old.count == 1
        if !isSafe { mayLose = true }
        for server in isInOrder ? members : some(members.count) {
            ensemble.stop(server)
            server.manner = .member(of: members.map(\.id))
            start(server)
            pass(4_000)
        }
        return !isSafe
    }

    // MARK: Messages

    private var isWell: Bool {
        members.allSatisfy { $0.isServing && $0.replica?.leaderID == members[0].replica?.leaderID }
    }

    /// Waits until all members serve, and follows the advice in their messages while they do not.
    private mutating func mend(needsPerson: Bool) {
        for _ in 0..<8 {
            for _ in 0..<120 where !isWell && ensemble.failure == nil {
                ensemble.advance(125)
                ledger.compareTrees()
            }
            guard !isWell, ensemble.failure == nil else { return }
            guard needsPerson else { break }
            answer()
        }
        let waiting = members.filter { !$0.isServing }.map { "\($0.id): \($0.said.last?.message ?? "")" }
        ensemble.fail(needsPerson ? "the messages lead out" : "no person is needed where nothing is lost", "\(waiting)")
    }

    private mutating func answer() {
        let calls = members.filter { !$0.isServing }.compactMap { server in
            let call = server.said.last { [.cannotHeal, .following, .leading].contains($0.kind) }
            return call?.kind == .cannotHeal
                ? call.flatMap { server.remedies[$0] }.map { (server: server, remedy: $0) } : nil
        }
        // A whole copy asks for its own recovery if the others have begun a history without transactions.
        if let server = calls.first(where: { call in
            guard case .recover(nil, _) = call.remedy else { return false }
            return call.server.replica?.isHealing == false
        })?.server {
            return recover(server)
        }
        let named = members.filter { $0.replica?.clusterID != nil }
        let chosen = named.first(where: \.isServing) ?? (named.isEmpty ? nil : named[random.index(below: named.count)])
        let others = calls.filter {
            [.join, .choose].contains($0.remedy) && $0.server.replica?.clusterID != chosen?.replica?.clusterID
        }
        .compactMap { call in call.server.replica?.clusterID.map { (server: call.server, id: $0) } }
        for (server, id) in others {
            ensemble.note("OPERATOR: gives up history \(id) on server \(server.id)")
            ensemble.stop(server)
            server.decide(.giveUp)
            start(server)
        }
        guard others.isEmpty, chosen?.isServing != true else { return }
        for call in calls {
            if case .recover(let id, _) = call.remedy {
                return recover(members.first { $0.id == id } ?? call.server)
            }
        }
        if calls.contains(where: { $0.remedy == .restoreOrBeginEmpty }) { beginEmpty() }
    }

    private mutating func recover(_ server: OperatedServer) {
        ensemble.note("OPERATOR: recovers server \(server.id)")
        mayLose = true
        ensemble.stop(server)
        // The command refuses a server that has given up its data since the advice was logged.
        var files = StoppedDirectory(disk: server.disk, dataDirectory: "/data", logDirectory: server.logDirectory)
        if (try? files.dataLeft()) != nil { server.decide(.recover) }
        start(server)
    }

    private mutating func beginEmpty() {
        ensemble.note("OPERATOR: accepts the loss on all servers")
        mayLose = true
        for server in members { ensemble.stop(server) }
        for server in members {
            server.decide(.acceptLoss)
            start(server)
        }
    }
}
