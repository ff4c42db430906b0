/// The delays between a replica's attempts to start its server or to log in. They double from one second to 30.
struct RetryBackoff {
    static let shortest = Duration.seconds(1)
    static let longest = Duration.seconds(30)
    /// An attempt that has lasted this long counts as a success, so the next failure begins with the shortest delay.
    static let stableAfter = Duration.seconds(60)

    private var next = shortest

    /// Returns the delay after an attempt that has failed after running for `duration`.
    mutating func delay(afterRunningFor duration: Duration) -> Duration {
        let delay = duration >= Self.stableAfter ? Self.shortest : next
        next = min(delay * 2, Self.longest)
        return delay
    }
}
