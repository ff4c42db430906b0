import ConclaveConsensus
import ConclaveCore
import ConclaveSimulator
import ConclaveStartup
import ConclaveStorage
import ConclaveTree
import TestLanes
import Testing

@Suite(.aside) struct DataOpenerTests {
    private var server = StandaloneStarts()

    @Test("The first epoch, taken from the clock, keeps tokens below 2^53 until 2065 and exceeds any known epoch")
    func firstEpoch() {
        let endOf2064 = WallTime(milliseconds: 2_997_993_600_000)
        #expect(FirstEpoch.choose(above: nil, at: endOf2064) << 32 < 1 << 53)
        #expect(FirstEpoch.choose(above: 7, at: StandaloneStarts.newYear) == 52_560)
        #expect(FirstEpoch.choose(above: 52_560, at: StandaloneStarts.newYear) == 53_560)
        #expect(FirstEpoch.choose(above: nil, at: WallTime(milliseconds: .min)) == 1)
        #expect(FirstEpoch.choose(above: .max, at: WallTime(milliseconds: .max)) < Int32.max)
    }

    @Test("A new history is announced once, starts in an epoch taken from the clock, and keeps it across restarts")
    mutating func newHistory() throws {
        server.disk = try server.open().store.disk.afterCleanEnd()
        #expect(server.warnings.count == 1 && server.warnings[0].contains("begins a new history"))
        server.time = WallTime(milliseconds: server.time.milliseconds + 86_400_000)
        #expect(try server.write("a").token == Zxid(epoch: 52_560, counter: 1))
        #expect(try server.write("b").token == Zxid(epoch: 52_560, counter: 2) && server.warnings.isEmpty)
    }

    @Test("Fencing tokens still rise after the data folder is lost, or after the volume is lost and time has passed")
    mutating func totalLoss() throws {
        let first = try server.write("a").token
        var other = server
        other.lose(under: "/data/version-2")
        #expect(try other.write("a").token > first)
        server.disk = SimulatedDisk()
        server.time = WallTime(milliseconds: server.time.milliseconds + FirstEpoch.stepMilliseconds)
        #expect(try server.write("a").token > first)
    }

