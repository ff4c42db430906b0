import ConclaveCore

/// The servers in the order in which they are tried: shuffled once, then round and round.
package struct HostList: Sendable {
    private let hosts: [HostAddress]
    private var next = 0
    /// What is handed out next, out of turn.
    private var chosen: Int?
    /// A server that was found to hang, and until when it is passed over.
    private var avoided: (index: Int, until: Instant)?

    private static let avoidedMilliseconds: Int64 = 30_000

    /// `hosts` must not be empty. The shuffle spreads clients over the servers.
    package init(_ hosts: [HostAddress], using random: inout SeededRandom) {
        precondition(!hosts.isEmpty, "a session needs a server")
        self.hosts = hosts.shuffled(using: &random)
    }

    package var count: Int { hosts.count }

    /// The server that was handed out last.
    package var current: HostAddress { hosts[(next + hosts.count - 1) % hosts.count] }

    /// The server to try now; moves on.
    package mutating func takeNext() -> HostAddress {
        defer { next = (next + 1) % hosts.count }
        return hosts[next]
    }

    /// The same, but a server that has hung lately has no turn in the first round of a search.
    mutating func takeNext(isFirstRound: Bool, now: Instant) -> HostAddress {
        if let index = chosen.take() { next = index }
        if let avoided, avoided.index == next, isFirstRound, now < avoided.until { _ = takeNext() }
        return takeNext()
    }

    /// The current server hangs, and `host` is handed out next.
    mutating func replace(with host: HostAddress, now: Instant) {
        avoided = ((next + hosts.count - 1) % hosts.count, now.advanced(byMilliseconds: Self.avoidedMilliseconds))
        chosen = hosts.firstIndex(of: host)
    }

    /// The current server has given a session.
    mutating func trustCurrent() { if avoided.map({ hosts[$0.index] }) == current { avoided = nil } }

    /// The server so many steps after the current one, without moving on; `nil` when that is the current one again.
    package func other(_ steps: Int) -> HostAddress? {
        let steps = steps % hosts.count
        return steps == 0 ? nil : hosts[(next + hosts.count - 1 + steps) % hosts.count]
    }

    /// Makes `host` the one that is handed out next.
    package mutating func prefer(_ host: HostAddress) {
        guard let index = hosts.firstIndex(of: host) else { return }
        next = index
        if avoided?.index == index { avoided = nil }
    }
}
