import ConclaveCore

/// Where a session connects next, and when: hosts, their addresses, and the backoff between rounds.
struct ServerSelector: Sendable {
    /// For the server that has just closed the connection: its machine may be about to go silent.
    private static let returnMilliseconds: Int64 = 500

    private(set) var hosts: HostList
    private var random: SeededRandom
    private var backOff = BackOff()
    /// The present attempt is at the server that has just closed the connection.
    private var isReturning = false
    /// Numbers attempts to resolve, so that late answers are known as such.
    private(set) var attempt: UInt32 = 0
    /// Addresses of the present host that have not been tried, as positions in the driver's list.
    private var addresses: [Int] = []
    /// How long that list is, and the position of the present connection's address.
    private var addressCount = 0
    private var address = 0

    init(_ hosts: [HostAddress], seed: UInt64) {
        random = SeededRandom(seed: seed)
        self.hosts = HostList(hosts, using: &random)
    }

    var current: HostAddress { hosts.current }
    var hasTriedAll: Bool { backOff.failures >= hosts.count }
    var hasAddressesLeft: Bool { !addresses.isEmpty }
    /// Where else to go: the other hosts, or another address of the only one.
    var alternativeCount: Int { hosts.count > 1 ? hosts.count - 1 : min(addressCount - 1, 1) }

    /// One attempt may take the session's timeout divided by the number of servers, but at least 200 ms; a second as
    /// long as there is no session that time could cost.
    func deadline(timeoutMilliseconds: Int32, hasSession: Bool, now: Instant) -> Instant {
        let share = max(Int64(timeoutMilliseconds) / Int64(hosts.count), hasSession ? 200 : 1_000)
        return now.advanced(byMilliseconds: isReturning ? min(share, Self.returnMilliseconds) : share)
    }

    mutating func nextDelayMilliseconds() -> Int64 { backOff.delay(hosts: hosts.count, using: &random) }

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

    /// The first round through all servers begins after an attempt to return.
    mutating func attemptFailed() { if !exchange(&isReturning, with: false) { backOff.failed() } }

    mutating func established() {
        hosts.trustCurrent()
        addresses = []
    }

    /// - Parameter mayReturn: the same server is the best guess, if the connection was sound.
    mutating func lost(afterMilliseconds lived: Int64, mayReturn: Bool) {
        backOff.lost(after: lived)
        isReturning = mayReturn && backOff.failures == 0 && hosts.count > 1
        if isReturning { prefer(current) }
    }

    mutating func prefer(_ host: HostAddress) { hosts.prefer(host) }

    /// The present server hangs. `other` is `nil` for another address of the same host.
    mutating func leave(for other: HostAddress?, isEstablished: Bool, now: Instant) {
        if let other {
            hosts.replace(with: other, now: now)
            addresses = []
        } else if isEstablished {
            addresses = (0..<addressCount).filter { $0 != address }.shuffled(using: &random)
        }
    }
}
