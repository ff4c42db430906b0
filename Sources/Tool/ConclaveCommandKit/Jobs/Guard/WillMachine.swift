import ConclaveCore

/// Decides whether ``JobGuard`` closes the tool's ZooKeeper session once the job is over.
///
/// Two facts must be proven first. The tool must be dead, which its closed socket shows; a suspended process keeps its
/// socket open. And no process of the job may remain, which is certain when the guard adopts orphans and has no
/// children. A process list cannot prove that, because it may hide processes.
package struct WillMachine: Sendable {
    package enum Verdict: Sendable {
        /// Ask again after the next event or at the given time, whichever comes first.
        case wait(until: Instant)
        /// Do not close the session. Either the tool manages it, or it expires.
        case leave
        case close(SessionWill)
    }

    /// How long to wait for the guard's last children to exit after the job. A child that stays longer is assumed to be
    /// a daemon.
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

    /// Handles a socket error. An error does not prove that the tool is dead, so the session is left open.
    package mutating func channelFailed() { isDismissed = true }

    /// The guard, which adopts orphans, has no children left.
    package mutating func childrenGone() { hasChildren = false }

    /// Decides what to do with the session. Call this only after the job is over.
    package mutating func verdict(now: Instant) -> Verdict {
        guard !isDismissed, let will = SessionWill(words: words) else { return .leave }
        // Wait until the tool either dismisses the guard or dies. One signal may have killed both the job and the tool,
        // with the job exiting first.
        guard let toolDiedAt else { return .wait(until: .distantFuture) }
        guard will.notBefore <= toolDiedAt else { return .leave }
        guard hasChildren else { return .close(will) }
        let limit = giveUpAt ?? now.advanced(byMilliseconds: Self.childrenMilliseconds)
        giveUpAt = limit
        return now < limit ? .wait(until: limit) : .leave
    }
}
