/// Mistakes that can be planted in the real servers and clients, one at a time, each of a kind that real systems made.
///
/// They live in the driver that the simulator puts around the machines: the product has no switch for them.
package enum PlantedBug: String, CaseIterable, Sendable {
    // Storage.
    /// A follower acknowledges, and a leader counts itself, before the disk has the transaction (ZOOKEEPER-4646, 3911).
    case acknowledgesBeforeSync
    /// The promise to a new leader is not written down (ZOOKEEPER-335, 1653).
    case forgetsAcceptedEpoch
    /// The adopted epoch is not written down (ZOOKEEPER-2307, 4269).
    case forgetsCurrentEpoch
    /// TRUNC is answered without anything being cut (ZOOKEEPER-1549).
    case skipsTruncation
    /// A received snapshot is acknowledged but not stored (ZOOKEEPER-3642, 2872).
    case skipsInstallation
    /// Nothing is synced (forceSync=no).
    case skipsSync
    /// Folders are not synced after files were put in their place (ClickHouse #116316).
    case skipsFolderSync
    /// A sync that failed counts as done, as a retry would make it (ATC 2020).
    case takesFailedSyncForDone
    /// The server goes on after its disk has failed (ZOOKEEPER-4882, 2247).
    case goesOnAfterDiskError
    /// Missing data are taken for an empty database (ZOOKEEPER-2325, 3056).
    case startsEmpty

    // Consensus.
    /// A server needs nobody else for a quorum.
    case countsItselfAsQuorum
    /// Observers count as voters (ZOOKEEPER-2845's relatives, 1552).
    case letsObserversVote
    /// A failed dial is the last one (ZOOKEEPER-3320, 2164).
    case givesUpDialling
    /// COMMIT goes out with PROPOSAL.
    case commitsAtOnce
    /// A server calls its history newer than it is, and nobody looks closely (ZOOKEEPER-1154, 2172).
    case electsTheStale
    /// A transaction is not the same for everybody (ZOOKEEPER-2080's effect).
    case changesProposals
    /// A snapshot for a learner has lost a part (ZOOKEEPER-3104).
    case losesSnapshotSlice
    /// Logs are sent although a snapshot stands for what they lack (ZOOKEEPER-4925's effect).
    case handsOnGaps
    /// A snapshot for a learner comes without the sessions (ZOOKEEPER-3127).
    case streamsWithoutSessions
    /// A leader relies on its lease ten times as long as its followers keep it.
    case overstaysLease

    // Sessions and clients.
    /// A learner sends a request twice.
    case forwardsTwice
    /// Time-outs are counted by the time of day (ZOOKEEPER-1366).
    case countsWallTime
    /// A leader ends sessions that are alive.
    case endsSessionsEarly
    /// A leader finds sessions alive that have ended (ZOOKEEPER-1367, 2355).
    case revivesSessions
    /// A leader lowers the timeout of a new session, and the learner tells its client what it had negotiated itself.
    case tellsLongerTimeout
    /// A client counts its window from the answer instead of the question (Jepsen, etcd #11456).
    case countsHoldFromAnswer
    /// A client does not bring its watches to its next server (ZOOKEEPER-706, 4475).
    case forgetsWatches
    /// Only those that fire once are brought along.
    case forgetsLastingWatches
    /// Events go out behind the replies of the same turn (ZOOKEEPER-1863's relatives).
    case sendsEventsLate
    /// Some events never go out (ZOOKEEPER-1412).
    case losesEvents
    /// A read is answered with the zxid of a newer state.
    case namesNewerState
    /// A request whose answer is missing is sent to the next server again.
    case repeatsLostWrites

    // Limits; found by runs that try them (`simulate --limits`).
    /// A leader takes no longer packets than it takes requests (an ordinary client then cuts a follower off).
    case takesShorterPackets

    // Lost disks; found by runs that have them (`simulate --damage`).
    /// A server whose disk was replaced votes at once.
    case votesWithEmptyDisk

    // Needless elections; found by runs with physics (`simulate --profile physics`).
    /// A server works through all that a client has sent before it does anything else.
    case worksWithoutBudget
    /// A follower says nothing while a long packet arrives.
    case givesNoSignOfLife

    // Found by runs in which all disks are slow (`simulate --profile slow-disks`).
    /// A leader steps down when a sync takes a fixed time, however slow the other disks are.
    case ignoresOtherDisks
    /// Followers store an epoch only after their leader has stored it, and a server syncs its files one at a time.
    case syncsInSeries

    // Found by runs with foreign parties (`simulate --foreign`).
    /// A client that has yet to log in gets a positive connect response, although its session's timeout goes on.
    case answersWithoutExtending
    /// A leader synchronises every follower as if it were known to store its history before its epoch.
    case trustsEveryFollower

    package var needsForeignParties: Bool { self == .answersWithoutExtending || self == .trustsEveryFollower }

    package var needsSlowDisks: Bool { self == .ignoresOtherDisks || self == .syncsInSeries }

    /// Whether it shows only with physics.
    package var needsPhysics: Bool { self == .worksWithoutBudget || self == .givesNoSignOfLife }
}
