import ConclaveCore
import ConclaveServer
import ConclaveSimulator
import ConclaveSystem
import Foundation

/// A standalone server for one test. It is virtual if the test runs on virtual time, and real otherwise.
package struct TestServer: Sendable {
    package let connectString: String
    /// Ends a session as if its timeout had passed, and returns whether the session existed.
    package let expire: @Sendable (SessionID) async -> Bool
    private let stop: @Sendable () async -> Void

    /// Runs a body with a new server, and stops the server however the body ends.
    ///
    /// - Parameter snapshot: the contents of a snapshot file from which the server starts.
    package static func run<Result>(
        snapshot: [UInt8]? = nil, configure: (inout ServerConfiguration) -> Void = { _ in },
        _ body: (TestServer) async throws -> Result
    ) async throws -> Result {
        let folder = VirtualWorld.current == nil ? try TemporaryDirectory(prefix: "conclave-test") : nil
        defer { folder?.remove() }
        var configuration = ServerConfiguration.temporary(dataDirectory: folder?.path ?? "/data")
        configure(&configuration)
        let server =
            if let world = VirtualWorld.current {
                try await virtual(configuration, snapshot, in: world)
            } else {
                try await real(configuration, snapshot)
            }
        do {
            let result = try await body(server)
            await server.stop()
            return result
        } catch {
            await server.stop()
            throw error
        }
    }

    private static func virtual(
        _ configuration: ServerConfiguration, _ snapshot: [UInt8]?, in world: VirtualWorld
    ) async throws -> TestServer {
        // Session ids derive from the time of the start, which must differ between two servers.
        try await world.scheduler.sleep(for: .milliseconds(1))
        let server = try VirtualServer(configuration, snapshot: snapshot, on: world.scheduler)
        world.servers.append(server)
        let listener = world.network.listen { server.accept($0) }
        let stop: @Sendable () -> Void = {
            listener.close()
            server.stop()
        }
        world.scheduler.atEnd(stop)
        return TestServer(connectString: listener.connectString, expire: { server.expire($0) }, stop: { stop() })
    }

    private static func real(_ configuration: ServerConfiguration, _ snapshot: [UInt8]?) async throws -> TestServer {
        if let snapshot {
            let files = URL(filePath: configuration.dataDirectory + "/version-2")
            try FileManager.default.createDirectory(at: files, withIntermediateDirectories: true)
            try Data(snapshot).write(to: files.appending(path: "snapshot.0"))
        }
        let server = try await ZooKeeperServer.start(configuration)
        return TestServer(
            connectString: server.connectString, expire: { await server.expire($0) == true },
            stop: { await server.stop() })
    }
}
