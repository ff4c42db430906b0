import ConclaveCore

/// The one time limit within which a starting replica waits for the files and ports that its previous process holds.
struct PredecessorWait: Sendable {
    /// The limit covers a shutdown on a stalled disk, and leaves the application some time for its own cleanup.
    static let defaultLimit = Duration.seconds(20)
    private static let pollInterval = Duration.milliseconds(20)

    private let limit: Duration
    private let deadline: ContinuousClock.Instant
    private let log: ReplicaLog
    /// The obstacle that was reported last.
    private var reported: String?

    init(limit: Duration, log: ReplicaLog) {
        (self.limit, self.log) = (limit, log)
        deadline = .now + limit
    }

    /// Pauses before the next attempt, and reports each new obstacle once.
    ///
    /// - Parameter obstacle: the error that says what is still in use.
    /// - Throws: `obstacle` if the time is up, or `CancellationError`.
    mutating func pause(for obstacle: ZooKeeperError) async throws {
        guard ContinuousClock.now < deadline else { throw obstacle }
        if exchange(&reported, with: obstacle.description) != obstacle.description {
            let text = "waiting up to \(limit.components.seconds) s in case this replica's previous process is stopping"
            log.tell(ServerEvent(.warning, "\(text): \(obstacle)"))
        }
        try await Task.sleep(for: Self.pollInterval)
    }
}
