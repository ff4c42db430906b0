import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import TestLanes
import Testing

/// Three servers shrink to one, which takes writes. Then the other two return on their old disks.
@Suite(.aside) struct ContinueAloneTests {
    private var ring: ReplicaRing

    init() throws {
        ring = try ReplicaRing(3, apart: false, configure: { $0.readOnlyMode = true })
        ring.advance(milliseconds: 1_000)
        try ring.write(1...4)
        for id in ring.ids { ring.cut(id) }
        try decide(.continueAlone, on: 1, voters: [1])
        try ring.write(5...6)
        try ring.crash(1, voters: ring.ids)
    }

    private mutating func decide(_ decision: Decision, on id: ServerID, voters: [ServerID]? = nil) throws {
        try ring.crash(id, voters: voters) { $0.put([], at: "/data/" + decision.fileName) }
        ring.advance(milliseconds: 5_000)
    }

    private mutating func meet(_ ids: [ServerID]) {
        for id in ids { ring.heal(id) }
        ring.advance(milliseconds: 8_000)
    }

    @Test(
        "Stale members stop serving when they meet a server that continued alone, even across a restart",
        arguments: [false, true])
    mutating func waits(pairStartsFirst: Bool) throws {
        if pairStartsFirst {
            meet([2, 3])
            try #require(ring.serving == [2, 3])
        }
        meet(ring.ids)
        #expect(ring.role(2) == .none && ring.role(3) == .none)
        #expect(ring.hasSaid(2, "last zxid 0x3e900000003 at Tue Nov 14") && ring.hasSaid(2, "last zxid 0x100000005 at"))
        ring.cut(1)
        for id: ServerID in [2, 3] { try ring.crash(id) }
        meet([2, 3])
        #expect(ring.role(2) == .none && ring.role(3) == .none)
    }

    @Test("Stale members that give up their data get every write of the server that continued, and keep their files")
    mutating func givesUp() throws {
        meet(ring.ids)
        try decide(.giveUp, on: 2)
        #expect(ring.serving == [1, 2])
        try decide(.giveUp, on: 3)
        #expect(ring.allServe(1...6))
        #expect(ring.disk(3).contents(of: SimulatedDisk.folder + FileName.replaced + "/1/log.100000001") != nil)
    }

    @Test(
        "Members that gave up their data neither begin a history nor follow a server that lists only itself",
        arguments: [false, true])
    mutating func noSecondEnsemble(areFounders: Bool) throws {
        try ring.crash(1, voters: [1])
        for id: ServerID in [2, 3] { try decide(.giveUp, on: id) }
        for id: ServerID in [2, 3] {
            try ring.crash(id) { if areFounders { $0.put([], at: "/data/" + FileName.initialize) } }
        }
        meet([2, 3])
        #expect(ring.serving == [1])
        meet(ring.ids)
        #expect(ring.serving == [1])
        try ring.crash(1, voters: ring.ids)
        meet(ring.ids)
        #expect(ring.allServe(1...6))
    }

    @Test("A stale member learns that its history was replaced from any member of the new history")
    mutating func inherited() throws {
        try decide(.giveUp, on: 2)
        meet([1, 2])
        ring.cut(1)
        meet([2, 3])
        var decisions = PendingDecisions(dataDirectory: "/data", disk: ring.disk(3))
        #expect(try decisions.history()?.successor != nil)
    }

    @Test("The operator can return to the replaced history by recovering it, but not with accept-loss")
    mutating func returns() throws {
        meet(ring.ids)
        try decide(.giveUp, on: 1)
        for id: ServerID in [2, 3] { try decide(.acceptLoss, on: id) }
        #expect(ring.serving.isEmpty)
        try ring.crash(3) { try $0.record(.recover) }
        ring.advance(milliseconds: 30_000)
        #expect(ring.allServe(1...4) && !ring.shows(5, at: 1))
    }

    @Test("A server that is told to continue alone does not start while its server list has other voters")
    mutating func listUnchanged() {
        #expect(throws: StorageError.self) { try decide(.continueAlone, on: 2) }
    }
}
