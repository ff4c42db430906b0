import ConclaveCore

/// Schedules the probes with which a client of a read-only server looks for a server that has a quorum. The first probe
/// is sent after 100 ms, and the interval then doubles up to one minute.
///
/// Source: ClientProtocol.md, section 12.
struct ReadOnlyProbe: Equatable, Sendable {
    static let firstMilliseconds: Int64 = 100
    static let maximumMilliseconds: Int64 = 60_000

    /// The time of the next probe, or `nil` while a probe is in flight or probing is off.
    private(set) var dueAt: Instant?
    private var pause = ReadOnlyProbe.firstMilliseconds
    private var step = 0

    mutating func start(now: Instant) {
        self = ReadOnlyProbe()
        dueAt = now.advanced(byMilliseconds: pause)
    }

    mutating func stop() { self = ReadOnlyProbe() }

    /// Returns the next host to probe, or `nil` if the connected server is the only host.
    mutating func take(from hosts: HostList) -> HostAddress? {
        dueAt = nil
        guard hosts.count > 1 else { return nil }
        step = step % (hosts.count - 1) + 1
        return hosts.other(step)
    }

    /// Schedules the next probe after the probed host turned out to have no quorum.
    mutating func failed(now: Instant) {
        pause = min(pause * 2, Self.maximumMilliseconds)
        dueAt = now.advanced(byMilliseconds: pause)
    }
}
