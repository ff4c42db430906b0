import ConclaveCore
import ConclaveSimulator
import ConclaveStorage
import Testing

/// Apache's server 3.8 that catches up under load can log a range of transactions twice.
struct DuplicateLogEntryTests {
    private static func disk(_ log: [Int64], _ change: (Int, inout Transaction) -> Void = { _, _ in }) throws
        -> SimulatedDisk
    {
        var disk = SimulatedDisk()
        disk.put(try Vector.bytes("snapshot.0"), at: History.snapshot(0))
        var batch = LogBatch()
        for (place, zxid) in log.enumerated() {
            var transaction = History.transaction(Zxid(rawValue: zxid))
            change(place, &transaction)
            batch.append(transaction)
        }
        disk.put(try Vector.bytes("log.1").prefix(16) + batch.bytes, at: History.log(log[0]))
        return disk
    }

    @Test(
        "Transactions that were logged twice count once in recovery, in reads for learners and in truncation",
        arguments: [
            [1, 2, 2, 3, 4, 5, 6], [1, 2, 3, 4, 2, 3, 4, 5, 6], [1, 2, 3, 4, 5, 6, 1, 2, 3],
            [1, 2, 3, 2, 3, 4, 2, 3, 4, 5, 6],
        ]
            as [[Int64]])
    func countsOnce(log: [Int64]) throws {
        let end = Zxid(rawValue: 6)
        var (store, target, recovered) = try History.recover(try Self.disk(log))
        #expect(recovered.lastZxid == end && target.holdsExactly(through: end))
        #expect(recovered.warnings.map { $0.contains("twice") } == [true])
        for after in Int64(1)...5 {
            let told = try store.history(after: Zxid(rawValue: after), through: end, limitBytes: 1 << 20)
            #expect(told?.map(\.zxid.rawValue) == Array(after...6))
        }
        _ = try store.append(History.batch(7...8))
        for end in Int64(1)...7 {
            var cut = store
            #expect(try cut.truncate(to: Zxid(rawValue: end)))
            var again = ModelTarget()
            #expect(try cut.recover(into: &again).lastZxid == Zxid(rawValue: end))
            #expect(again.holdsExactly(through: Zxid(rawValue: end)))
        }
    }

    @Test(
        "Transactions that were logged twice are replayed once, wherever in the log the snapshot was taken",
        arguments: 1...6 as ClosedRange<Int64>)
    func behindSnapshot(base: Int64) throws {
        var (store, _, _) = try History.recover(try Self.disk([1, 2, 3, 4, 2, 3, 4, 5, 6]))
        try store.beginSnapshot(zxid: Zxid(rawValue: base))
        try store.writeSnapshot(History.snapshotBody(through: Zxid(rawValue: base)))
        try store.finishSnapshot(digest: nil)
        let (_, target, recovered) = try History.recover(store.disk.afterCleanEnd())
        #expect(recovered.snapshotZxid == Zxid(rawValue: base))
        #expect(recovered.lastZxid == Zxid(rawValue: 6) && target.holdsExactly(through: recovered.lastZxid))
    }

    @Test("A different transaction under a zxid that is already in the log is reported as corruption")
    func another() throws {
        let disk = try Self.disk([1, 2, 3, 2, 3, 4]) { place, transaction in
            if place == 3 { transaction.header.timeMilliseconds += 1 }
        }
        #expect(storageError { _ = try History.recover(disk) }?.code == .corrupt)
    }
}
