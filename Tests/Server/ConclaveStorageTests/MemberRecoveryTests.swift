import ConclaveCore
import ConclaveSimulator
import ConclaveStorage
import ConclaveWire
import TestLanes
import Testing

/// The files of a member of an ensemble.
@Suite(.aside) struct MemberRecoveryTests {
    private static let zxids = [1, 2, 4].flatMap { epoch in (1...3).map { Zxid(epoch: epoch, counter: $0) } }
    private static let epochs = StoredEpochs(accepted: 5, current: 4)

    private struct Started {
        var store: Store<SimulatedDisk>
        var target = ModelTarget()
        var found = MemberData()

        init(_ disk: SimulatedDisk) throws {
            var recovery = History.recovery(disk)
            (store, found) = try recovery.open(member: 1, into: &target)
        }

        var hasEverything: Bool { found.soundness == .whole && target.zxids == zxids }
    }

    /// Three epochs with a log each, and a promise to a later one.
    private func disk() throws -> SimulatedDisk {
        var store = try Started(SimulatedDisk()).store
        for epoch: Int64 in [1, 2, 4] {
            try store.setAcceptedEpoch(epoch)
            try store.setCurrentEpoch(epoch)
            _ = try store.append(History.batch((epoch << 32 + 1)...(epoch << 32 + 3)))
            try store.rollLog()
        }
        try store.setAcceptedEpoch(5)
        try store.close()
        return store.disk.afterCleanEnd()
    }

    @Test("A power failure at any point of two elections leaves a member intact, with all that it acknowledged")
    func powerFailureInElections() throws {
        let before = try Started(try disk()).store
        for operation in 0..<200 {
            var (store, reported, last) = (before, Self.epochs, before.lastZxid)
            var (record, durableRecord) = (HistoryRecord(.unnamed, .ensemble), HistoryRecord?.none)
            store.disk.crashAtOperation = store.disk.operationCount + operation
            do {
                for epoch: Int64 in [6, 7] {
                    try store.setAcceptedEpoch(epoch)
                    reported.accepted = epoch
                    record.trail.begin(epoch, tag: epoch, behind: last)
                    try store.setCurrentEpoch(epoch, nextHistory: record)
                    reported.current = epoch
                    try store.save(record)
                    last = try store.append(History.batch((epoch << 32 + 1)...(epoch << 32 + 2))).through
                    durableRecord = record
                }
                return #expect(operation > 30)
            } catch {
                try #require(store.disk.hasCrashed)
            }
            for (seed, survival) in (Survival.allCases + [.some, .some, .some]).enumerated() {
                let found = try Started(store.disk.afterCrash(survival, seed: UInt64(seed))).found
                #expect(found.soundness == .whole && found.recovered.lastZxid >= last, "operation \(operation)")
                #expect(found.epochs.accepted >= reported.accepted)
                #expect((reported.current...reported.accepted).contains(found.epochs.current))
                // The trail names an epoch only after its adoption, and at the latest with its first transaction.
                let allowed = reported.current == reported.accepted ? [durableRecord, record] : [durableRecord]
                #expect(allowed.contains(found.history.record), "operation \(operation)")
            }
        }
        Issue.record("the elections never ended")
    }

    @Test("A flipped bit in a member's files is detected or harmless, and a log is repaired from a peer's entries")
    func flippedBits() throws {
        let whole = try disk()
        var donor = try Started(whole).store
        for path in whole.paths {
            let bytes = try #require(whole.contents(of: path))
            for bit in stride(from: 0, to: bytes.count * 8, by: bytes.count < 8 ? 1 : 27) {
                var disk = whole
                disk.flipBit(bit, in: path)
                var started = try Started(disk)
                if case .damaged(_, let holes) = started.found.soundness {
                    guard path.contains("log.") else { continue }
                    let entries = try donor.entries(holes.flatMap(\.zxids)).map { ($0.zxid, $0.bytes) }
                    started.found = try started.store.fill(
                        holes, with: Dictionary(uniqueKeysWithValues: entries), into: &started.target)
                    #expect(started.store.disk.contents(of: path) == bytes)
                }
                #expect(started.hasEverything, "bit \(bit) of \(path)")
                #expect(started.found.epochs.current == 4 && started.found.epochs.accepted >= 5)
            }
        }
    }

