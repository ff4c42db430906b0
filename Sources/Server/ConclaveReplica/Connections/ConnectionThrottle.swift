import ConclaveCore

/// How many clients may connect within a while: a bucket of tokens that fills with time; each of them takes some out.
///
/// Under a steady rush those that come late would never find a token. So, if it is asked to, it also turns clients away by chance: the more
/// often, the longer the bucket has been empty.
///
/// Source: `BlueThrottle` of the reference; Feng, Kandlur, Saha, Shin: BLUE, A New Class of Active Queue Management Algorithms (1999).
struct ConnectionThrottle: Sendable {
    private let options: ThrottleOptions
    private var tokens: Int64
    private var filled: Instant
    private var judged: Instant
    /// How often clients are turned away by chance, from 0 to 1.
    private(set) var dropChance = 0.0
    private var random: SeededRandom

    init(_ options: ThrottleOptions, seed: UInt64, now: Instant) {
        self.options = options
        tokens = options.capacity
        filled = now
        judged = now
        random = SeededRandom(seed: seed)
    }

    /// What a client wants when it connects.
    enum Request { case globalSession, localSession, renewal }

    /// Whether a client may connect now.
    mutating func admits(_ request: Request, now: Instant) -> Bool {
        guard options.tokens > 0 else { return true }
        fill(now: now)
        if options.freezeMilliseconds >= 0 {
            judge(now: now)
            // 53 bits are what a number of this type holds.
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
        // In two steps, so that no pause overflows.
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
    /// How many may connect at one time; 0 for any number.
    package var tokens = 0
    /// So many tokens come back in so many milliseconds.
    package var fillCount = 1
    package var fillMilliseconds: Int64 = 1
    /// How long the chance of being turned away stays as it is; -1 for nobody is turned away by chance.
    package var freezeMilliseconds: Int64 = -1
    package var dropIncrease = 0.02
    package var dropDecrease = 0.002
    /// What part of the tokens may be missing when the chance sinks.
    package var decreaseRatio = 0.0
    /// Whether sessions that cost more take more tokens; the numbers above are then for global ones.
    package var isWeighted = false
    package var globalWeight = 3
    package var localWeight = 1
    package var renewalWeight = 2

    package init() {}

    /// A global session never costs less than a local one.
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
