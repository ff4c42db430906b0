import ConclaveServer
import Foundation
import Testing

/// Gives a suite a server: the one named in `CONCLAVE_TEST_SERVERS` (of whatever make), or a bundled one of its own.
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
        // A container that goes away in the middle of a test costs requests where requests are counted.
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
