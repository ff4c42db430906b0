import ConclaveClient
import ConclaveCore
import TestFixtures
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// The events that recipes report to a client's instruments.
@Suite("Recipes and instruments", .virtual)
struct InstrumentsTests {
    private static func run(_ body: @Sendable (Live, ZooKeeperClient, ClientRecorder) async throws -> Void) async throws
    {
        try await Live.run { live in
            let recorder = ClientRecorder()
            try await body(live, live.connect(options: .init(instruments: recorder)), recorder)
        }
    }

    @Test("Instruments see a lock's wait, grant and release, and attribute calls in the body to the hold")
    func lock() async throws {
        try await Self.run { live, client, recorder in
            let lock = DistributedLock(client, at: live.path)
            let other = try await DistributedLock(live.connect(), at: live.path).acquire()
            let task = startTask { try await lock.withLock { _ in try await client.setData(at: live.path, to: [1]) } }
            while !recorder.heard.contains("lock waiting") { _ = try await lock.contenders() }
            await other.release()
            _ = try await task.value
            #expect(
                recorder.heard == ["lock waiting", "lock granted", "setData in lock hold", "lock released"])
        }
    }

    @Test("Instruments see a failed tryCampaign and the loss of a term")
    func losses() async throws {
        try await Self.run { live, client, recorder in
            let election = MasterElection(client, at: live.path)
            let term = try await election.campaign()
            #expect(try await MasterElection(client, at: live.path).tryCampaign() == nil)
            try await client.delete(term.path)
            #expect(try await term.lost() == .nodeRemoved)
            while recorder.heard.count < 3 { _ = try await client.exists("/") }
            #expect(recorder.heard == ["election granted", "election gaveUp", "election lost"])
        }
    }

    @Test("Instruments see a queue delivery as an item that is granted and released, and no lock events")
    func queue() async throws {
        try await Self.run { live, client, recorder in
            let queue = DistributedQueue<String>(client, at: live.path + "/queue")
            try await queue.put("a")
            let delivery = try await queue.receive()
            try await delivery.finish()
            #expect(recorder.heard == ["queue item granted", "queue item released"])
        }
    }
}

extension ClientRecorder {
    /// The timeline without the calls that recipes make for themselves.
    fileprivate var heard: [String] { timeline.values.filter { !$0.contains(" in ") || $0.hasPrefix("setData in ") } }
}
