import ConclaveClient
import ConclaveCore
import Synchronization

/// The warning that many calls time out at one path. A session gives it at most once a minute for each path.
///
/// The client cannot tell a slow holder from too many calls, so the warning names both, and changes nothing.
final class TimeoutWarning: SessionLocal {
    /// The timeouts at each path in the current second.
    private let recent = Mutex((counts: [NodeName: Int](), until: Instant.start))
    private let warnings = OncePerInterval(.seconds(60))

    /// Counts the error of a call that has waited at `path`, and warns if it is one of many timeouts.
    ///
    /// - Parameter causes: the possible causes, and what the user can do about them.
    static func check(
        _ error: ZooKeeperError, of recipe: RecipeLabel, at path: String, _ client: ZooKeeperClient,
        causes: @autoclosure () -> String
    ) {
        // An outage has warnings of its own.
        guard error.code == .deadlineExceeded, !error.isUnavailable else { return }
        let (state, key, now) = (client.locals[Self.self], NodeName(path), client.runtime.now)
        let count = state.recent.withLock { recent in
            if now >= recent.until { recent = ([:], now.advanced(by: .seconds(1))) }
            recent.counts[key, default: 0] += 1
            return recent.counts[key]
        }
        guard count == RecipeLimits.timeouts.value, state.warnings.take(at: key, now: now) else { return }
        let reason = "many calls have timed out; \(causes()); see docs/reference/RecipeCosts.md#overload"
        client.tell(RecipeEvent(.failed, of: recipe, at: path, reason: reason))
    }
}
