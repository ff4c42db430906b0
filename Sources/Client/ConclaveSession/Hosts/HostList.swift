import ConclaveCore

/// The servers that a client can connect to. The list is shuffled once and then tried round-robin.
package struct HostList: Sendable {
    private let hosts: [HostAddress]
    private var next = 0
    /// The index of a server to try next, overriding the round-robin order.
    private var chosen: Int?
    /// A server that was found to hang, and the time until which it is skipped.
    private var avoided: (index: Int, until: Instant)?

    private static let avoidedMilliseconds: Int64 = 30_000

    /// `hosts` must not be empty. The shuffle spreads clients over the servers.
    package init(_ hosts: [HostAddress], using random: inout SeededRandom) {
        precondition(!hosts.isEmpty, "a session needs a server")
        self.hosts = hosts.shuffled(using: &random)
    }

    package var count: Int { hosts.count }

    /// The server that `takeNext` returned most recently.
    package var current: HostAddress { hosts[(next + hosts.count - 1) % hosts.count] }

    /// Returns the next server to try and advances the list.
    package mutating func takeNext() -> HostAddress {
        defer { next = (next + 1) % hosts.count }
        return hosts[next]
    }

    /// Returns the next server to try. The first round of attempts skips a server that hung recently.
    mutating func takeNext(isFirstRound: Bool, now: Instant) -> HostAddress {
        if let index = chosen.take() { next = index }
        if let avoided, avoided.index == next, isFirstRound, now < avoided.until { _ = takeNext() }
        return takeNext()
    }

    /// Marks the current server as hung, and makes `host` the next server to try.
    mutating func replace(with host: HostAddress, now: Instant) {
        avoided = ((next + hosts.count - 1) % hosts.count, now.advanced(byMilliseconds: Self.avoidedMilliseconds))
        chosen = hosts.firstIndex(of: host)
    }

    /// Stops avoiding the current server, because it has just accepted the session.
    mutating func trustCurrent() { if avoided.map({ hosts[$0.index] }) == current { avoided = nil } }

    /// Returns the server `steps` positions after the current server, without advancing the list. Returns `nil` if that
    /// position wraps around to the current server.
    package func other(_ steps: Int) -> HostAddress? {
        let steps = steps % hosts.count
        return steps == 0 ? nil : hosts[(next + hosts.count - 1 + steps) % hosts.count]
    }

    /// Makes `host` the next server to try.
    package mutating func prefer(_ host: HostAddress) {
        guard let index = hosts.firstIndex(of: host) else { return }
        next = index
        if avoided?.index == index { avoided = nil }
    }
}
