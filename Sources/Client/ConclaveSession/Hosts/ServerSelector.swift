import ConclaveCore

/// Chooses the host and address that a session connects to next, and the backoff before that attempt.
struct ServerSelector: Sendable {
    /// The timeout for reconnecting to the server that has just closed the connection. It is short because that
    /// server's host may be about to stop responding. It does not apply to TLS, whose handshake may take longer.
    private static let returnMilliseconds: Int64 = 500

    private(set) var hosts: HostList
    private var random: SeededRandom
    private let usesTLS: Bool
    private var backoff = Backoff()
    /// Whether the current attempt is a reconnect to the server that has just closed the connection.
    private var isReturning = false
    /// The number of the current name lookup. It lets the session ignore late results of earlier lookups.
    private(set) var attempt: UInt32 = 0
    /// The untried addresses of the current host, as indices into the driver's list of resolved addresses.
    private var addresses: [Int] = []
    /// The number of addresses that the current host resolved to. `address` is the index of the address in use.
    private var addressCount = 0
    private var address = 0

    init(_ hosts: [HostAddress], usesTLS: Bool, seed: UInt64) {
        self.usesTLS = usesTLS
        random = SeededRandom(seed: seed)
        self.hosts = HostList(hosts, using: &random)
    }

    var current: HostAddress { hosts.current }
    var hasTriedAll: Bool { backoff.failures >= hosts.count }
    var hasAddressesLeft: Bool { !addresses.isEmpty }
    /// The number of failover targets: the other hosts or, if there is only one host, at most one of its other
    /// addresses.
    var alternativeCount: Int { hosts.count > 1 ? hosts.count - 1 : min(addressCount - 1, 1) }

    /// Returns the deadline for a connection attempt: the session timeout divided by the number of servers, but at
    /// least 200 ms. The minimum is one second while there is no session yet that could expire during a slow attempt.
    ///
    /// - Parameter isResolved: whether the attempt goes to one of the host's addresses, which may be several servers.
    func deadline(timeoutMilliseconds: Int32, hasSession: Bool, isResolved: Bool, now: Instant) -> Instant {
        let servers = max(hosts.count, isResolved ? addressCount : 1)
        let share = max(Int64(timeoutMilliseconds) / Int64(servers), hasSession ? 200 : 1_000)
        return now.advanced(byMilliseconds: isReturning && !usesTLS ? min(share, Self.returnMilliseconds) : share)
    }

    mutating func nextDelayMilliseconds() -> Int64 { backoff.delay(hosts: hosts.count, using: &random) }

    mutating func nextHost(now: Instant) -> HostAddress {
        attempt &+= 1
        return hosts.takeNext(isFirstRound: !hasTriedAll, now: now)
    }

    mutating func resolved(addresses count: Int) {
        addressCount = max(count, 0)
        addresses = (0..<addressCount).shuffled(using: &random)
    }

    mutating func nextAddress() -> Int? {
        address = addresses.last ?? address
        return addresses.popLast()
    }

    /// Counts a failed attempt towards the backoff. A failed reconnect to the previous server does not count, so that a
    /// full round through all servers still follows without delay.
    mutating func attemptFailed() { if !exchange(&isReturning, with: false) { backoff.failed() } }

    mutating func established() {
        hosts.trustCurrent()
        addresses = []
    }

    /// Records the loss of an established connection.
    ///
    /// - Parameter mayReturn: whether to retry the same server first, provided that the connection was stable.
    mutating func lost(afterMilliseconds lived: Int64, mayReturn: Bool) {
        backoff.lost(after: lived)
        isReturning = mayReturn && backoff.failures == 0 && hosts.count > 1
        if isReturning { prefer(current) }
    }

    mutating func prefer(_ host: HostAddress) { hosts.prefer(host) }

    /// Fails over from the current server, which hangs, to `other`. If `other` is `nil`, the session tries another
    /// address of the same host.
    mutating func leave(for other: HostAddress?, isEstablished: Bool, now: Instant) {
        if let other {
            hosts.replace(with: other, now: now)
            addresses = []
        } else if isEstablished {
            addresses = (0..<addressCount).filter { $0 != address }.shuffled(using: &random)
        }
    }
}
