import ConclaveClient
import ConclaveCore
import Synchronization
import VirtualTime

/// A server that several plays share.
final class Venue: Sendable {
    let server: TestServer
    /// Arranges and looks on for all plays.
    let peer: ZooKeeperClient
    /// The only client that may write to a closed root.
    private let administrator: ZooKeeperClient?
    private let paths = Atomic(0)

    /// Runs `body` with a new server.
    static func run(closingRoot: Bool = false, _ body: (Venue) async throws -> Void) async throws {
        try await TestServer.run { server in
            let venue = try await Venue(server, closingRoot: closingRoot)
            try await body(venue)
            for client in [venue.peer, venue.administrator] { await client?.close() }
        }
    }

    private init(_ server: TestServer, closingRoot: Bool) async throws {
        self.server = server
        var options = ZooKeeperClient.Options(sessionTimeout: .seconds(60), instruments: .silent)
        peer = try await ZooKeeperClient.connect(to: server.connectString, options: options)
        options.credentials = [.digest(user: "administrator", password: "of the test")]
        administrator =
            closingRoot ? try await ZooKeeperClient.connect(to: server.connectString, options: options) : nil
        _ = try await administrator?.setACL(of: "/", to: .readOnly + .creatorOnly)
    }

    /// `/shop-7/x`. Below a closed root the shop exists and is open; otherwise nothing of the path exists.
    func newPath() async throws -> String {
        let shop = "/shop-\(paths.add(1, ordering: .relaxed).newValue)"
        _ = try await administrator?.create(shop, acl: .open)
        return shop + "/x"
    }
}
