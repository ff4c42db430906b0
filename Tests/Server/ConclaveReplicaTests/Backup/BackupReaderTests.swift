import ConclaveBackup
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import ConclaveTree
import TestLanes
import Testing

@Suite("Restoring a backup to a point in time")
struct BackupReaderTests {
    @Test("Restores to random points match the logged digests, and reuse no zxid or sequence number")
    func randomMoments() throws {
        var (cuts, parts) = (0, 0)
        let seeds = effort(10, full: 40)
        for seed in 1...UInt64(seeds) {
            var random = SeededRandom(seed: seed)
            var world = try BackupWorld(epoch: 1)
            world.copier.partBytes = 0
            try world.put("/ids")
            for _ in 0..<30 { try step(&world, &random, &cuts) }
            cuts += try world.backUp(committed: world.zxid).cuts.count
            parts += world.copier.published.parts.count
            let given = try #require(world.tree.nextSequenceNumber("/ids"))
            try #require(world.history.count >= 25)
            for then in world.history.shuffled(using: &random).prefix(25) {
                let time = then.header.timeMilliseconds + .random(in: 0...5, using: &random)
                let isByTime = Bool.random(using: &random) && then != world.history.last
                let (tree, report) = try world.restore(isByTime ? .time(time) : .zxid(then.header.zxid)) {
                    $0.margin = 0
                }
                #expect(report.moment == then.header.zxid && report.digest == then.digest?.value, "seed \(seed)")
                #expect(
                    tree.lastProcessed > world.zxid && tree.nextSequenceNumber("/ids") ?? 0 >= given, "seed \(seed)")
                #expect(tree.sessions.isEmpty && tree.ephemeralCount == 0, "seed \(seed)")
            }
        }
        #expect(cuts > seeds && parts > cuts + seeds)
    }

    private func step(_ world: inout BackupWorld, _ random: inout SeededRandom, _ cuts: inout Int) throws {
        let path: NodePath = "/n\(Int.random(in: 0..<4, using: &random))"
        switch Int.random(in: 0..<16, using: &random) {
        case 0:
            let committed = world.zxid
            try world.put(path, [9])
            cuts += try world.backUp(committed: committed).cuts.count
            try world.cut(to: committed)
        case 1: world.epoch += 1
        case 2: try world.snapshot()
        case 3:
            cuts += try world.backUp().cuts.count
            try world.purge()
            try world.backUp()
            try world.reopen()
        case 4, 5, 6: return try world.draw("/ids")
        case 7 where world.tree.find(path) != nil: return try world.write(.delete(path: path))
        default: break
        }
        try world.put(path, [.random(in: 0...9, using: &random)], isEphemeral: path == "/n0")
    }

    @Test(
        "A restore continues the sequence numbers of nodes that were later deleted or created, also after a gap",
        arguments: [false, true])
    func laterNodes(hasGap: Bool) throws {
        var world = try BackupWorld()
        try world.put("/old")
        let moment = world.zxid
        for _ in 0..<3 { try world.draw("/old") }
        try world.write(.delete(path: "/old"))
        try world.backUp()
        try world.put("/new")
        try world.put("/new/ids", acl: .readOnly)
        try world.put("/value", [1])
        try world.put("/plain")
        try world.put("/plain/child")
        for path: NodePath in ["/new/ids", "/new/ids", "/value"] { try world.draw(path) }
        if hasGap { try world.purge() }
        try world.backUp()
        let (tree, report) = try world.restore(.zxid(moment)) { $0.margin = 100 }
        #expect(tree.nextSequenceNumber("/old") == 103 && tree.nextSequenceNumber("/new/ids") == 102)
        #expect(report.added == ["/new", "/new/ids"] && report.notAdded == ["/value"] && report.nodes == 7)
        #expect(tree.find("/new/ids").map(tree.acl(of:)) == .readOnly)
    }

    @Test("A restore caps sequence numbers at their maximum and reports that, instead of wrapping around")
    func exhausted() throws {
        var world = try BackupWorld()
        try world.put("/a")
        try world.backUp()
        #expect(try world.restore { $0.margin = Int64(Int32.max) - 2 }.report.exhausted == [])
        let (tree, report) = try world.restore { $0.margin = Int64(Int32.max) }
        #expect(report.exhausted == ["/"] && tree.nextSequenceNumber("/") == .max)
        #expect(throws: StorageError.self) { try world.restore { $0.above = Zxid(rawValue: .max) } }
    }

    @Test("A restore fails on corruption after its target point unless it is told to skip damage")
    func laterDamage() throws {
        var world = try BackupWorld()
        let moment = world.zxid
        for _ in 0..<3 { try world.put("/a") }
        try world.backUp()
        try world.reopen { $0.flipBit(8 * 120, in: "/backup/1.log") }
        #expect(world.refusal(.zxid(moment)) == .corrupt)
        #expect(try world.restore(.zxid(moment)) { $0.skipsDamage = true }.report.damage.count == 1)
        #expect(throws: StorageError.self) { try world.restore { $0.skipsDamage = true } }
    }
}
