import ConclaveClient
import ConclaveCore

/// Reports the events of one acquire, and of the resulting hold, to the client's instruments.
struct RecipeTrace: Sendable {
    let recipe: String
    let path: String
    /// When the attempt began.
    let start: Instant

    /// Returns `nil` if the client has no instruments.
    init?(_ recipe: String, at path: String, by client: ZooKeeperClient) {
        guard client.hasInstruments else { return nil }
        self.recipe = recipe
        self.path = path
        start = client.runtime.now
    }

    func record(
        _ kind: RecipeEvent.Kind, since moment: Instant? = nil, token: FencingToken? = nil, reason: String? = nil,
        to client: ZooKeeperClient
    ) {
        client.tell(
            RecipeEvent(
                kind, of: recipe, at: path, after: moment.map { client.runtime.now.duration(since: $0) },
                token: token?.rawValue, reason: reason))
    }
}
