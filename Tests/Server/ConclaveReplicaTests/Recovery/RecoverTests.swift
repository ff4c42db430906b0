import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStartup
import ConclaveStorage
import ConclaveTree
import ConclaveWire
import TestLanes
import Testing

/// `conclave data recover` on one of three members. Server 1 has missed an election and the writes 5 and 6.
@Suite(.aside) struct RecoverTests {
    private var ring: ReplicaRing
    /// The highest token of the earlier history.
    private let lastToken: Zxid

    init() throws {
        ring = try ReplicaRing.written()
        ring.cut(1)
        try ring.crash(try #require(ring.leader))
        ring.advance(milliseconds: 5_000)
        try ring.write(5...6)
        lastToken = ring.nodes[1].tree.lastProcessed
        for id in ring.ids { ring.cut(id) }
    }

    private mutating func decide(_ decision: Decision, on id: ServerID) throws {
        try ring.crash(id) { try $0.record(decision) }
    }

    private mutating func meet(_ ids: [ServerID], milliseconds: Int64 = 4_000) {
        for id in ids { ring.heal(id) }
        ring.advance(milliseconds: milliseconds)
    }

    private mutating func expectHigherTokens() throws {
        try ring.write(9...9)
        let leader = try #require(ring.leader)
        #expect(ring.nodes[Int(leader.rawValue) - 1].tree.lastProcessed.epoch > lastToken.epoch + 900)
    }

    private func hasKeptLog(_ id: ServerID) -> Bool {
        ring.disk(id).paths.contains { $0.hasPrefix(SimulatedDisk.folder + FileName.replaced + "/1/log.") }
    }

    enum Loss: CaseIterable { case volume, folder, corruptLog }

    @Test(
        "After recover on the survivor, members that lost their data fetch its tree, and fencing tokens rise",
        arguments: [(Loss.volume, false), (.volume, true), (.folder, false), (.corruptLog, false)])
    mutating func lostMajority(loss: Loss, hasMet: Bool) throws {
        for id: ServerID in [1, 3] {
            try ring.crash(id) { disk in
                switch loss {
                case .volume: disk = SimulatedDisk()
                case .folder: for path in disk.paths where path.hasPrefix(SimulatedDisk.folder) { disk.lose(path) }
                case .corruptLog: disk.lose(SimulatedDisk.firstLog)
                }
            }
        }
        if hasMet {
            meet([2, 1, 3], milliseconds: 33_000)
            #expect(ring.serving.isEmpty && ring.advisesRecovery(3, of: 2))
        }
        try decide(.recover, on: 2)
        meet([2, 1, 3])
        #expect(ring.allServe(1...6) && hasKeptLog(2))
        try expectHigherTokens()
    }

    @Test("Emptied members abandon their new history for the recovered member's if no client has used theirs")
    mutating func unusedHistory() throws {
        for id: ServerID in [1, 3] { try ring.crash(id) { $0 = .ofFounder } }
        meet([1, 3])
        try #require(ring.serving == [1, 3] && ring.hasSaid(3, "begins a new history with an empty tree"))
        try decide(.recover, on: 2)
        meet([2])
        #expect(ring.allServe(1...6))
    }

    @Test("Emptied members keep their new history despite a recover if a client has stored a node in it")
    mutating func usedHistory() throws {
        for id: ServerID in [1, 3] { try ring.crash(id) { $0 = .ofFounder } }
        meet([1, 3])
        try ring.write(7...7)
        try decide(.recover, on: 2)
        meet([2], milliseconds: 8_000)
        #expect(ring.serving == [1, 3] && ring.shows(7, at: 1) && ring.shows(6, at: 2))
    }

    @Test(
        "A stale member joins the recovered ensemble unaided and keeps its old log, whether it is early or late",
        arguments: [false, true])
    mutating func staleMember(isLate: Bool) throws {
        try ring.crash(3) { $0 = SimulatedDisk() }
        try decide(.recover, on: 2)
        if isLate { meet([2, 3]) }
        meet([2, 1, 3])
        #expect(ring.allServe(1...6) && hasKeptLog(1))
        try expectHigherTokens()
    }

    @Test("A member with newer writes blocks a recovered member until recover is run on the newer member too")
    mutating func newerMember() throws {
        try ring.crash(3) { $0 = SimulatedDisk() }
        try decide(.recover, on: 1)
        meet([1, 2])
        meet([3], milliseconds: 8_000)
        #expect(ring.serving.isEmpty && ring.advisesRecovery(2, of: nil))
        #expect(ring.remedies.values.joined().allSatisfy { ![.join, .keep, .choose].contains($0) })
        ring.cut(2)
        ring.advance(milliseconds: 8_000)
        #expect(ring.serving.isEmpty)
        try decide(.recover, on: 2)
        meet([2], milliseconds: 8_000)
        #expect(ring.allServe(1...6))
        try expectHigherTokens()
    }

    @Test("A member with newer writes that returns after a recovery refuses to follow and keeps its data")
    mutating func lateNewerMember() throws {
        try ring.crash(3) { $0 = SimulatedDisk() }
        try decide(.recover, on: 1)
        meet([1, 3])
        try expectHigherTokens()
        meet([2], milliseconds: 8_000)
        #expect(ring.serving == [1, 3] && ring.shows(6, at: 2) && ring.remedies[2]?.last == .join)
    }

    @Test("Old disks that return after a recovery and later writes are told to give up, and never to recover")
    mutating func staleCopies() throws {
        let old = ring.ids.map { ring.disk($0).afterCleanEnd() }
        for id: ServerID in [2, 3] { try ring.crash(id) { $0 = SimulatedDisk() } }
        try decide(.recover, on: 1)
        meet(ring.ids)
        try expectHigherTokens()
        for id in ring.ids { ring.cut(id) }
        for id: ServerID in [2, 3] { try ring.crash(id) { $0 = old[Int(id.rawValue) - 1] } }
        meet(ring.ids, milliseconds: 8_000)
        #expect(ring.remedies[2]?.last == .join && Set(ring.remedies.values.joined()).isSubset(of: [.join, .keep]))
    }

    @Test("Members with damaged files report their intact writes, and do not follow a recovered copy that lacks them")
    mutating func damagedButNewer() throws {
        for id: ServerID in [2, 3] {
            try ring.crash(id) {
                for name in [FileName.currentEpoch, FileName.committed] { $0.lose(SimulatedDisk.folder + name) }
            }
        }
        try decide(.recover, on: 1)
        meet(ring.ids, milliseconds: 8_000)
        #expect(ring.serving.isEmpty && [1, 2].allSatisfy { ring.advisesRecovery($0, of: 3) })
        try decide(.recover, on: 3)
        meet([3], milliseconds: 8_000)
        #expect(ring.allServe(1...6))
    }

    @Test(
        "Members that have only their logs report the writes that these prove, and join an older copy only on request")
    mutating func lostSnapshots() throws {
        for id: ServerID in [2, 3] {
            try ring.crash(id) {
                for path in $0.paths where path.contains("/snapshot.") || path.hasSuffix(FileName.history) {
                    $0.lose(path)
                }
            }
        }
        try decide(.recover, on: 1)
        meet(ring.ids, milliseconds: 33_000)
        #expect(
            ring.serving.isEmpty && ring.hasSaid(2, "prove writes through")
                && ring.hasSaid(2, "lacks only its snapshots"))
        #expect(ring.remedies[2]?.last == .giveUp(on: 2))
        try decide(.giveUp, on: 2)
        meet([2], milliseconds: 8_000)
        #expect(ring.allServe(1...4))
    }

