import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import Testing

@testable import ConclaveReplica

extension Proposal {
    /// A set with that counter in epoch 1.
    init(_ counter: UInt32) {
        let header = TransactionHeader(
            session: .none, cxid: 0, zxid: Zxid(epoch: 1, counter: counter), timeMilliseconds: 0)
        self.init(Transaction(header: header, change: .setData(path: "/", data: [1], version: Int32(counter))))
    }
}

extension StorageScheduler {
    /// What is requested now, in short.
    mutating func requested() -> [String] {
        while dispatch(now: .start) != nil {}
        var requests: [StorageRequest] = []
        takeRequests(into: &requests)
        return requests.map { request in
            switch request {
            case .append(let batch): "append \(batch.map(\.zxid.counter))"
            case .snapshot(let step, _): String("\(step)".prefix { $0 != "(" })
            default: String("\(request)".prefix { $0 != "(" })
            }
        }
    }
}

struct StorageSchedulerTests {
    var storage = StorageScheduler(StorageRules(), now: .start)

    @Test("Appends that arrive during a sync are batched into the next sync, and overtake no other storage step")
    mutating func groupCommit() {
        storage.append(Proposal(1), now: .start)
        #expect(storage.requested() == ["append [1]"])
        for counter: UInt32 in [2, 3] { storage.append(Proposal(counter), now: .start) }
        storage.add(.saveCurrentEpoch(2))
        storage.append(Proposal(4), now: .start)
        #expect(storage.requested() == [])
        let waiting = (0..<storage.waitingCount).map { index -> UInt32? in
            if case .append(let proposal) = storage.waitingStep(index) { proposal.zxid.counter } else { nil }
        }
        #expect(waiting == [2, 3, nil, 4])
        for expected in [["append [2, 3]"], ["saveCurrentEpoch"], ["append [4]"], []] {
            #expect(!storage.isIdle)
            storage.stepDone()
            #expect(storage.requested() == expected)
        }
        #expect(storage.isIdle)
    }

    @Test(
        "A log batch ends at its limit, but grows to an eighth of the waiting appends under a backlog",
        arguments: [(UInt32(23), "append [1, 2]"), (24, "append [1, 2, 3]")])
    func batchLimit(waiting: UInt32, expected: String) {
        var rules = StorageRules()
        rules.batchLimit = 2
        var storage = StorageScheduler(rules, now: .start)
        for counter in 1...waiting { storage.append(Proposal(counter), now: .start) }
        #expect(storage.requested() == [expected])
    }

    @Test("A log truncation waits for a running background job, and no new job starts before the truncation ends")
    mutating func exclusion() {
        for server: ServerID in [2, 2, 3] { storage.search([.zero], for: server) }
        storage.startBackgroundJobs(mayPurge: true)
        storage.add(.reload(truncatingTo: .zero))
        #expect(storage.requested() == ["findEntries"])
        #expect(storage.searched() == 2)
        storage.startBackgroundJobs(mayPurge: true)
        #expect(storage.requested() == ["reload"])
        storage.stepDone()
        storage.startBackgroundJobs(mayPurge: true)
        #expect(storage.requested() == ["findEntries"])
        #expect(storage.searched() == 3)
        #expect(storage.isAtRest)
    }
}
