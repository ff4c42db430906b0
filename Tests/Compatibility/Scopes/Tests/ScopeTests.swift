import Recipes
import RecipesTesting
import Testing

@Suite("Bodies keep the isolation of their caller", .serialized, .timeLimit(.minutes(3)))
struct ScopeTests {
    struct Silence: ClientInstruments {}

    enum Kind: CaseIterable { case actor, mainActor, plain, helped }

    @Test(
        "A scope's body can use its caller's isolated state, and is cancelled when the scope is interrupted",
        arguments: Scope.allCases,
        Kind.allCases)
    func cancelled(_ scope: Scope, _ kind: Kind) async throws {
        let caller: any Caller =
            switch kind {
            case .actor: ActorCaller()
            case .mainActor: MainCaller()
            case .plain: PlainCaller()
            case .helped: HelpedCaller()
            }
        try await withTestEnsemble(servers: 1) { servers in
            // Instruments put a step of their own around a body.
            let instruments: (any ClientInstruments)? = kind == .helped ? Silence() : nil
            let client = try await servers.connect(options: .init(instruments: instruments))
            let stage = Stage(servers: servers.connectString)
            try await scope.arrange(client)
            let call = Task { try await caller.use(scope, client, stage) }
            try #require(await stage.isEntered())
            switch scope.end {
            case .lostSession: try await servers.expire(client)
            case .closedClient: await client.close()
            case .caller: call.cancel()
            }
            #expect(await stage.isCancelled())
            if case .success = await call.result { #expect(scope.end == .caller, "a loss is an error") }
            #expect(await caller.total == 2)
        }
    }

    @Test("A lock body that blocks the main actor is still cancelled when the lock is lost")
    @MainActor func busy() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let client = try await servers.connect()
            let error = await #expect(throws: ZooKeeperError.self) {
                try await DistributedLock(client, at: path).withLock { @MainActor grant in
                    Task.detached { try await client.delete(grant.path) }
                    let end = ContinuousClock.now + .seconds(60)
                    while !Task.isCancelled, ContinuousClock.now < end {}
                    #expect(Task.isCancelled)
                }
            }
            #expect(error?.code == .holdLost)
        }
    }

    /// Its `send` is `@concurrent`, as async methods are without `NonisolatedNonsendingByDefault`.
    final class OldConnection {
        var count = 0
        func send() async { count += 1 }
    }

    @Test("A lock body outside any actor can be @concurrent and use a non-Sendable value")
    func concurrent() async throws {
        let servers = try await TestEnsemble.start(servers: 1)
        let connection = OldConnection()
        try await DistributedLock(try await servers.connect(), at: path).withLock { @concurrent _ in
            await connection.send()
        }
        #expect(connection.count == 1)
        await servers.stop()
    }

    @Test("A lock scope can return a value that is not Sendable")
    func result() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let connection = Connection()
            let same = try await DistributedLock(try await servers.connect(), at: path).withLock { _ in connection }
            #expect(same === connection)
        }
    }
}
