import ConclaveConsensus
import ConclaveCore
import ConclaveTree

/// The settings for serving clients. The defaults are the ones that the server ships with.
package struct ServerOptions: Sendable {
    /// The longest time by which a session outlasts its timeout, apart from delays of the network and the processor.
    /// It is the sum of ``expiryBucketMilliseconds`` and ``touchReportMilliseconds``.
    package static let expiryLatenessMilliseconds: Int64 = 100

    /// The length of a tick, from which the default limits for session timeouts derive.
    package var tickMilliseconds = EnsembleOptions.defaultTickMilliseconds
    /// The shortest session timeout that a client can get; `nil` means two ticks.
    package var minimumSessionTimeoutMilliseconds: Int64?
    /// The longest session timeout that a client can get; `nil` means twenty ticks.
    package var maximumSessionTimeoutMilliseconds: Int64?
    /// The size limit for client requests, and the limits for packets and transactions that derive from it.
    package var sizes = SizeLimits()
    package var backPressure = BackPressureOptions()
    /// The ``TurnBudget`` for one turn of the event loop; `nil` means no limit, for a driver without turns.
    package var turnNanoseconds: Int? = TurnBudget.defaultNanoseconds
    package var connectionThrottle = ThrottleOptions()
    package var sessionLimit = Limits.sessions.value
    package var watchBudget = WatchTable.Budget()
    /// The limit on operations in one multi. The size limit for requests applies too.
    package var multiLimit = Int.max
    /// A connection is closed when more than this many bytes of watch events wait to be sent on it.
    package var outputLimitBytes = Limits.unreadBytes.value
    /// A multiRead is refused when its results exceed this size.
    package var multiReadBytes = Limits.multiRead.value
    /// The size limit for a reply.
    package var answerBytes = Limits.answer.value
    /// The size of the cache of encoded child lists; 0 disables it.
    package var childListCacheBytes = 8 << 20
    /// Whether clients may authenticate with the scheme `digest`, and name it in access control lists.
    package var digestAuthentication = true
    /// Lets TTL nodes be created.
    package var extendedTypes = false
    package var enforceQuota = false
    package var skipACL = false
    /// Whether `exists` needs READ on a node that exists (3.8.4 and later; ZOOKEEPER-2590).
    package var existsRequiresRead = true
    /// Whether watch events are withheld from clients that may not read the node (Apache 3.8.4 and later;
    /// CVE-2024-23944).
    package var checksReadOnEvents = true
    /// The hash function with which the `digest` scheme derives ids from passwords.
    package var digestAlgorithm = DigestAlgorithm.sha1
    /// The id of the super user of the digest scheme.
    package var superDigest: String?
    package var access = AccessOptions()
    package var digestEnabled = true
    /// How long a connection may stay without a session.
    package var sessionlessTimeoutMilliseconds: Int64 = 10_000
    package var containerCheckMilliseconds: Int64 = 60_000
    /// The limit on deletions of container and TTL nodes. No server reaches the default, so it limits nothing.
    package var containerDeletesPerMinute = Int(Int32.max)
    package var containerNeverUsedMilliseconds: Int64 = 0
    /// A secret seed for the tree's hash function, so that clients cannot provoke collisions.
    package var hashSeed: UInt64 = 0
    package var serverID: UInt8 = 1
    /// Whether clients may connect to this server of an ensemble while it leads.
    package var leaderServesClients = true
    /// Whether new sessions are local to this server instead of being replicated to the ensemble.
    package var localSessions = false
    /// Whether a local session becomes global when it creates an ephemeral node. Otherwise that create is refused.
    package var upgradesLocalSessions = false
    /// Whether clients that ask for it may read from a server of an ensemble that has had no leader for a while.
    package var readOnlyMode = false
    /// Whether reconfiguration is allowed. A standalone server refuses it in any case, but with a different error code.
    package var reconfigEnabled = false

    package init() {}

    /// The schemes that ACLs may use besides `world` and `auth`.
    var schemes: [Scheme] {
        let standard = digestAuthentication ? Scheme.standard : Scheme.standard.filter { $0 != .digest }
        return access.schemes.isEmpty ? standard : standard + access.schemes
    }

    /// The width of the buckets in which sessions expire. A touch may be skipped only if it would leave its session in
    /// the same bucket, so ``SessionExpiry`` and ``ConnectionTable/isTouchDue(_:isLearning:)`` both use this value.
    var expiryBucketMilliseconds: Int64 { max(1, min(tickMilliseconds, Self.expiryLatenessMilliseconds / 5)) }

    /// How long a learner may wait for a PING before it reports a session's activity to its leader unasked.
    var touchReportMilliseconds: Int64 { Self.expiryLatenessMilliseconds - expiryBucketMilliseconds }

    /// How much longer than its timeout a session and its connection wait for a required login. A silent session can
    /// live that long on Apache's servers. kazoo must give up on a stalled login first, because it takes a closed
    /// connection for a wrong password.
    var extraLoginMilliseconds: Int64 { tickMilliseconds }

    var sessionTimeoutRange: ClosedRange<Int64> {
        let lower = max(1, minimumSessionTimeoutMilliseconds ?? 2 * tickMilliseconds)
        let upper = maximumSessionTimeoutMilliseconds ?? 20 * tickMilliseconds
        return lower...max(lower, min(upper, Int64(Int32.max)))
    }
}
