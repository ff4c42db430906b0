import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestFixtures
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Errors that leaders and holders report instead of throwing", .virtual)
struct ErrorReportingTests {
    private struct BillingFailure: Error {}

    private static let twoAttempts = RestartPolicy(attempts: 2, firstPause: .zero)

    private static func failures(_ recorder: ClientRecorder) -> [RecipeEvent] {
        recorder.recipes.values.filter { $0.kind == .failed }
    }

    @Test("A singleton reports each error of its service after which it restarts", arguments: [false, true])
    func serviceError(ownsSessions: Bool) async throws {
        try await Live.run { live in
            let recorder = ClientRecorder()
            let singleton =
                ownsSessions
                ? Singleton(
                    connectedTo: LiveServer.servers, options: recorder.options, at: live.path,
                    restarts: Self.twoAttempts)
                : Singleton(
                    try await live.connect(options: recorder.options), at: live.path, restarts: Self.twoAttempts)
            // The service's own badArguments may concern anything, so it is retried like other errors.
            await #expect(throws: ZooKeeperError.self) {
                try await singleton.run { _ in throw ZooKeeperError(.badArguments, message: "no such invoice") }
            }
            #expect(Self.failures(recorder).map(\.path) == [live.path])
            #expect(Self.failures(recorder).first?.reason?.contains("no such invoice") == true)
        }
    }

    @Test("A singleton that has never had a session reports why it cannot connect")
    func withoutSession() async throws {
        let (recorder, relay) = (ClientRecorder(), try Relay())
        defer { relay.stop() }
        relay.holdAnswers()
        var options = recorder.options
        options.connectTimeout = .milliseconds(50)
        let singleton = Singleton(
            connectedTo: relay.connectString, options: options, at: "/a", restarts: Self.twoAttempts)
        let error = await #expect(throws: ZooKeeperError.self) { try await singleton.run { _ in } }
        #expect(error?.code == .unreachable)
        #expect(Self.failures(recorder).map(\.path) == ["/a"])
        #expect(Self.failures(recorder).first?.reason?.contains("could not establish a session") == true)
    }

    @Test("A singleton throws at once if its path, connect string or ACL is invalid")
    func incurable() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let cases: [(Singleton, ZooKeeperError.Code)] = [
                (Singleton(client, at: "billing"), .badArguments),
                (Singleton(connectedTo: LiveServer.servers, at: "/billing/"), .badArguments),
                (Singleton(connectedTo: "127.0.0.1:port", at: live.path), .badArguments),
                (
                    Singleton(client, at: live.path, acl: [ACL(.all, for: .init(scheme: "unknown", id: "a"))]),
                    .invalidACL
                ),
            ]
            for (singleton, code) in cases {
                let error = await #expect(throws: ZooKeeperError.self) { try await singleton.run { _ in } }
                #expect(error?.code == code)
            }
        }
    }

    @Test("A cancelled singleton reports no warning, even if its service then throws an error of its own")
    func cancellation() async throws {
        try await Live.run { live in
            let (recorder, started) = (ClientRecorder(), OneShot<Void>())
            let client = try await live.connect(options: recorder.options)
            let running = startTask {
                try await Singleton(client, at: live.path).run { _ in
                    started.fire(())
                    do { try await OneShot<Void>().wait() } catch { throw BillingFailure() }
                }
            }
            try await started.wait()
            running.cancel()
            try await running.value
            await client.close()
            #expect(recorder.recipes.values.allSatisfy { $0.level != .warning })
        }
    }

    @Test(
        "A recipe that competes again after a loss reports the error that its body threw during that loss",
        arguments: ["election", "singleton", "partitioner"])
    func errorDuringLoss(recipe: String) async throws {
        try await Live.run { live in
            let (recorder, isFirst, restarted) = (ClientRecorder(), OneShot<Void>(), OneShot<Void>())
            let client = try await live.connect(options: recorder.options)
            let work: @Sendable (String) async throws -> Void = { node in
                if isFirst.fire(()) {
                    // The loss can cancel the body before the answer arrives, so the delete runs in a task of its own.
                    try await startTask { try await client.delete(node) }.value
                } else {
                    restarted.fire(())
                }
                do { try await OneShot<Void>().wait() } catch { throw BillingFailure() }
            }
            let running = startTask {
                switch recipe {
                case "election":
                    try await MasterElection(client, at: live.path).run { term in
                        try await work(term.path)
                        return .stop
                    }
                case "singleton": try await Singleton(client, at: live.path).run { try await work($0.path) }
                default:
                    try await Partitioner(client, at: live.path, member: "a", shares: ["p0"], settle: .zero)
                        .run { try await work($0.grant.path) }
                }
            }
            defer { running.cancel() }
            try await restarted.wait()
            #expect(Self.failures(recorder).map { $0.reason?.contains("BillingFailure") } == [true])
        }
    }

    @Test("A partitioner reports that it overwrites an assignment that it cannot decode")
    func undecodableAssignment() async throws {
        try await Live.run { live in
            let (recorder, started) = (ClientRecorder(), OneShot<Void>())
            let client = try await live.connect(options: recorder.options)
            try await client.create(live.path, [])
            try await client.create(live.path + "/assignment", Array("{".utf8))
            let partitioner = Partitioner(client, at: live.path, member: "a", shares: ["p0"], settle: .zero)
            let running = startTask { try await partitioner.run { _ in started.fire(()) } }
            defer { running.cancel() }
            try await started.wait()
            #expect(Self.failures(recorder).contains { $0.recipe == "partitioner" && $0.path == live.path })
        }
    }

    @Test("A lock release that the server refuses is reported as a failure event")
    func refusedRelease() async throws {
        try await Live.run { live in
            let recorder = ClientRecorder()
            let client = try await live.connect(options: recorder.options)
            let grant = try await DistributedLock(client, at: live.path).acquire()
            try await client.setACL(
                of: live.path, to: [ACL([.read, .admin], for: .init(scheme: "world", id: "anyone"))])
            await grant.release()
            #expect(Self.failures(recorder).map(\.path) == [live.path])
            try await client.setACL(of: live.path, to: [ACL(.all, for: .init(scheme: "world", id: "anyone"))])
        }
    }
}