    @Test("An emptied member of five names no command while it waits for an absent voter and the others have a leader")
    mutating func noFalseCall() throws {
        ring = try ReplicaRing.written(5)
        ring.cut(1)
        try ring.crash(2) { for path in $0.paths where path.hasPrefix(SimulatedDisk.folder) { $0.lose(path) } }
        ring.advance(milliseconds: 33_000)
        #expect(ring.serving == [2, 3, 4, 5] && ring.remedies[2, default: []].allSatisfy { $0 == .checkNetwork })
    }

    @Test("Running recover on a stale member does not stop the majority that still serves")
    mutating func healthyMajority() throws {
        meet([2, 3])
        try decide(.recover, on: 1)
        meet([1], milliseconds: 8_000)
        #expect(ring.serving == [2, 3] && ring.remedies[1]?.last == .choose)
        try decide(.giveUp, on: 1)
        meet([1])
        #expect(ring.allServe(1...6))
    }

    @Test("A member with an ephemeral node joins a recovered history only a session timeout after it last served")
    mutating func holder() throws {
        meet(ring.ids)
        let leader = try #require(ring.leader)
        let (connection, answer) = try ring.greet(leader, .new())
        ring.send(.create("/lock", [], flags: 1), xid: 1, on: connection, at: leader)
        try #require(try ring.reply(connection)?.error == .ok)
        let others = ring.ids.filter { $0 != leader }
        try decide(.recover, on: others[0])
        ring.advance(milliseconds: 500)
        try ring.crash(leader) { $0 = SimulatedDisk() }
        ring.advance(milliseconds: Int64(try #require(answer).timeoutMilliseconds) - 1_000)
        #expect(ring.serving.isEmpty)
        ring.advance(milliseconds: 5_000)
        #expect(ring.allServe(1...6))
    }

    @Test("An emptied member of five follows the leader, although recover was run on another member by mistake")
    mutating func mistakeAmongFive() throws {
        ring = try ReplicaRing.written(5)
        try decide(.recover, on: 1)
        try ring.write(5...5)
        try ring.crash(2) { $0 = SimulatedDisk() }
        ring.advance(milliseconds: 5_000)
        #expect(ring.serving == [2, 3, 4, 5] && ring.shows(5, at: 2))
    }

    @Test("Running recover on two members with the same data results in one ensemble")
    mutating func twice() throws {
        for id: ServerID in [2, 3] { try decide(.recover, on: id) }
        meet(ring.ids, milliseconds: 8_000)
        #expect(ring.allServe(1...6))
    }

    @Test("Emptied members do not elect a stale member after accept-loss, but join it once it is recovered")
    mutating func acceptLoss() throws {
        for id: ServerID in [2, 3] { try ring.crash(id) { $0 = SimulatedDisk() } }
        for id: ServerID in [2, 3] { try decide(.acceptLoss, on: id) }
        meet(ring.ids)
        #expect(ring.serving.isEmpty)
        try decide(.recover, on: 1)
        meet([1], milliseconds: 8_000)
        #expect(ring.allServe(1...4))
        try expectHigherTokens()
    }

    @Test("A needless accept-loss causes no election in an ensemble that has a leader")
    mutating func needlessAcceptLoss() throws {
        meet([2, 3])
        let epoch = ring.nodes[1].tree.lastProcessed.epoch
        try decide(.acceptLoss, on: 1)
        meet([1])
        #expect(ring.allServe(1...6) && ring.nodes[1].tree.lastProcessed.epoch == epoch)
    }

    @Test("Emptied members that remember having joined begin no new history until every voter has answered")
    mutating func remembersJoining() throws {
        for id in ring.ids {
            try ring.crash(id) { for path in $0.paths where path.hasPrefix(SimulatedDisk.folder) { $0.lose(path) } }
        }
        meet([1, 2], milliseconds: 25_000)
        #expect(ring.serving.isEmpty)
        meet([3])
        #expect(ring.serving == ring.ids)
        try expectHigherTokens()
    }
}

extension SimulatedDisk {
    /// Records a decision as `conclave data` does.
    mutating func record(_ decision: Decision, _ terms: DecisionTerms = DecisionTerms()) throws {
        var decisions = PendingDecisions(dataDirectory: "/data", disk: self)
        try decisions.record(decision, terms)
        self = decisions.disk
    }

    /// Reads the files and records `recover`, as the command does.
    mutating func recover(logs: String) throws {
        var (files, terms) = (StoppedDirectory(disk: self, dataDirectory: "/data", logDirectory: logs), DecisionTerms())
        _ = try SurvivingCopy.preview(&files, &terms, at: StandaloneStarts.newYear)
        try record(.recover, terms)
    }
}
