import ConclaveClient
import Recipes
import TestLanes
import Testing
import VirtualTime

@Suite("Warnings of recipes without instruments", .virtualOnly)
struct DefaultWarningTests {
    private struct Job: Codable, QueueItem { var order: Int }
    private struct NewerJob: Codable, QueueItem { var customer = "secret-4711" }

    /// Runs a test with a client that has no instruments, the lines that it prints, and a second client.
    private func withClient(_ test: (EnsembleClient, Heard<String>, ZooKeeperClient) async throws -> Void) async throws
    {
        let lines = Heard<String>()
        VirtualWorld.printWarnings(to: WarningLog { lines.put($0) })
        let peer = try await ZooKeeperClient.connect(to: LiveServer.servers, options: .init(instruments: .silent))
        try await withEnsembleClient(connectingTo: LiveServer.servers) { try await test($0, lines, peer) }
    }

    @Test("A lock on a client without instruments prints nothing until its hold is lost, and then prints a warning")
    func lostHold() async throws {
        try await withClient { client, lines, peer in
            let lock = DistributedLock(client, at: "/lock")
            try await lock.withLock { _ in }
            let grant = try await lock.acquire()
            #expect(lines.values == [] && !client.session.hasInstruments)
            for name in try await peer.children(of: "/lock").names { try await peer.delete("/lock/" + name) }
            #expect(try await grant.lost() != nil)
            await lines.until { !$0.isEmpty }
            #expect(lines.values.first?.hasPrefix("conclave: warning: lost the lock at /lock after ") == true)
        }
    }

    @Test("Closing a client that still holds a lock prints nothing")
    func closing() async throws {
        try await withClient { client, lines, _ in
            let grant = try await DistributedLock(client, at: "/lock").acquire()
            await client.close()
            _ = try await grant.lost()
            #expect(lines.values == [])
        }
    }

    @Test("Undecodable queue items cause a limited number of warnings that name the missing field but no data")
    func deadLetters() async throws {
        try await withClient { client, lines, peer in
            try await DistributedQueue<NewerJob>(peer, at: "/jobs").put(contentsOf: (0..<20).map { _ in NewerJob() })
            let jobs = DistributedQueue<Job>(client, at: "/jobs")
            try await client.ready()
            #expect(try await jobs.tryTake() == nil)
            #expect(try await jobs.deadLetters.count() == 20)
            #expect(lines.values.count == WarningLimiter.linesPerTopic)
            for line in lines.values {
                #expect(line.hasPrefix("conclave: warning: the queue at /jobs met an error: the item "))
                #expect(line.hasSuffix("dead letters: the data cannot be decoded: the field \"order\" is missing\n"))
            }
        }
    }

    @Test("A queue item that is given back after its last allowed delivery causes a dead-letter warning")
    func deliveryLimit() async throws {
        try await withClient { client, lines, _ in
            let jobs = DistributedQueue<Job>(client, at: "/jobs", deliveries: 2)
            try await jobs.put(Job(order: 1))
            try await jobs.receive().giveBack()
            #expect(lines.values == [])
            try await jobs.receive().giveBack()
            #expect(lines.values.count { $0.contains("dead letters: it has reached the delivery limit") } == 1)
        }
    }

    @Test("A queue put that times out after its first batch has an unknown outcome, and is not marked unavailable")
    func partialPut() async throws {
        try await withClient { client, _, _ in
            let jobs = DistributedQueue<Job>(client, at: "/jobs", limit: 1)
            try await client.ready()
            let error = try await #require(throws: ZooKeeperError.self) {
                try await jobs.put(contentsOf: [Job(order: 1), Job(order: 2)], timeout: .zero)
            }
            #expect(error.code == .deadlineExceeded && error.isOutcomeUnknown && !error.isUnavailable)
        }
    }
}
