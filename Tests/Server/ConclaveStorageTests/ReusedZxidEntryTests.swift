import ConclaveCore
import ConclaveSimulator
import ConclaveStorage
import Testing

/// Apache's server 3.9 logs a write that it could not decode under the number that it gave out last.
struct ReusedZxidEntryTests {
    private static func refusal(_ zxid: Int64) -> Transaction {
        let header = TransactionHeader(
            session: SessionID(rawValue: 0x7777), cxid: 2, zxid: Zxid(rawValue: zxid), timeMilliseconds: 1)
        return Transaction(header: header, change: .error(code: -5), digest: nil)
    }

    /// A folder with logs that begin with the first of their numbers; negative ones are refusals.
    private static func disk(_ logs: [[Int64]]) throws -> SimulatedDisk {
        var disk = SimulatedDisk()
        disk.put(try Vector.bytes("snapshot.0"), at: History.snapshot(0))
        let header = try Vector.bytes("log.1").prefix(16)
        for log in logs {
            var batch = LogBatch()
            for zxid in log {
                batch.append(zxid < 0 ? refusal(-zxid) : History.transaction(Zxid(rawValue: zxid)))
            }
            disk.put(header + batch.bytes, at: History.log(abs(log[0])))
        }
        return disk
    }

    @Test(
        "Apache's error entries that reuse the previous zxid are skipped at any position in the logs",
        arguments: [
            [[1, 2, 3, -3, 4, 5]], [[1, 2, 3, -3, -3], [4, -4, 5, -5]], [[1, 2, 3], [-3, 4, 5]],
            [[1, 2], [-2], [3, 4, 5]],
        ] as [[[Int64]]])
    func passedOver(logs: [[Int64]]) throws {
        var (store, target, recovered) = try History.recover(try Self.disk(logs))
        #expect(recovered.lastZxid == Zxid(rawValue: 5) && target.holdsExactly(through: recovered.lastZxid))
        #expect(recovered.warnings.count == 1)
        let told = try store.history(after: Zxid(rawValue: 1), through: Zxid(rawValue: 5), limitBytes: 1 << 20)
        #expect(told?.map(\.zxid.rawValue) == [1, 2, 3, 4, 5])
        // The history goes on, and can be cut at each of its transactions.
        _ = try store.append(History.batch(6...7))
        for end in Int64(2)...6 {
            var cut = store
            #expect(try cut.truncate(to: Zxid(rawValue: end)))
            var again = ModelTarget()
            #expect(try cut.recover(into: &again).lastZxid == Zxid(rawValue: end))
            #expect(again.holdsExactly(through: Zxid(rawValue: end)))
        }
    }

    @Test("A log that starts with an error entry under a reused zxid is recovered, wherever the snapshot was taken")
    func behindSnapshot() throws {
        for base in Int64(1)...5 {
            var disk = try Self.disk([[1, 2, 3], [-3, 4, 5]])
            var (store, _, _) = try History.recover(disk)
            try store.beginSnapshot(zxid: Zxid(rawValue: base))
            try store.writeSnapshot(History.snapshotBody(through: Zxid(rawValue: base)))
            try store.finishSnapshot(digest: nil)
            disk = store.disk.afterCleanEnd()
            let (_, target, recovered) = try History.recover(disk)
            #expect(recovered.snapshotZxid == Zxid(rawValue: base))
            #expect(recovered.lastZxid == Zxid(rawValue: 5) && target.holdsExactly(through: recovered.lastZxid))
        }
    }

    @Test("An error entry under the starting zxid of an epoch is skipped")
    func beginOfEpoch() throws {
        let epoch = Int64(1) << 32
        let (_, target, recovered) = try History.recover(try Self.disk([[1, 2], [-epoch, epoch + 1]]))
        #expect(recovered.lastZxid == Zxid(rawValue: epoch + 1))
        #expect(target.zxids.map(\.rawValue) == [1, 2, epoch + 1])
    }

    @Test("An error entry under a zxid older than the previous one is reported as corruption")
    func damage() throws {
        #expect(storageError { _ = try History.recover(try Self.disk([[1, 2, 3, -2, 4]])) }?.code == .corrupt)
    }
}