    @Test("Transactions missing from the end of an epoch are detected at startup, and the range is not served")
    func betweenEpochs() throws {
        let log = History.log(2 << 32 + 1)
        var running = try Started(disk()).store
        #expect(try running.history(after: Self.zxids[0], through: Self.zxids[8], limitBytes: .max)?.count == 9)
        var short = running.disk
        short.cut(log, to: 150)
        running.disk.lose(log)
        #expect(try running.history(after: Self.zxids[0], through: Self.zxids[8], limitBytes: .max) == nil)
        for disk in [short, running.disk] { #expect(try Started(disk).found.soundness.isDamaged) }
    }

    @Test("A log repair writes nothing if the peer's entries do not fit the damaged range")
    func misfit() throws {
        var disk = try disk()
        disk.flipBit(400, in: History.log(2 << 32 + 1))
        var started = try Started(disk)
        guard case .damaged(_, let holes) = started.found.soundness else { return #expect(Bool(false)) }
        let entry = History.batch((2 << 32 + 1)...(2 << 32 + 1), data: [1]).bytes
        #expect(try started.store.fill(holes, with: [Self.zxids[3]: entry], into: &started.target).soundness.isDamaged)
        for path in disk.paths { #expect(started.store.disk.contents(of: path) == disk.contents(of: path)) }
    }

    @Test("After a disk error at any step of a log repair, a member that restarts intact stays intact after a crash")
    func failedMending() throws {
        var disk = try disk()
        var donor = try Started(disk).store
        let entries = Dictionary(uniqueKeysWithValues: try donor.entries(Self.zxids).map { ($0.zxid, $0.bytes) })
        disk.flipBit(400, in: History.log(2 << 32 + 1))
        let damaged = try Started(disk)
        guard case .damaged(_, let holes) = damaged.found.soundness else { return #expect(Bool(false)) }
        var outcomes: Set<Bool> = []
        for step in 0..<12 {
            var failing = damaged
            failing.store.disk.failures = [damaged.store.disk.operationCount + step: .other(errno: 5)]
            #expect(storageError { _ = try failing.store.fill(holes, with: entries, into: &failing.target) } != nil)
            let next = try Started(failing.store.disk)
            #expect(!next.store.disk.paths.contains { $0.hasSuffix(FileName.mending) })
            outcomes.insert(next.hasEverything)
            for survival in Survival.allCases where next.hasEverything {
                #expect(try Started(next.store.disk.afterCrash(survival, seed: 1)).hasEverything, "step \(step)")
            }
        }
        #expect(outcomes.count == 2)
    }

    @Test("A member opens data that lacks the member record, or whose epochs were advanced without that record")
    func otherServers() throws {
        var disk = try disk()
        var (plain, _, _) = try History.recover(disk)
        try plain.setAcceptedEpoch(9)
        try plain.setCurrentEpoch(9)
        #expect(try Started(plain.disk).hasEverything)
        disk.lose(History.versionFolder + "/" + FileName.member)
        #expect(try Started(disk).hasEverything)
        #expect(try Started(disk).found.epochs == Self.epochs)
    }

    @Test("A crash while damaged files are set aside does not hide the damage")
    func crashes() throws {
        var disk = try disk()
        disk.flipBit(1_500, in: History.log(2 << 32 + 1))
        disk.capturesCrashes = true
        var store = try Started(disk).store
        _ = try store.beginHealing()
        #expect(store.disk.captures.count > 20)
        for (index, moment) in store.disk.captures.enumerated() {
            for survival in Survival.allCases {
                let next = try Started(moment.afterCrash(survival, seed: UInt64(index)))
                #expect(next.found.soundness.isDamaged || next.found.soundness == .fetching)
            }
        }
    }

    @Test("A read error at a member's startup is reported as a disk error, not as damaged data")
    func failingDisk() throws {
        let whole = try disk()
        for read in 0..<(try Started(whole).store.disk.readCount) {
            var disk = whole
            disk.readFailures = [read: .other(errno: 5)]
            #expect(storageError { _ = try Started(disk) }?.code == .disk)
        }
    }
}
