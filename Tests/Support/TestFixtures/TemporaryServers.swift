import ConclaveServer

/// Runs a body with a standalone server of its own, and stops the server however the body ends.
package func withServer<Result>(_ body: (ZooKeeperServer) async throws -> Result) async throws -> Result {
    let server = try await ZooKeeperServer.startTemporary()
    do {
        let result = try await body(server)
        await server.stop()
        return result
    } catch {
        await server.stop()
        throw error
    }
}

extension ServerConfiguration {
    /// Lengthens a local quorum's limit of two seconds, with which a short freeze of the machine causes an election.
    package mutating func tolerateFreezes() { ensemble?.syncLimitTicks = 50 }
}

/// Runs a body with an ensemble inside this process, and stops the ensemble however the body ends.
package func withQuorum(
    servers: Int = 3, observers: Int = 0, modes: LocalQuorum.Modes = [], dataDirectory: String? = nil,
    configure: @escaping @Sendable (inout ServerConfiguration) -> Void = { _ in },
    _ body: (LocalQuorum) async throws -> Void
) async throws {
    let quorum = try await LocalQuorum.start(
        servers: servers, observers: observers, modes: modes, dataDirectory: dataDirectory
    ) {
        $0.tolerateFreezes()
        configure(&$0)
    }
    do {
        try await body(quorum)
    } catch {
        await quorum.stop()
        throw error
    }
    await quorum.stop()
}
