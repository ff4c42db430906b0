import Logging
import Recipes
import RecipesLifecycle
import RecipesTesting
import ServiceLifecycle
import Testing

@Suite("Recipes as one service")
struct RecipeServiceTests {
    @Test(
        "A graceful shutdown lets a running scheduled job finish, and the run is recorded as succeeded",
        .timeLimit(.minutes(2)))
    func shutdown() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let client = try servers.ensembleClient(options: .init(sessionTimeout: .seconds(30)))
            let (runs, report) = AsyncStream<Void>.makeStream()
            let schedule = Schedule(client, at: "/nightly", try Timetable("0 3 * * *"))
            var nightly = RecipeService()
            nightly.add {
                try await schedule.run(until: gracefulShutdown) { run in
                    report.yield()
                    try await gracefulShutdown()
                    try await run.guarded([.create("/report", [])])
                }
            }
            servers.clock.setTimeOfDay(milliseconds: 0)
            let group = ServiceGroup(services: [client, nightly], logger: Logger(label: "test"))
            async let ended: Void = group.run()
            try await servers.clock.untilWaiting()
            try await servers.advance(by: .seconds(3 * 3_600))
            for await _ in runs { break }
            await group.triggerGracefulShutdown()
            try await ended
            let status = try #require(try await Schedule.status(try await servers.connect(), at: "/nightly"))
            #expect(status.runs.map(\.outcome) == [.succeeded] && status.schedulers.isEmpty)
        }
    }

    @Test("The first error of a call cancels the other calls, and ends the group", .timeLimit(.minutes(2)))
    func failure() async throws {
        struct Failure: Error {}
        var recipes = RecipeService()
        recipes.add { try await gracefulShutdown() }
        recipes.add { throw Failure() }
        let group = ServiceGroup(services: [recipes], logger: Logger(label: "test"))
        await #expect(throws: Failure.self) { try await group.run() }
    }

    @Test(
        "A call that returns before the shutdown cancels the other calls, and ends the group", .timeLimit(.minutes(2)))
    func earlyReturn() async throws {
        var recipes = RecipeService()
        recipes.add { try await gracefulShutdown() }
        recipes.add {}
        let group = ServiceGroup(services: [recipes], logger: Logger(label: "test"))
        await #expect(throws: ServiceGroupError.self) { try await group.run() }
    }

    @Test("An error of one call during the shutdown lets the other calls finish", .timeLimit(.minutes(2)))
    func failureAtShutdown() async throws {
        struct Failure: Error {}
        let (starts, start) = AsyncStream<Void>.makeStream()
        try await confirmation { finished in
            var recipes = RecipeService()
            recipes.add {
                start.yield()
                try await gracefulShutdown()
                // The other calls throw during this work, and must not cancel it.
                for _ in 0..<100_000 { await Task.yield() }
                try Task.checkCancellation()
                finished()
            }
            for error: any Error in [Failure(), CancellationError()] {
                recipes.add {
                    try await gracefulShutdown()
                    throw error
                }
            }
            let group = ServiceGroup(services: [recipes], logger: Logger(label: "test"))
            async let ended: Void = group.run()
            for await _ in starts { break }
            await group.triggerGracefulShutdown()
            try await ended
        }
    }
}
