import ConclaveCore
import ConclaveServer

/// The server that each test of a `.virtual` suite can use.
package enum LiveServer {
    /// The server's connect string.
    @TaskLocal package static var servers = ""

    /// Whether the tests run against servers that were named in the environment, which may be Apache's.
    package static var isForeign: Bool { TestSettings.current.foreignServers != nil }

    /// Returns a name that no other test on the same servers uses. On virtual time, it derives from the seed.
    package static func uniqueName() -> String {
        String(VirtualWorld.current?.scheduler.random.next() ?? .random(in: 0 ... .max), radix: 16)
    }

    static func provide(for body: () async throws -> Void) async throws {
        if VirtualWorld.current == nil, let foreign = TestSettings.current.foreignServers {
            return try await $servers.withValue(foreign) { try await body() }
        }
        // If the server removed a container during a test, the extra requests would upset tests that count requests.
        try await TestServer.run(configure: { $0.containerCheckIntervalMilliseconds = 3_600_000 }) { server in
            try await $servers.withValue(server.connectString) { try await body() }
        }
    }
}