    @Test(
        "An operator's decision interrupted by a crash is completed once, keeps the old log and raises the tokens",
        arguments: [Decision.recover, .giveUp, .acceptLoss])
    mutating func crashes(decision: Decision) throws {
        try server.write("a")
        let (last, firstLog) = (try server.write("b").token, server.disk.contents(of: server.logs[0]))
        server.disk.lose(decision == .acceptLoss ? SimulatedDisk.folder + "snapshot.0" : server.logs[1])
        try server.disk.record(decision)
        server.disk.capturesCrashes = true
        let moments = try server.open().store.disk.captures
        #expect(moments.count > 10)
        for (index, moment) in moments.enumerated() {
            for survival in sample(of: Survival.allCases, turn: index) {
                server.disk = moment.afterCrash(survival, seed: UInt64(index))
                let (token, before) = try server.write("c")
                #expect(
                    token.epoch > last.epoch && before == (decision == .recover ? ["a"] : []), "\(index) \(survival)")
                #expect(server.files.values.contains(firstLog))
                #expect(try server.write("b").before.contains("c"), "\(index) \(survival)")
            }
        }
    }

    @Test("A server with intact data ignores accept-loss, and its refusal to start names recover")
    mutating func dataLeft() throws {
        for name in ["a", "b"] { try server.write(name) }
        server.disk.lose(server.logs[1])
        try server.disk.record(.acceptLoss)
        let error = #expect(throws: StorageError.self) { try server.open() }
        #expect(error?.description.contains("conclave data recover") == true)
        #expect(server.warnings.contains { $0.contains("accept-loss is ignored") })
        try server.disk.record(.recover)
        #expect(try server.write("c").before == ["a"])
        #expect(server.disk.contents(of: "/data/" + Decision.acceptLoss.fileName) == nil)
    }

    @Test("Despite db.autocreate=false, a member is empty instead of blank after accept-loss, and after later starts")
    mutating func blankMember() throws {
        let list = try EnsembleConfiguration(text: "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2")
        var plan = StartPlan(member: .init(1, of: list), at: server.time)
        plan.createsDatabase = false
        for soundness in [DataIntegrity.blank, .empty, .empty] {
            let opened = try server.open(plan: plan)
            #expect(opened.found.soundness == soundness)
            server.disk = opened.store.disk.afterCleanEnd()
            if soundness == .blank { try server.disk.record(.acceptLoss) }
        }
    }

    @Test("A damaged member can continue alone after it has been recovered and started once")
    mutating func damagedMemberAlone() throws {
        server.disk = try ReplicaRing.written().disk(1).afterCleanEnd()
        try server.disk.spoil(node: 3)
        try server.disk.record(.recover)
        let list = try EnsembleConfiguration(text: "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2")
        let recovered = try server.open(plan: StartPlan(member: .init(1, of: list), at: server.time))
        server.disk = recovered.store.disk.afterCleanEnd()
        try server.disk.record(.continueAlone)
        #expect(try server.open().tree.nodeCount == recovered.tree.nodeCount)
        #expect(server.warnings.contains { $0.contains("continues alone") })
    }

    @Test(
        "An operator's decision that was recorded for another history is dropped with a warning",
        arguments: Decision.allCases)
    mutating func otherHistory(decision: Decision) throws {
        try server.write("a")
        try server.disk.record(decision)
        server.lose(under: "/data/version-2")
        var other = server
        other.disk = SimulatedDisk()
        let last = try other.write("b").token
        for (path, bytes) in other.files { server.disk.put(bytes ?? [], at: path) }
        let (token, before) = try server.write("c")
        #expect(before == ["b"] && token.epoch == last.epoch)
        #expect(server.warnings.count == 1 && server.warnings[0].contains("\(decision.rawValue) is dropped"))
    }

    @Test("An operator's decision is dropped with a warning if the server restarts after the decision's deadline")
    mutating func lapsed() throws {
        try server.write("a")
        var (decisions, terms) = (PendingDecisions(dataDirectory: "/data", disk: server.disk), DecisionTerms())
        terms.deadline = WallTime(milliseconds: server.time.milliseconds - 1)
        try decisions.record(.giveUp, terms)
        server.disk = decisions.disk
        #expect(try server.write("b").before == ["a"] && server.warnings[0].contains("give-up is dropped"))
    }

    @Test(
        "A standalone start that refuses a member's incomplete files changes none of them",
        arguments: [Decision.continueAlone, .recover])
    mutating func refusedStart(decision: Decision) throws {
        server.disk = try ReplicaRing.written().disk(1).afterCleanEnd()
        server.disk.lose(SimulatedDisk.firstLog)
        try server.disk.record(decision)
        let before = server.files
        #expect(throws: StorageError.self) { try server.open() }
        #expect(server.files == before)
    }

    @Test("A member's intact files are refused to a standalone server, and the error names continue-alone")
    mutating func formerMember() throws {
        server.disk = try ReplicaRing.written().disk(1).afterCleanEnd()
        let error = #expect(throws: StorageError.self) { try server.open() }
        #expect(error?.description.contains("conclave data continue-alone") == true)
    }

    @Test(
        "An epoch that is taken from a clock before the release, or decades after it, draws a warning",
        arguments: [(-57, true), (1, false), (19, false), (69, true)] as [(Int64, Bool)])
    mutating func clock(years: Int64, warns: Bool) throws {
        server.time = WallTime(milliseconds: (Release.day.number + 365 * years) * 86_400_000)
        for name in ["a", "b"] {
            try server.write(name)
            #expect(server.warnings.contains { $0.contains("check the clock") } == warns)
            try server.disk.record(.recover)
        }
    }

    @Test("A server warns of an older log that was copied among its files")
    mutating func copiedFiles() throws {
        try server.write("a")
        try server.disk.record(.recover)
        try server.write("b")
        #expect(!server.warnings.contains { $0.contains("is older than") })
        let log = try #require(try ReplicaRing.written().disk(1).contents(of: SimulatedDisk.firstLog))
        server.disk.put(log, at: SimulatedDisk.firstLog)
        try server.write("c")
        #expect(server.warnings.contains { $0.hasPrefix(SimulatedDisk.firstLog + " is older than") })
    }

    @Test(
        "With the file initialize, a server that has only been started standalone can found an ensemble despite db.autocreate=false"
    )
    mutating func triedFounder() throws {
        server.disk = try server.open().store.disk.afterCleanEnd()
        server.disk.put([], at: "/data/" + FileName.initialize)
        let list = try EnsembleConfiguration(text: "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2")
        var plan = StartPlan(member: .init(1, of: list), at: server.time)
        plan.createsDatabase = false
        let found = try server.open(plan: plan).found
        #expect(found.soundness == .empty && found.isFounder && found.history.record == nil)
    }

    @Test("A member that has got another member's log volume starts as damaged, so that it can heal")
    mutating func swappedLogs() throws {
        let list = try EnsembleConfiguration(text: "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2")
        let plans = [1, 2].map { (id: ServerID) in StartPlan(member: .init(id, of: list), at: StandaloneStarts.newYear)
        }
        var disk = try server.open(logs: "/logs", plan: plans[0]).store.disk.afterCleanEnd()
        server.disk = SimulatedDisk()
        let other = try server.open(logs: "/logs", plan: plans[1]).store.disk.afterCleanEnd()
        for path in other.paths where path.hasPrefix("/logs/") { disk.put(other.contents(of: path) ?? [], at: path) }
        server.disk = disk
        #expect(try server.open(logs: "/logs", plan: plans[0]).found.soundness.isDamaged)
    }
}
