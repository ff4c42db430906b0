import ConclaveServer
import Foundation
import Testing

/// Gives a suite a server: the one named in `CONCLAVE_TEST_SERVERS`, which may be any ZooKeeper implementation, or else
/// a Conclave server that is started for the suite.
package struct LiveServer: SuiteTrait, TestScoping {
    @TaskLocal package static var servers = ""

    @concurrent
    package func provideScope(
        for test: Test, testCase: Test.Case?, performing function: @concurrent @Sendable () async throws -> Void
    ) async throws {
        if let servers = ProcessInfo.processInfo.environment["CONCLAVE_TEST_SERVERS"] {
            return try await Self.$servers.withValue(servers) { try await function() }
        }
        let directory = FileManager.default.temporaryDirectory.appending(path: "conclave-\(UUID().uuidString)").path
        defer { try? FileManager.default.removeItem(atPath: directory) }
        var configuration = ServerConfiguration.temporary(dataDirectory: directory)
        // If the server removed a container during a test, the extra requests would upset tests that count requests.
        configuration.containerCheckIntervalMilliseconds = 3_600_000
        let server = try await ZooKeeperServer.start(configuration)
        do {
            try await Self.$servers.withValue(server.connectString) { try await function() }
        } catch {
            await server.stop()
            throw error
        }
        await server.stop()
    }
}

extension Trait where Self == LiveServer {
    package static var onServer: LiveServer { LiveServer() }
}
