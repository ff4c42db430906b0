import ConclaveCore
import ConclaveSystem
import Foundation
import Recipes
import RecipesTesting
import TestLanes
import Testing

/// The examples of services on the pages "Server applications" and "Leader election", as they stand there.
private struct ManualServices: Sendable {
    struct Limits: Codable, ConfigurationValue { var rate: Int }

    let servers: String
    let billing: @Sendable () async throws -> Void
    var serve: @Sendable () async throws -> Void = { try await OneShot<Void>().wait() }

    func runBilling(term: FencingToken) async throws { try await billing() }

    func show(_ rate: Int, _ isLeader: Bool) {}

    func elected() async throws {
        try await withEnsembleClient(connectingTo: servers, stopsOnSignal: true) { ensemble in
            let limits = LiveConfiguration(
                ensemble, at: "/config/limits", default: Limits(rate: 100))
            try await limits.ready()
            let billing = Singleton(ensemble, at: "/singletons/billing")
            try await withThrowingTaskGroup { group in
                group.addTask {
                    try await billing.run { term in
                        try await runBilling(term: term.token)
                    }
                }
                group.addTask {
                    // Request handlers read these properties without a request.
                    show(limits.value.rate, billing.isLeader)
                    try await serve()
                }
                // The first error cancels the other tasks and ends the service.
                for try await _ in group {}
            }
        }
    }

    func singleton() async throws {
        try await withEnsembleClient(connectingTo: servers) { ensemble in
            let service = Singleton(
                ensemble, at: "/singletons/billing", identity: "host-7")
            try await service.run { term in try await runBilling(term: term.token) }
        }
    }
}

@Suite("The manual's example services", .live)
struct ManualServiceTests {
    private struct Failure: Error {}

    private static func untilCancelled() async { _ = try? await OneShot<Void>().wait() }

    @Test(
        "The example services in these tests and in the benchmark match the text of the manual",
        arguments: [
            ("ServerApplications", "runBilling", #filePath), ("LeaderElection", "Singleton(", #filePath),
            (
                "ServerApplications", "runBilling",
                #filePath + "/../../../Interop/services/FirstService/FirstService.swift"
            ),
        ] as [(String, String, String)])
    func sameText(name: String, mark: String, file: String) throws {
        let page = URL(fileURLWithPath: #filePath + "/../../../../docs/library/\(name).md").standardized
        let source = try String(contentsOf: URL(fileURLWithPath: file).standardized, encoding: .utf8).filter {
            !$0.isWhitespace
        }
        let examples = try String(contentsOf: page, encoding: .utf8).components(separatedBy: "```swift\n").dropFirst()
            .map { $0.components(separatedBy: "```")[0] }.filter { $0.contains(mark) }
        #expect(examples.count == 1)
        for example in examples { #expect(source.contains(example.filter { !$0.isWhitespace }), "\(example)") }
    }

    @Test(
        "When a service shuts down, the next leader is elected only after the old leader's work has ended",
        arguments: [true, false])
    func shutdown(isWholeService: Bool) async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let (leads, isCancelled, mayEnd) = (OneShot<Void>(), OneShot<Void>(), OneShot<Void>())
            let services = ManualServices(servers: servers.connectString) {
                leads.fire(())
                await Self.untilCancelled()
                isCancelled.fire(())
                await mayEnd.outcome()
                throw CancellationError()
            }
            let service = Task { try await isWholeService ? services.elected() : services.singleton() }
            await leads.outcome()
            service.cancel()
            await isCancelled.outcome()
            let next = MasterElection(try await servers.connect(options: .patient), at: "/singletons/billing")
            await #expect(throws: ZooKeeperError(.deadlineExceeded, path: "/singletons/billing")) {
                try await next.campaign(timeout: .milliseconds(300))
            }
            mayEnd.fire(())
            if isWholeService {
                await #expect(throws: CancellationError.self) { try await service.value }
            } else {
                try await service.value
            }
            try await next.whileLeader { _ in }
        }
    }

    @Test("An error of the task that serves requests ends the service with that error, and the leader resigns")
    func failure() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let leads = OneShot<Void>()
            var services = ManualServices(servers: servers.connectString) {
                leads.fire(())
                try await OneShot<Void>().wait()
            }
            services.serve = {
                try await leads.wait()
                throw Failure()
            }
            let failing = services
            await #expect(throws: Failure.self) { try await failing.elected() }
            let election = MasterElection(try await servers.connect(options: .patient), at: "/singletons/billing")
            #expect(try await election.candidates().isEmpty)
        }
    }

    @Test("A singleton whose work throws is started again")
    func restart() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let starts = Heard<Void>()
            let services = ManualServices(servers: servers.connectString) {
                starts.put(())
                if starts.values.count == 1 { throw Failure() }
                await Self.untilCancelled()
            }
            let service = Task { try await services.singleton() }
            await starts.until { $0.count == 2 }
            service.cancel()
            try await service.value
        }
    }

    @Test("Cancelled lock, group and progress scopes return without waiting for a hung server")
    func hungServer() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let ensemble = try servers.ensembleClient(options: .init(sessionTimeout: .seconds(40)))
            let inside = Heard<Void>()
            @Sendable func work() async {
                inside.put(())
                await Self.untilCancelled()
            }
            try await withThrowingTaskGroup { group in
                group.addTask { try await DistributedLock(ensemble, at: "/lock").withLock { _ in await work() } }
                group.addTask { try await Group(ensemble, at: "/group").withMembership(as: "a") { _ in await work() } }
                group.addTask { try await ProgressBoard(ensemble, at: "/board").withWorker("a") { _ in await work() } }
                await inside.until { $0.count == 3 }
                try await servers.inflict(.leaderPaused)
                group.cancelAll()
                try await group.waitForAll()
            }
            // They have not waited until the connection was given up.
            #expect(ensemble.session.state == .connected)
        }
    }

    @Test("A lock body that ignores cancellation delays a shutdown by at most one session timeout")
    func stubborn() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let ensemble = try servers.ensembleClient(options: .init(sessionTimeout: .seconds(30)))
            let (holds, mayEnd) = (OneShot<Void>(), OneShot<Void>())
            let holder = Task {
                try await DistributedLock(ensemble, at: "/lock").withLock { _ in
                    holds.fire(())
                    await mayEnd.outcome()
                }
            }
            await holds.outcome()
            let (session, timeout) = (ensemble.session, ensemble.session.sessionTimeout)
            let running = Task { try await ensemble.run(until: {}) }
            try await servers.clock.untilWaiting(longerThan: timeout / 4)
            #expect(session.state == .connected)
            try await servers.advance(by: timeout)
            try await running.value
            #expect(session.state == .closed)
            mayEnd.fire(())
            #expect(await #expect(throws: ZooKeeperError.self) { try await holder.value }?.code == .holdLost)
        }
    }
}
