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
    /// Stops the server, and starts it again with its data after the given time. Only a virtual server can do this.
    package let interrupt: @Sendable (_ outage: Duration) async throws -> Void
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
        var disk = SimulatedDisk()
        if let snapshot { disk.put(snapshot, at: "/data/version-2/snapshot.0") }
        let index = world.servers.count
        world.servers.append(try VirtualServer(configuration, disk: disk, on: world.scheduler))
        let listener = world.network.listen { world.servers[index].accept($0) }
        let stop: @Sendable () -> Void = {
            listener.close()
            world.servers[index].stop()
        }
        world.scheduler.atEnd(stop)
        return TestServer(
            connectString: listener.connectString, expire: { world.servers[index].expire($0) },
            interrupt: { outage in
                world.servers[index].stop()
                try await world.scheduler.sleep(for: outage)
                world.servers[index] = try VirtualServer(
                    configuration, disk: world.servers[index].disk, on: world.scheduler)
            }, stop: { stop() })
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
            interrupt: { _ in throw ZooKeeperError(.unimplemented, message: "an outage needs the trait .virtualOnly") },
            stop: { await server.stop() })
    }
}
