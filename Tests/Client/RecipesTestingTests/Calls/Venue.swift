import ConclaveCore
import RecipesTesting
import Synchronization

/// The server that the plays of one situation share.
final class Venue: Sendable {
    let ensemble: TestEnsemble
    /// Arranges and looks on for all plays.
    let peer: ZooKeeperClient
    /// The only client that may write to a closed root.
    private let administrator: ZooKeeperClient?
    private let paths = Atomic(0)

    init(_ ensemble: TestEnsemble, closingRoot: Bool) async throws {
        self.ensemble = ensemble
        var options = ZooKeeperClient.Options(sessionTimeout: .seconds(60))
        peer = try await ensemble.connect(options: options)
        options.credentials = [.digest(user: "administrator", password: "of the test")]
        administrator = closingRoot ? try await ensemble.connect(options: options) : nil
        _ = try await administrator?.setACL(of: "/", to: .readOnly + .creatorOnly)
    }

    /// `/shop-7/x`. Below a closed root the shop exists and is open; otherwise nothing of the path exists.
    func newPath() async throws -> String {
        let shop = "/shop-\(paths.add(1, ordering: .relaxed).newValue)"
        _ = try await administrator?.create(shop, acl: .open)
        return shop + "/x"
    }
}
