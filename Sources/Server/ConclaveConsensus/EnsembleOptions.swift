import ConclaveCore
import ConclaveStorage

/// The settings that govern a server's part in an ensemble. The defaults are the ones that the server ships with.
package struct EnsembleOptions: Sendable {
    package var myID: ServerID
    /// The length of a tick, which is the unit of the limits below.
    package var tickMilliseconds = EnsembleOptions.defaultTickMilliseconds
    package static let defaultTickMilliseconds: Int64 = 3000
    /// The number of ticks that learners have to connect to the leader and catch up.
    package var initLimit: Int64 = 10
    /// The number of ticks after which silence, or an unacknowledged proposal, ends a connection.
    package var syncLimit: Int64 = 5
    /// The number of ticks for which a learner tries to reach its leader; `nil` means `initLimit`.
    package var connectToLeaderLimit: Int64?
    package var membership = Membership.fixed

    /// How the configuration changes at run time.
    package enum Membership: Sendable {
        case fixed
        /// Clients may ask for changes.
        case dynamic
        /// The servers of an embedded ensemble change their members themselves. A server's id then depends on its list,
        /// so it takes no vote from a server with another list, and learns of that list through a ``MemberPoll``.
        case embedded
    }

    /// Whether configurations may change at run time.
    package var reconfigEnabled: Bool {
        get { membership != .fixed }
        set { membership = newValue ? .dynamic : .fixed }
    }
    package var isEmbedded: Bool { membership == .embedded }

    // MARK: Heartbeats and leases

    /// How long a leader may hang before it is replaced. With 0, only ``syncLimit`` applies, as in Apache ZooKeeper.
    package var leaderTimeoutMilliseconds: Int64 = 800
    /// How long after a PING this server refuses to support another leader; 0 disables leases.
    package var leaseMilliseconds: Int64 = 20
    /// The share of a follower's lease that a leader relies on. The remainder allows for clock drift.
    package var leasePercent: Int64 = 90

    /// The number of heartbeats per leader timeout. Servers count missed beats instead of elapsed time, so that a
    /// server that was itself paused does not blame its peers.
    package static let beatsPerTimeout = 8
    /// The interval between heartbeats; 0 if they are disabled.
    package var beatMilliseconds: Int64 {
        leaderTimeoutMilliseconds > 0 ? max(1, leaderTimeoutMilliseconds / Int64(Self.beatsPerTimeout)) : 0
    }

    /// The longest time between two PINGs of a leader with this interval between heartbeats, or with none.
    package func pingMilliseconds(beatMilliseconds beat: Int64) -> Int64 {
        min(beat > 0 ? beat : .max, max(1, tickMilliseconds / 2))
    }

    /// The settings that this server reports in pulses (heartbeats on the election port). With `nil` it neither sends
    /// nor answers pulses, like an Apache server.
    package var settings: MemberSettings?

    /// The minimum size of the ``SendWindow`` between a leader and its learners. Sending it takes less than a second at
    /// 5 Mbit/s.
    package var sendWindowBytes = 512 << 10

    // MARK: Catching up

    /// The number of committed transactions that are kept in memory for learners that reconnect.
    package var commitLogCount = 500
    /// The byte limit for the committed transactions in memory. Only large transactions reach it before
    /// `commitLogCount`.
    package var commitLogBytes = 32 << 20
    /// The limits of the ``CommittedLog``. Like Apache ZooKeeper, a server keeps one transaction more than
    /// `commitLogCount`.
    package var commitLogLimit: (count: Int, bytes: Int) { (commitLogCount + 1, commitLogBytes) }
    /// A learner gets logs instead of a snapshot if they are at most this fraction of the snapshot's size. 0 means
    /// always, a negative value means never, and a value above 1 selects the default.
    package var snapshotSizeFactor = EnsembleOptions.defaultSnapshotSizeFactor
    package static let defaultSnapshotSizeFactor = 0.33
    package var forceSnapshotSync = false
    /// How many observers may receive a snapshot at the same time. Voters are not limited.
    package var concurrentSnapshotLimit = 10
    /// How many observers may receive a DIFF at the same time. Voters are not limited.
    package var concurrentDifferenceLimit = 100

    // MARK: Election

    /// The initial interval at which a server resends its vote.
    package var electionMinimumMilliseconds: Int64 = 200
    /// The longest interval at which a server resends its vote.
    package var electionMaximumMilliseconds: Int64 = 60_000
    /// How long a server that sees a quorum waits for a better vote.
    package var finalizeWaitMilliseconds: Int64 = 200
    /// The timeout for dialling an election connection.
    package var connectTimeoutMilliseconds: Int64 = 5000
    /// The timeout for the handshake of an accepted election connection; `nil` means ``syncMilliseconds``.
    package var handshakeTimeoutMilliseconds: Int64?
    /// How long a new leader that is still gathering epochs tolerates voters that keep looking for a leader. A negative
    /// value means until `initLimit`, which is Apache ZooKeeper's default.
    ///
    /// A follower that is merely slow to connect sends no votes meanwhile. A voter that still looks after a second has
    /// been told of this leader several times and cannot join it, so waiting longer only prolongs the outage.
    package var maximumWaitForEpochMilliseconds: Int64 = EnsembleOptions.defaultWaitForEpochMilliseconds
    package static let defaultWaitForEpochMilliseconds: Int64 = 1_000

    // MARK: Connections

    /// The port on which followers serve observers. Observers try it before they dial the leader. `nil` disables both.
    package var observerPort: Int?
    /// How long a learner waits before it dials its leader again.
    package var connectRetryMilliseconds: Int64 = 100
    /// The number of round trips that TLS and SASL add to establishing a connection.
    package var handshakeRoundTrips: Int64 = 0
    /// How many times a learner dials its leader.
    package var connectTries = 5
    /// The largest packet payload that a leader accepts from a learner.
    package var maximumPacketBytes = Limits.packet.value
    /// Bytes that may wait for one learner; beyond that its connection is closed.
    package var learnerQueueBytes = 64 << 20
    /// How many bytes of missed transactions a learner is sent in one burst. The next burst follows when the socket has
    /// drained.
    package var learnerBurstBytes = 1 << 20
    /// The memory limit for unsynced transactions, above which the server accepts no more. It equals a learner's queue
    /// limit, and covers a brief disk stall under any load.
    package var diskBacklogBytes = 64 << 20
    /// The limit on connections to the quorum port.
    package var learnerLinkLimit = 1_000

    package init(myID: ServerID) { self.myID = myID }

    /// Turns off heartbeats and leases, which are Conclave's extensions to Apache ZooKeeper's protocol.
    package mutating func disableHeartbeatsAndLeases() { (leaderTimeoutMilliseconds, leaseMilliseconds) = (0, 0) }

    /// The time that a learner has from connecting until it has caught up.
    package var initMilliseconds: Int64 { Self.product(initLimit, tickMilliseconds) }
    /// How long a connection may be silent before it counts as dead.
    package var syncMilliseconds: Int64 { Self.product(syncLimit, tickMilliseconds) }
    /// The time that a learner has from its first dial until it is connected to the leader.
    package var connectToLeaderMilliseconds: Int64 { Self.product(connectToLeaderLimit ?? initLimit, tickMilliseconds) }

    /// Multiplies with saturation instead of trapping, because the numbers come from a configuration file.
    private static func product(_ ticks: Int64, _ milliseconds: Int64) -> Int64 {
        let (product, overflow) = ticks.multipliedReportingOverflow(by: milliseconds)
        return overflow ? .max : product
    }
}
