import ConclaveClient
import ConclaveCore

/// The warning that a path has used nine tenths of its sequence numbers. A session gives it once an hour for each path.
final class SequenceWarning: SessionLocal {
    static let threshold = ContenderName.lastSequence / 10 * 9

    private let warnings = OncePerInterval(.seconds(3_600))

    /// Warns if a recipe has just got the sequence number `number` below `parent`, and few numbers are left there.
    static func check(_ number: Int32, below parent: String, of recipe: RecipeLabel, _ client: ZooKeeperClient) {
        guard (threshold...ContenderName.lastSequence).contains(number),
            client.locals[Self.self].warnings.take(at: NodeName(parent), now: client.runtime.now)
        else { return }
        let reason =
            "\(ContenderName.lastSequence - number) are left, and calls fail once they are used up; move to a new path, as "
            + "docs/reference/Safety.md#sequence-numbers explains"
        client.tell(RecipeEvent(.runningOut, of: recipe, at: parent, reason: reason))
    }

    /// Checks the last sequential node that a transaction has created.
    static func check(_ results: [OperationResult], of recipe: RecipeLabel, _ client: ZooKeeperClient) {
        guard case .created(let node, _)? = results.last, let number = ContenderName(node)?.sequence,
            number >= threshold, let parent = NodePath(node).parent
        else { return }
        check(number, below: parent.text, of: recipe, client)
    }
}
