import ConclaveClient
import ConclaveCore

/// Reports the events of one acquire, and of the resulting hold, to the client's instruments. Without instruments it
/// reports only the loss of the hold, which is a warning.
struct RecipeTrace: Sendable {
    let recipe: RecipeLabel
    let path: String
    /// When the attempt began.
    let start: Instant

    /// Returns `nil` if the client is silent.
    init?(_ recipe: RecipeLabel, at path: String, by client: ZooKeeperClient) {
        guard client.hearsWarnings else { return nil }
        self.recipe = recipe
        self.path = path
        start = client.hasInstruments ? client.runtime.now : .start
    }

    func record(
        _ kind: RecipeEvent.Kind, since moment: Instant? = nil, token: UInt64? = nil, reason: String? = nil,
        to client: ZooKeeperClient
    ) {
        // A hold that ends because the program closes its client is no reason for a line on standard error.
        guard client.hasInstruments || kind == .lost && !client.scopes.isClosing else { return }
        client.tell(
            RecipeEvent(
                kind, of: recipe, at: path, after: moment.map { client.runtime.now.duration(since: $0) },
                token: token, reason: reason))
    }
}
