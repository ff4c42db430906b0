import ConclaveConsensus
import ConclaveCore
import ConclaveTree

/// The rules and limits of one server machine, as plain values.
package struct ServerOptions: Sendable {
    /// The length of a tick; sessions expire on tick boundaries.
    package var tickMilliseconds = EnsembleOptions.defaultTickMilliseconds
    /// `nil` means two ticks.
    package var minimumSessionTimeoutMilliseconds: Int64?
    /// `nil` means twenty ticks.
    package var maximumSessionTimeoutMilliseconds: Int64?
    /// What is taken from clients, and what follows from that.
    package var sizes = SizeLimits()
    package var backPressure = BackPressureOptions()
    /// See ``TurnBudget``; `nil` for none, for a driver that has no turns.
    package var turnNanoseconds: Int? = TurnBudget.defaultNanoseconds
    package var connectionThrottle = ThrottleOptions()
    package var sessionLimit = Limits.sessions.value
    package var watchBudget = WatchTable.Budget()
    /// Operations in one multi; larger ones are refused. The length of a request limits them too.
    package var multiLimit = Int.max
    /// Bytes of events waiting for one connection above which it is closed.
    package var outputLimitBytes = Limits.unreadBytes.value
    /// Bytes read by one multiRead above which it is refused.
    package var multiReadBytes = Limits.multiRead.value
    /// The longest answer.
    package var answerBytes = Limits.answer.value
    /// What encoded lists of children may take that are kept for the next who asks; 0 for none.
    package var childListCacheBytes = 8 << 20
    /// Whether clients may authenticate with the scheme `digest`, and name it in access control lists.
    package var digestAuthentication = true
    /// Lets TTL nodes be created.
    package var extendedTypes = false
    package var enforceQuota = false
    package var skipACL = false
    /// Whether `exists` needs READ on a node that exists (3.8.4 and later; ZOOKEEPER-2590).
    package var existsRequiresRead = true
    /// Whether events are kept from connections that may not read the node (3.8.4 and later; CVE-2024-23944).
    package var checksReadOnEvents = true
    /// How the scheme `digest` makes ids.
    package var digestAlgorithm = DigestAlgorithm.sha1
    /// The id of the super user of the digest scheme.
    package var superDigest: String?
    package var access = AccessOptions()
    package var digestEnabled = true
    /// How long a connection may stay without a session.
    package var sessionlessTimeoutMilliseconds: Int64 = 10_000
    package var containerCheckMilliseconds: Int64 = 60_000
    package var containerDeletesPerMinute = 10_000
    package var containerNeverUsedMilliseconds: Int64 = 0
    /// Secret that seeds the tree's hash, so that clients cannot aim at its buckets.
    package var hashSeed: UInt64 = 0
    package var serverID: UInt8 = 1
    /// Whether clients may connect to this server of an ensemble while it leads.
    package var leaderServesClients = true
    /// Whether new sessions stay with this server of an ensemble instead of being made known to all.
    package var localSessions = false
    /// Whether such a session becomes a global one when it creates an ephemeral node, which it may not otherwise.
    package var upgradesLocalSessions = false
    /// Whether clients that ask for it may read from a server of an ensemble that has had no leader for a while.
    package var readOnlyMode = false
    /// Whether the ensemble may be changed; a standalone server has another reason to refuse that.
    package var reconfigEnabled = false

    package init() {}

    /// The schemes that may stand in access control lists besides `world` and `auth`.
    var schemes: [Scheme] {
        let standard = digestAuthentication ? Scheme.standard : Scheme.standard.filter { $0 != .digest }
        return access.schemes.isEmpty ? standard : standard + access.schemes
    }

    var sessionTimeoutRange: ClosedRange<Int64> {
        let lower = max(1, minimumSessionTimeoutMilliseconds ?? 2 * tickMilliseconds)
        let upper = maximumSessionTimeoutMilliseconds ?? 20 * tickMilliseconds
        return lower...max(lower, min(upper, Int64(Int32.max)))
    }
}
