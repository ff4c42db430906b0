import ConclaveCore

/// A token bucket that limits the rate of connect requests.
///
/// Under sustained overload, late clients would never find a token. So the throttle can also reject clients at random,
/// with a probability that grows while the bucket is empty.
///
/// Source: Apache ZooKeeper's `BlueThrottle`; Feng, Kandlur, Saha, Shin: BLUE, A New Class of Active Queue Management
/// Algorithms (1999).
struct ConnectionThrottle: Sendable {
    private let options: ThrottleOptions
    private var tokens: Int64
    private var filled: Instant
    private var judged: Instant
    /// The probability of rejecting a client at random, from 0 to 1.
    private(set) var dropChance = 0.0
    private var random: SeededRandom

    init(_ options: ThrottleOptions, seed: UInt64, now: Instant) {
        self.options = options
        tokens = options.capacity
        filled = now
        judged = now
        random = SeededRandom(seed: seed)
    }

    /// The kind of session that a connect request asks for.
    enum Request { case globalSession, localSession, renewal }

    /// Whether a client may connect now.
    mutating func admits(_ request: Request, now: Instant) -> Bool {
        guard options.tokens > 0 else { return true }
        fill(now: now)
        if options.freezeMilliseconds >= 0 {
            judge(now: now)
            // Use 53 random bits, which is the precision of a `Double`.
            if Double(random.next() >> 11) / Double(1 << 53) < dropChance { return false }
        }
        let price = options.price(of: request)
        guard tokens >= price else { return false }
        tokens -= price
        return true
    }

    private mutating func fill(now: Instant) {
        let passed = now.milliseconds(since: filled)
        guard passed > options.fillMilliseconds else { return }
        filled = now
        // After a long pause the product can overflow, which simply fills the bucket.
        let (gained, overflow) = passed.multipliedReportingOverflow(by: options.gain)
        let missing = options.capacity - tokens
        tokens += overflow ? missing : min(missing, gained / max(1, options.fillMilliseconds))
    }

    private mutating func judge(now: Instant) {
        guard now.milliseconds(since: judged) > options.freezeMilliseconds else { return }
        judged = now
        if tokens == 0 {
            dropChance = min(1, dropChance + options.dropIncrease)
        } else if Double(options.capacity - tokens) <= Double(options.capacity) * options.decreaseRatio {
            dropChance = max(0, dropChance - options.dropDecrease)
        }
    }
}

/// Apache's keys `connection_throttle_…`, with their defaults.
package struct ThrottleOptions: Sendable, Equatable {
    /// The size of the bucket, which is the largest burst of connect requests; 0 disables the throttle.
    package var tokens = 0
    /// The bucket regains `fillCount` tokens every `fillMilliseconds`.
    package var fillCount = 1
    package var fillMilliseconds: Int64 = 1
    /// The interval between adjustments of the drop probability; -1 disables random drops.
    package var freezeMilliseconds: Int64 = -1
    package var dropIncrease = 0.02
    package var dropDecrease = 0.002
    /// The drop probability decreases only while at most this fraction of the tokens is missing.
    package var decreaseRatio = 0.0
    /// Whether each kind of session costs its own number of tokens. `tokens` and `fillCount` then count global
    /// sessions.
    package var isWeighted = false
    package var globalWeight = 3
    package var localWeight = 1
    package var renewalWeight = 2

    package init() {}

    /// The price of a global session in tokens, which is never less than the price of a local session.
    private var unit: Int64 { isWeighted ? Int64(max(1, globalWeight, localWeight)) : 1 }
    var capacity: Int64 { Int64(tokens) * unit }
    var gain: Int64 { Int64(fillCount) * unit }

    func price(of request: ConnectionThrottle.Request) -> Int64 {
        guard isWeighted else { return 1 }
        return switch request {
        case .globalSession: unit
        case .localSession: Int64(max(1, localWeight))
        case .renewal: Int64(max(1, renewalWeight, localWeight))
        }
    }
}
