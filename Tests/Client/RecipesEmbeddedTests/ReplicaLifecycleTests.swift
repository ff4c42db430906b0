import ConclaveServer
import ConclaveSystem
import Foundation
import Synchronization
import TestLanes
import Testing

@testable import RecipesEmbedded

@Suite("The start, readiness and restarts of an embedded replica", .live)
struct ReplicaLifecycleTests {
    /// What a process that is stopping can still hold.
    enum Held: CaseIterable {
        case sessionFile, directory, clientPort, electionPort
    }

    /// Holds a resource of the first replica, and returns the closure that releases it.
    private func hold(_ held: Held, of replicas: Replicas) throws -> @Sendable () -> Void {
        switch held {
        case .sessionFile:
            let file = try LockedFile(replicas.directory(0) + "/conclave.session")
            return { file.close() }
        case .directory:
            let lock = Mutex<DirectoryLock?>(try DirectoryLock(replicas.directory(0)))
            return { lock.withLock { $0 = nil } }
        case .clientPort, .electionPort:
            let member = try Member(replicas.members[0])
            let port = UInt16(held == .clientPort ? member.port : member.electionPort)
            let socket = try Socket.listen(on: .loopback(port: port))
            return { socket.stopListening() }
        }
    }

    @Test(
        "A replica warns and waits while its previous process holds its files or ports, and then rejoins",
        arguments: Held.allCases)
    func predecessor(held: Held) async throws {
        try await Replicas.run { replicas in
            try await replicas.startAll()
            await replicas.stop(0)
            let (release, hasWarned) = (try hold(held, of: replicas), OneShot<Void>())
            try await replicas.start(0) { event in
                if event.level == .warning, event.message.contains("previous process"), hasWarned.fire(()) { release() }
            }
            try await replicas.untilReady()
            #expect(hasWarned.value != nil)
            #expect(replicas.events[0]?.values.contains { $0.kind == .failed } == false)
        }
    }

    @Test("A member throws if its files or ports are still held after the time limit", arguments: Held.allCases)
    func lastingPredecessor(held: Held) async throws {
        try await Replicas.run { replicas in
            try await replicas.start(0)
            await replicas.stop(0)
            let release = try hold(held, of: replicas)
            defer { release() }
            replicas.configure = { $0.predecessorLimit = .milliseconds(100) }
            let error = await #expect(throws: ZooKeeperError.self) { try await replicas.start(0) }
            #expect(error?.code == (held == .sessionFile || held == .directory ? .storageFailure : .badConfiguration))
        }
    }

    @Test("The retry backoff doubles up to 30 seconds, and resets after a run of a minute")
    func backoff() {
        var failures = 0
        let runs = [0, 0, 0, 0, 0, 0, 59, 60, 0]
        #expect(
            runs.map { EmbeddedServer.pause(afterRunningFor: .seconds($0), &failures).components.seconds } == [
                1, 2, 4, 8, 16, 30, 30, 1, 2,
            ])
    }

    @Test("Before the first quorum, a call still ends at a lock timeout or connect timeout that the caller has set")
    func timeouts() async throws {
        try await Replicas.run { replicas in
            replicas.configure = { $0.client = .init() }
            let patient = try await replicas.start(0)
            await #expect(throws: ZooKeeperError.self) {
                try await DistributedLock(patient, at: "/lock").withLock(timeout: .milliseconds(50)) { _ in }
            }
            replicas.configure = { $0.client.connectTimeout = .milliseconds(50) }
            let hasty = try await replicas.start(1)
            let error = await #expect(throws: ZooKeeperError.self) { try await hasty.ready() }
            #expect(error?.code == .unreachable)
        }
    }

    @Test("A client-only replica warns while it cannot log in, and becomes ready by itself once the members run")
    func plainClient() async throws {
        try await Replicas.run { replicas in
            let client = try await replicas.start(3, role: .client)
            await replicas.events[3]?.until { $0.contains { $0.level == .warning && $0.message.contains("log in") } }
            #expect(!client.isLocalMemberReady)
            try await replicas.startAll()
            #expect(client.isLocalMemberReady)
        }
    }

    @Test("A client-only replica with a wrong secret reports an authentication error and is not ready")
    func wrongSecret() async throws {
        try await Replicas.run { replicas in
            try await replicas.startAll()
            let client = try await replicas.start(3, secret: "not-the-secret-of-the-test", role: .client)
            await replicas.events[3]?.until { $0.contains { $0.kind == .authenticationFailed && $0.level == .error } }
            #expect(!client.isLocalMemberReady)
        }
    }

    @Test("A recipe's warnings reach onEvent, and its routine events do not")
    func recipeWarnings() async throws {
        try await Replicas.run { replicas in
            let client = try await replicas.start(3, role: .client)
            for kind in [RecipeEvent.Kind.granted, .lost] {
                client.session.tell(RecipeEvent(kind, of: "lock", at: "/a"))
            }
            let events = try #require(replicas.events[3])
            await events.until { $0.contains { $0.message.contains("/a") } }
            #expect(events.values.filter { $0.message.contains("/a") }.map(\.level) == [.warning])
        }
    }

    @Test("mappingPaths transforms every file path in the embedded options and leaves other values unchanged")
    func paths() {
        let paths = [
            "dataLogDir", "ssl.keyStore.location", "ssl.trustStore.passwordPath", "conclave.ssl.certificateFile",
        ]
        let others = ["conclave.auditFile": "-", "sslQuorumReloadCertFiles": "true", "ssl.trustStore.location": ""]
        var options = EmbeddedEnsembleOptions(serverSettings: others)
        for key in paths { options.serverSettings[key] = "a" }
        options.client.sessionFile = "b"
        options.client.tls = .init(trustFile: "c", certificateFile: "d", keyFile: "e")
        let mapped = options.mappingPaths { "/" + $0 }
        #expect(mapped.serverSettings.filter { $0.value != "/a" } == others)
        let (client, tls) = (mapped.client, mapped.client.tls)
        #expect([client.sessionFile, tls?.trustFile, tls?.certificateFile, tls?.keyFile] == ["/b", "/c", "/d", "/e"])
    }
}
