import Recipes
import Synchronization

/// The client of the checks `soak`. It calls recipes on command, while the check injects faults and samples heaps.
package final class Soak: Sendable {
    /// The answer to every command.
    package struct Answer: Encodable, Sendable {
        /// For each recipe, how many calls have ended with `ok` or with each error.
        var outcomes: [String: [String: Int]] = [:]
        /// For each recipe that has left an ephemeral node or more nodes than its state needs, all its nodes.
        var leftovers: [String: [String]] = [:]
    }

    /// The soak provokes warnings all the time, and they would hide a real error on standard error.
    private struct Silence: ClientInstruments {}

    package static var names: [String] { SoakRecipe.all.map(\.name) }

    private static let concurrency = 64
    private static let callsPerSession = 1_000
    /// Twice the number of transactions that a server keeps in memory by default.
    private static let fillingWrites = 1_000

    private let environment: RecipeEnvironment
    private let recipes: [SoakRecipe]
    private let clients: [EnsembleClient]
    /// The long-lived handles, by recipe and client.
    private let handles: [[SoakRecipe.Handle]]
    private let services: [Task<Void, Never>]
    private let nextCall = Atomic(0)
    private let answer = Mutex(Answer())

    /// Creates the clients, and starts the long-running part of each recipe on each of them.
    ///
    /// - Parameter names: the recipes to run, or none for all.
    package init(_ environment: RecipeEnvironment, recipes names: [String], clients count: Int) async throws {
        var options = ZooKeeperClient.Options(sessionTimeout: .seconds(4))
        options.instruments = Silence()
        let clients = try (0..<count).map { _ in try EnsembleClient(connectingTo: environment.servers, options: options)
        }
        try await clients[0].session.ensurePath(environment.folder)
        let recipes = SoakRecipe.all.filter { names.isEmpty || names.contains($0.name) }
        let places = recipes.map { recipe in
            clients.enumerated().map { index, client in
                SoakRecipe.Place(client: client, path: environment.folder + "/" + recipe.name, name: "client-\(index)")
            }
        }
        self.environment = environment
        self.clients = clients
        self.recipes = recipes
        handles = zip(recipes, places).map { recipe, places in places.map(recipe.handle) }
        services = zip(recipes, places).flatMap { recipe, places in places.compactMap(recipe.startService) }
    }

    /// Performs one command.
    ///
    /// - `calls N` makes so many calls, and ends a session after every thousand.
    /// - `sessions N` ends so many sessions, and calls each recipe once in every session.
    /// - `level` fills the servers' caches of recent transactions with writes of one size.
    /// - `stop` ends the long-running recipes, but keeps the sessions open.
    /// - `leftovers` looks for nodes that should be gone.
    package func perform(_ command: String) async throws -> Answer {
        let words = command.split(separator: " ")
        switch (words.first, words.last.flatMap { Int($0) }) {
        case ("calls", let count?): try await makeCalls(count)
        case ("sessions", let count?): try await endSessions(count)
        case ("level", nil): try await retrying { try await self.level($0) }
        case ("stop", nil):
            for service in services { service.cancel() }
            for service in services { await service.value }
            for handle in handles.joined() { handle.release() }
        case ("leftovers", nil): try await retrying { try await self.findLeftovers($0) }
        default: throw LoadError("the soak has no command \(command)")
        }
        return answer.withLock { $0 }
    }

    private func makeCalls(_ count: Int) async throws {
        let remaining = Atomic(count)
        let work: @Sendable () async throws -> Void = { [self] in
            while remaining.subtract(1, ordering: .relaxed).oldValue > 0 {
                let number = nextCall.add(1, ordering: .relaxed).newValue
                await call(number)
                guard number.isMultiple(of: Self.callsPerSession) else { continue }
                try await endSession(of: clients[number / Self.callsPerSession % clients.count])
            }
        }
        try await withThrowingDiscardingTaskGroup { group in
            for _ in 0..<Self.concurrency { group.addTask { try await work() } }
        }
        try await tidyUp()
    }

    private func endSessions(_ count: Int) async throws {
        for round in 0..<count {
            let index = round % clients.count
            try await endSession(of: clients[index])
            try await clients[index].ready()
            // A timeout would add its timer to the figure, which is meant to show only what a session leaves.
            await withDiscardingTaskGroup { group in
                for recipe in recipes.indices {
                    let call = SoakRecipe.Call(number: nextCall.add(1, ordering: .relaxed).newValue, timeout: nil)
                    group.addTask { [self] in
                        await run(handles[recipe][index], call, of: recipes[recipe], cancellingAfter: .seconds(1))
                    }
                }
            }
            // The long-running recipes need a moment to resume in the new session.
            try await Task.sleep(for: .milliseconds(20))
        }
        try await tidyUp()
    }

    private func call(_ number: Int) async {
        let plan = SoakPlan(call: number, recipes: recipes.count, clients: clients.count)
        let (recipe, kept) = (recipes[plan.recipe], handles[plan.recipe][plan.client])
        await run(
            plan.usesNewHandle ? recipe.handle(at: kept.place) : kept,
            SoakRecipe.Call(number: number, timeout: plan.limits.timeout), of: recipe,
            cancellingAfter: plan.limits.cancellation)
    }

    private func run(
        _ handle: SoakRecipe.Handle, _ call: SoakRecipe.Call, of recipe: SoakRecipe, cancellingAfter delay: Duration
    ) async {
        await withTaskGroup(of: Void.self) { group in
            // The sleep throws only if the call has ended first.
            group.addTask { try? await Task.sleep(for: delay) }
            group.addTask { [self] in
                var outcome = "ok"
                do {
                    try await handle.perform(call)
                } catch {
                    outcome = (error as? ZooKeeperError).map { "\($0.code)" } ?? "\(type(of: error))"
                }
                answer.withLock { $0.outcomes[recipe.name, default: [:]][outcome, default: 0] += 1 }
            }
            await group.next()
            group.cancelAll()
        }
    }

    /// Takes the session over on another connection and closes it there, which its owner sees as an expiry.
    private func endSession(of client: EnsembleClient) async throws {
        try await client.ready()
        let session = client.session
        var options = ZooKeeperClient.Options(sessionTimeout: .seconds(4))
        (options.resume, options.instruments) = (session.ticket, Silence())
        let deadline = ContinuousClock.now + .seconds(60)
        while !session.state.isOver {
            guard ContinuousClock.now < deadline else { throw LoadError("a closed session has not ended in a minute") }
            // The attempt fails if the session has already ended, and is repeated if the owner has taken it back.
            try? await ZooKeeperClient.connect(to: environment.servers, options: options).close()
            try await Task.sleep(for: .milliseconds(10))
        }
    }

    private func tidyUp() async throws {
        for (recipe, handles) in zip(recipes, handles) {
            try await retrying { _ in try await recipe.tidyUp(handles[0].place) }
        }
    }

    private func level(_ session: ZooKeeperClient) async throws {
        for _ in 0..<Self.fillingWrites { try await session.setData(at: environment.folder, to: []) }
    }

    private func findLeftovers(_ session: ZooKeeperClient) async throws {
        try await session.sync()
        var leftovers: [String: [String]] = [:]
        for (recipe, handles) in zip(recipes, handles) {
            var (unvisited, found, hasEphemeral) = ([handles[0].place.path], [String](), false)
            while let path = unvisited.popLast() {
                guard try await session.exists(path) != nil else { continue }
                let children = try await session.children(of: path)
                found.append(path)
                hasEphemeral = hasEphemeral || children.stat.ephemeralOwner != SessionID.none
                unvisited += children.names.map { path + "/" + $0 }
            }
            guard hasEphemeral && !recipe.hasSessionState || found.count > recipe.stateNodes else { continue }
            leftovers[recipe.name] = found.sorted()
        }
        answer.withLock { [leftovers] in $0.leftovers = leftovers }
    }

    /// Repeats the soak's own housekeeping if one of the script's faults interrupts it.
    private func retrying(_ body: (ZooKeeperClient) async throws -> Void) async throws {
        for _ in 0..<20 {
            // The error of the last attempt is thrown below.
            if (try? await body(clients[0].session)) != nil { return }
            try await Task.sleep(for: .milliseconds(250))
        }
        try await body(clients[0].session)
    }
}
