import Recipes
import RecipesTesting
import Testing

/// The worker and its adapters, from outside: processes beside an ensemble.
@Suite("A worker as a service")
struct WorkerTests {
    private static let (user, password) = ("shop", "not-for-logs")

    @Test(
        "A worker keeps working when a server dies, leads again after a lost session, and shuts down cleanly",
        .timeLimit(.minutes(2)))
    func life() async throws {
        try await withTestEnsemble { servers in
            let client = try await connect(to: servers)
            let plans = SharedConfiguration<String>(client, at: "/shop/plan")
            let master = MasterElection(client, at: "/shop/master")
            try await plans.publish(#"{"task":"first"}"#)
            let worker = try start("a", beside: servers)
            let first = try token(in: try await worker.line(with: "leads"))
            _ = try await worker.line(with: "did first")
            // This client's server may be behind the worker's.
            try await client.sync()
            let leader = try #require(try await master.leader())
            #expect(leader.identity == "a")
            #expect(leader.token.rawValue == first)

            try await servers.inflict(.leaderKilled)
            try await publish(#"{"task":"second"}"#, with: plans)
            _ = try await worker.line(with: "did second")

            let session = try #require(try await master.leader()).session
            try await servers.quorum.expire(session)
            #expect(try token(in: try await worker.line(with: "leads")) > first)
            _ = try await worker.line(with: "did second")

            let start = ContinuousClock.now
            let end = try await worker.terminate()
            #expect(end.status == 0)
            #expect(ContinuousClock.now - start < .seconds(5))
            try await client.sync()
            #expect(try await master.candidates().isEmpty)
            #expect(try await DistributedLock(client, at: "/shop/locks/stock").contenders().isEmpty)
            try check(spans: end.log)
            check(metrics: end.output)
            #expect(!(end.log + end.output).contains { $0.contains(Self.password) })
        }
    }

    @Test(
        "A worker exits cleanly on SIGTERM while it waits for leadership or has lost its servers",
        .timeLimit(.minutes(2)))
    func others() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let master = try start("a", beside: servers)
            _ = try await master.line(with: "leads")
            let other = try start("b", beside: servers)
            _ = try await other.line(with: "event=waiting path=/shop/master")
            #expect(try await other.terminate().status == 0)

            await servers.quorum.killAll()
            _ = try await master.line(with: "lost the connection")
            #expect(try await master.terminate().status == 0)
        }
    }

    // MARK: - What it writes

    /// A span has the one around it as its parent, and an error if there was one.
    private func check(spans log: [String]) throws {
        let spans = log.compactMap {
            $0.firstMatch(of: /errors=(.*) parent=(\S+) span=(\S+) \[\w+\] span (.+)/)?.output
        }
        let wait = try #require(spans.first { $0.4 == "lock wait" })
        let plan = try #require(spans.first { $0.3 == wait.2 })
        #expect(plan.4 == "plan")
        #expect(spans.first { $0.3 == plan.2 }?.4 == "election hold")
        let calls = spans.filter { $0.2 == wait.3 }
        #expect(calls.contains { $0.4 == "create" && $0.1 == "[]" })
        // The first one missed two parents, of which only one is created in advance.
        #expect(calls.contains { $0.4 == "create" && $0.1.contains("NoNode") })
    }

    private func check(metrics: [String]) {
        for words in [
            "conclave.session.events metric.dimensions=[event=expired]",
            "conclave.call.duration metric.dimensions=[call=create]",
            "conclave.recipe.events metric.dimensions=[recipe=election,event=lost]",
            "conclave.recipe.duration metric.dimensions=[recipe=lock,event=granted]",
        ] {
            #expect(metrics.contains { $0.contains(words) }, "\(words)")
        }
        #expect(!metrics.contains { $0.contains("/shop") || $0.contains("code=NoNode") })
    }

    private func token(in line: String) throws -> UInt64 {
        try #require(line.firstMatch(of: /token=(\d+)/).flatMap { UInt64($0.1) }, "no token: \(line)")
    }

    // MARK: - Beside it

    private func start(_ name: String, beside servers: TestEnsemble) throws -> WorkerProcess {
        try WorkerProcess(environment: [
            "CONCLAVE_SERVERS": servers.connectString, "CONCLAVE_SESSION_TIMEOUT": "5", "CONCLAVE_USER": Self.user,
            "CONCLAVE_PASSWORD": Self.password, "WORKER_NAME": name, "LOG_LEVEL": "debug",
        ])
    }

    /// The same identity as the worker's, whose nodes are for nobody else.
    private func connect(to servers: TestEnsemble) async throws -> ZooKeeperClient {
        try await servers.connect(
            options: .init(
                sessionTimeout: .seconds(5), credentials: [.digest(user: Self.user, password: Self.password)]))
    }

    /// After a lost connection it is unknown whether the plan was published; publishing it twice does no harm.
    private func publish(_ plan: String, with plans: SharedConfiguration<String>) async throws {
        do {
            try await plans.publish(plan)
        } catch let error as ZooKeeperError where error.code == .connectionLoss {
            try await publish(plan, with: plans)
        }
    }
}
