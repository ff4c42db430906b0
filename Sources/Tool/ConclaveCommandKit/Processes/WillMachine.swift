import ConclaveCore

/// Whether ``JobGuard`` closes the session of its tool once the job is over.
///
/// It takes two proofs. The tool is dead: its end of the socket is closed, which never happens to a stopped process. And nothing is
/// left that the job has started: the guard adopts orphans and has no children. A list of processes is no such proof, for it may
/// hide some.
package struct WillMachine: Sendable {
    package enum Verdict: Sendable {
        /// Ask again after the next event, or at that moment.
        case wait(until: Instant)
        /// The session is the tool's affair, or ends by its timeout.
        case leave
        case close(SessionWill)
    }

    /// How long the last children may take to vanish after the job. One that stays is a daemon.
    package static let childrenMilliseconds: Int64 = 1_000

    private var words: [Int32] = []
    private var isDismissed = false
    private var toolDiedAt: Instant?
    private var hasChildren = true
    private var giveUpAt: Instant?

    package init() {}

    package mutating func told(_ order: JobMessage) {
        if case .will(let word) = order { words.append(word) }
        if order == .dismissed { isDismissed = true }
    }

    package mutating func toolDied(now: Instant) { toolDiedAt = now }

    /// The socket has failed, which proves nothing.
    package mutating func channelFailed() { isDismissed = true }

    /// The guard, which adopts orphans, has no children left.
    package mutating func childrenGone() { hasChildren = false }

    /// To be asked only when the job is over.
    package mutating func verdict(now: Instant) -> Verdict {
        guard !isDismissed, let will = SessionWill(words: words) else { return .leave }
        // One signal may have killed both, and the job was faster. A tool that lives dismisses its guard.
        guard let toolDiedAt else { return .wait(until: .distantFuture) }
        guard will.notBefore <= toolDiedAt else { return .leave }
        guard hasChildren else { return .close(will) }
        let limit = giveUpAt ?? now.advanced(byMilliseconds: Self.childrenMilliseconds)
        giveUpAt = limit
        return now < limit ? .wait(until: limit) : .leave
    }
}
