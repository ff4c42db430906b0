import ConclaveClient
import ConclaveCore
import Recipes
import RecipesTesting
import Synchronization
import TestLanes
import Testing

/// A client enters a double barrier while the node of its last attempt waits for a connection to be removed.
@Suite("Pending withdrawals from a double barrier", .live)
struct BarrierWithdrawalTests {
    /// A barrier for one, whose member has withdrawn without a connection.
    private static func withdrawn(_ client: EnsembleClient, _ servers: TestEnsemble) async throws -> DoubleBarrier {
        let barrier = DoubleBarrier(client, at: "/round", count: 1)
        let member = try await barrier.enter()
        try await servers.cutOff(client.session)
        member.withdraw()
        return barrier
    }

    @Test("An attempt to enter a double barrier that times out behind a pending withdrawal sends no request")
    func timeouts() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let client = try servers.ensembleClient(options: .patient)
            let barrier = try await Self.withdrawn(client, servers)
            let steps = Mutex<[String]>([])
            await ClientStep.$observer.withValue({ step in steps.withLock { $0.append(step) } }) {
                for timeout in [Duration.zero, .milliseconds(1), .milliseconds(20)] {
                    let error = await #expect(throws: ZooKeeperError.self) { try await barrier.enter(timeout: timeout) }
                    #expect(error?.code == (timeout == .zero ? .connectionLoss : .deadlineExceeded))
                }
            }
            #expect(steps.withLock { $0 } == [])
        }
    }

    @Test(
        "After a pending withdrawal, the next attempt enters as the only member, in the same or a new session",
        arguments: [false, true])
    func goesOn(losesSession: Bool) async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let client = try servers.ensembleClient(options: .patient)
            let barrier = try await Self.withdrawn(client, servers)
            let session = client.session
            async let entering = barrier.enter()
            if losesSession { try await servers.advance(by: session.sessionTimeout * 2) }
            try await servers.recover()
            let member = try await entering
            #expect((client.session.sessionID != session.sessionID) == losesSession)
            #expect(try await barrier.members() == 1)
            try await member.leave()
        }
    }

    @Test(
        "An attempt waiting behind a pending withdrawal ends when its task is cancelled or its client closes",
        arguments: [false, true])
    func ends(closes: Bool) async throws {
        try await withTestEnsemble(servers: 1) { servers in
            // Closing waits for the withdrawal for up to one session timeout.
            let client = try servers.ensembleClient(options: .init(sessionTimeout: .seconds(15)))
            let barrier = try await Self.withdrawn(client, servers)
            let entering = Task { try await barrier.enter() }
            await #expect(throws: ZooKeeperError.self) { try await barrier.enter(timeout: .milliseconds(20)) }
            if closes { await client.close() } else { entering.cancel() }
            let error = await #expect(throws: ZooKeeperError.self) { try await entering.value }
            #expect(closes ? error?.isSessionOver == true : error?.code == .cancelled)
        }
    }
}
