import ConclaveClient
import ConclaveCore

/// What the client's instruments hear of an attempt to hold something, and of the hold that comes out of it.
struct RecipeTrace: Sendable {
    let recipe: String
    let path: String
    /// When the attempt began.
    let start: Instant

    /// - Returns: `nil` if nobody hears.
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
