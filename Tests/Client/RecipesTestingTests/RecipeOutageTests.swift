import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Recipes
import RecipesTesting
import TestLanes
import Testing

/// Queues, double barriers, monitors and boards while servers are away, sessions are lost and clients close.
@Suite("Recipes during outages and lost sessions", .live)
struct RecipeOutageTests {
    /// Ends the session of a client that has no connection, so that it has sent nothing meanwhile.
    private static func lose(_ session: ZooKeeperClient, _ servers: TestEnsemble) async throws {
        try await servers.advance(by: session.sessionTimeout * 2)
        try await servers.recover()
        for await _ in session.states {}
    }

    @Test("Queue calls that wait for an item, for capacity or for a connection continue in the next session")
    func queues() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let (ensemble, other) = (
                try servers.ensembleClient(options: .patient), try await servers.connect(options: .patient)
            )
            let (empty, full) = (
                DistributedQueue<String>(ensemble, at: "/empty"),
                DistributedQueue<String>(ensemble, at: "/full", limit: 1)
            )
            let letters = full.deadLetters
            try await full.put("first")
            async let taken = empty.take()
            async let put: Void = full.put(contentsOf: ["second", "third"])
            for line in ["/empty-state/takers", "/full-state/putters"] {
                try await until { try await other.exists(line)?.numChildren == 1 }
            }
            let session = ensemble.session
            try await servers.cutOff(session)
            async let unsent: Void = empty.put("item")
            try await Self.lose(session, servers)
            try await unsent
            #expect(try await taken == "item")
            let consumer = DistributedQueue<String>(other, at: "/full")
            #expect(try await [consumer.take(), consumer.take(), consumer.take()] == ["first", "second", "third"])
            try await put
            #expect(try await letters.count() == 0)
        }
    }

    @Test("A double barrier member keeps waiting to leave after its session is replaced")
    func barrier() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let (ensemble, client) = (
                try servers.ensembleClient(options: .patient), try await servers.connect(options: .patient)
            )
            let other = DoubleBarrier(client, at: "/round", count: 2)
            async let entering = DoubleBarrier(ensemble, at: "/round", count: 2).enter()
            let (second, first) = (try await other.enter(), try await entering)

            let session = ensemble.session
            let hasListed = OneShot<Void>()
            async let leaving: Void = ClientStep.$observer.withValue({
                if $0.hasPrefix("answer") { hasListed.fire(()) }
            }) {
                try await first.leave()
            }
            try await hasListed.wait()
            try await servers.cutOff(session)
            try await Self.lose(session, servers)
            try await second.leave()
            try await leaving
        }
    }

    @Test("A double barrier scope throws sessionExpired if its session is lost while the body runs")
    func barrierScope() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let ensemble = try servers.ensembleClient(options: .patient)
            let error = await #expect(throws: ZooKeeperError.self) {
                try await DoubleBarrier(ensemble, at: "/round", count: 1).together {
                    let session = ensemble.session
                    try await servers.cutOff(session)
                    try await Self.lose(session, servers)
                }
            }
            #expect(error?.code == .sessionExpired)
        }
    }

    @Test(
        "A heartbeat monitor counts only the time that it is connected towards a member's silence",
        arguments: [false, true])
    func heartbeats(_ losesSession: Bool) async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let ensemble = try servers.ensembleClient(options: .patient)
            let member = try await Group(try await servers.connect(options: .patient), at: "/workers").join(as: "a")
            let monitor = HeartbeatMonitor(ensemble, at: "/workers", deadAfter: .seconds(3_600))
            var reports = monitor.reports.makeAsyncIterator()
            #expect(try await reports.next()?.changed.map(\.condition) == [.alive])
            let session = ensemble.session
            // All but ten seconds of the hour passes while the monitor is connected, and it sees that when somebody joins.
            try await servers.advance(by: .seconds(3_590))
            let group = Group(try await servers.connect(options: .patient), at: "/workers")
            let second = try await group.join(as: "b")
            #expect(try await reports.next()?.changed.map(\.name) == ["b"])

            try await servers.cutOff(session)
            if losesSession {
                try await Self.lose(session, servers)
            } else {
                try await servers.advance(by: .seconds(11))
                try await servers.recover()
                for await state in session.states where state == .reconnected { break }
            }
            let third = try await group.join(as: "c")
            #expect(try await reports.next()?.changed.map(\.name) == ["c"])

            try await servers.advance(by: .seconds(11))
            await third.leave()
            #expect(try await reports.next()?.changed.map(\.condition) == [.dead(.silent), .dead(.gone)])
            withExtendedLifetime((member, second)) {}
        }
    }

    @Test(
        "A progress worker's final report is delivered in the next session if its session is lost",
        arguments: [false, true])
    func lastReport(_ endsInOutage: Bool) async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let ensemble = try servers.ensembleClient(options: .patient)
            let session = ensemble.session
            try await ProgressBoard(ensemble, at: "/board").withWorker("a", total: 3) { worker in
                try await servers.cutOff(session)
                if !endsInOutage { try await Self.lose(session, servers) }
                worker.advance(by: 3)
            }
            if endsInOutage { try await Self.lose(session, servers) }
            let console = ProgressBoard(try await servers.connect(options: .patient), at: "/board")
            let summary = try await console.summaries.first { $0.count(.finished) == 1 }
            #expect(summary?.done == 3)
        }
    }

    @Test("After a lost session, closing still cancels a member's body and waits for it", arguments: [false, true])
    func closingSuccessor(_ isWorker: Bool) async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let (ensemble, other) = (
                try servers.ensembleClient(options: .patient), try await servers.connect(options: .patient)
            )
            let (begun, ended) = (OneShot<Void>(), OneShot<Void>())
            let body: @Sendable () async throws -> Void = {
                begun.fire(())
                defer { ended.fire(()) }
                try await OneShot<Void>().wait()
            }
            let task = Task {
                if isWorker {
                    try await ProgressBoard(ensemble, at: "/work").withWorker("a") { _ in try await body() }
                } else {
                    try await Group(ensemble, at: "/work").withMembership(as: "a") { _ in try await body() }
                }
            }
            try await begun.wait()
            let session = ensemble.session
            let lost = session.sessionID
            try await servers.cutOff(session)
            try await Self.lose(session, servers)
            _ = try await Group(other, at: "/work").changes.first { $0.members.contains { $0.session != lost } }
            await ensemble.close()
            #expect(ended.value != nil)
            task.cancel()
            _ = await task.result
        }
    }

    enum Work: CaseIterable { case delivery, worker, barrier, membership }

    @Test(
        "Closing a client cancels a recipe's running body, and keeps the session until the body has ended",
        arguments: Work.allCases)
    func closing(_ work: Work) async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let (client, other) = (
                try await servers.connect(options: .patient), try await servers.connect(options: .patient)
            )
            let (begun, state) = (OneShot<Void>(), OneShot<SessionState>())
            let body: @Sendable () async throws -> Void = {
                begun.fire(())
                try? await OneShot<Void>().wait()
                // Time for a close that does not wait.
                await Task.detached { for _ in 0..<20 { try? await other.sync() } }.value
                state.fire(client.state)
                throw CancellationError()
            }
            let task = Task {
                switch work {
                case .delivery:
                    let queue = DistributedQueue<String>(client, at: "/work")
                    try await queue.put("a")
                    try await queue.consume(pauses: .none) { _ in try await body() }
                case .worker: try await ProgressBoard(client, at: "/work").withWorker("a") { _ in try await body() }
                case .barrier: try await DoubleBarrier(client, at: "/work", count: 1).together(body)
                case .membership: try await Group(client, at: "/work").withMembership(as: "a") { _ in try await body() }
                }
            }
            try await begun.wait()
            await client.close()
            #expect(state.value == .connected)
            await #expect(throws: ZooKeeperError.self) { try await task.value }
            switch work {
            case .delivery:
                #expect(try await DistributedQueue<String>(other, at: "/work").list().map(\.deliveries) == [0])
            case .worker: #expect(try await ProgressBoard(other, at: "/work").summary().count(.failed) == 1)
            case .barrier, .membership: break
            }
        }
    }
}
