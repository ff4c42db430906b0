/// Bugs that can be planted in the real servers and clients, one at a time. Each is of a kind that real systems have
/// had.
///
/// They are implemented in the simulator's driver around the machines, so the product needs no switch for them.
package enum PlantedBug: String, CaseIterable, Sendable {
    // Storage.
    /// A follower acknowledges, and a leader counts itself, before the disk has the transaction (ZOOKEEPER-4646, 3911).
    case acknowledgesBeforeSync
    /// The promise to a new leader is not stored (ZOOKEEPER-335, 1653).
    case forgetsAcceptedEpoch
    /// The adopted epoch is not stored (ZOOKEEPER-2307, 4269).
    case forgetsCurrentEpoch
    /// TRUNC is acknowledged, but the log is not truncated (ZOOKEEPER-1549).
    case skipsTruncation
    /// A received snapshot is acknowledged but not stored (ZOOKEEPER-3642, 2872).
    case skipsInstallation
    /// Nothing is synced (forceSync=no).
    case skipsSync
    /// Folders are not synced after files were put in their place (ClickHouse #116316).
    case skipsFolderSync
    /// A failed sync counts as successful, as it would after a retry (ATC 2020).
    case takesFailedSyncForDone
    /// The server goes on after its disk has failed (ZOOKEEPER-4882, 2247).
    case goesOnAfterDiskError
    /// Missing data are mistaken for an empty database (ZOOKEEPER-2325, 3056).
    case startsEmpty

    // Consensus.
    /// A server counts itself alone as a quorum.
    case countsItselfAsQuorum
    /// Observers count as voters (bugs related to ZOOKEEPER-2845, and 1552).
    case letsObserversVote
    /// A server never dials again after a failed dial (ZOOKEEPER-3320, 2164).
    case givesUpDialling
    /// COMMIT is sent together with PROPOSAL, before any acknowledgement.
    case commitsAtOnce
    /// A server claims a newer history than it has, and no later check catches this (ZOOKEEPER-1154, 2172).
    case electsTheStale
    /// Servers get different contents for one transaction (the effect of ZOOKEEPER-2080).
    case changesProposals
    /// A snapshot for a learner has lost a part (ZOOKEEPER-3104).
    case losesSnapshotSlice
    /// A leader sends its logs although they have a gap that only a snapshot covers (the effect of ZOOKEEPER-4925).
    case handsOnGaps
    /// A snapshot for a learner comes without the sessions (ZOOKEEPER-3127).
    case streamsWithoutSessions
    /// A leader relies on its lease ten times as long as its followers honour it.
    case overstaysLease

    // Sessions and clients.
    /// A learner sends a request twice.
    case forwardsTwice
    /// Timeouts are measured with the wall clock (ZOOKEEPER-1366).
    case countsWallTime
    /// A leader ends sessions that are alive.
    case endsSessionsEarly
    /// A leader confirms sessions that have already ended (ZOOKEEPER-1367, 2355).
    case revivesSessions
    /// A leader lowers the timeout of a new session, but the learner tells its client the longer timeout that it had
    /// negotiated itself.
    case tellsLongerTimeout
    /// A client counts its hold window from the arrival of the answer, not from the sending of the request (Jepsen,
    /// etcd #11456).
    case countsHoldFromAnswer
    /// A client does not register its watches with its next server (ZOOKEEPER-706, 4475).
    case forgetsWatches
    /// A client registers only its one-shot watches with its next server.
    case forgetsLastingWatches
    /// Events are sent after the replies of the same turn (bugs related to ZOOKEEPER-1863).
    case sendsEventsLate
    /// Some events never go out (ZOOKEEPER-1412).
    case losesEvents
    /// A read is answered with the zxid of a newer state.
    case namesNewerState
    /// A client sends a write whose answer was lost to the next server again.
    case repeatsLostWrites

    // Size limits; found by runs that test them (`simulate --limits`).
    /// A leader's limit for packets is no higher than its limit for requests, so an ordinary client can cut a follower
    /// off.
    case takesShorterPackets

    // Lost disks; found by runs that have them (`simulate --damage`).
    /// A server whose disk was replaced votes at once.
    case votesWithEmptyDisk

    // Needless elections; found by runs with physics (`simulate --profile physics`).
    /// A server works through all that a client has sent before it does anything else.
    case worksWithoutBudget
    /// A follower sends no heartbeat while it receives a long packet.
    case givesNoSignOfLife

    // Found by runs in which all disks are slow (`simulate --profile slow-disks`).
    /// A leader steps down when a sync exceeds a fixed time, however slow the other disks are.
    case ignoresOtherDisks
    /// Followers store an epoch only after their leader has stored it, and a server syncs its files one at a time.
    case syncsInSeries

    // Found by runs with foreign parties (`simulate --foreign`).
    /// A client that has not logged in yet gets a positive connect response, but its session's timeout is not
    /// restarted.
    case answersWithoutExtending
    /// A leader synchronises every follower as if it were known to store its history before its epoch.
    case trustsEveryFollower

    // Found by runs in which clients move (`simulate --moves`).
    /// A server is not told which sessions have moved, and so keeps their old connections through an election.
    case keepsMovedSessions
    /// A server keeps its connections although it has missed a move, as it can in one election or in two in a row.
    case keepsAfterMissedMoves

    package var needsMoves: Bool { self == .keepsMovedSessions || self == .keepsAfterMissedMoves }

    package var needsForeignParties: Bool { self == .answersWithoutExtending || self == .trustsEveryFollower }

    package var needsSlowDisks: Bool { self == .ignoresOtherDisks || self == .syncsInSeries }

    /// Whether the bug shows only in runs with physics.
    package var needsPhysics: Bool { self == .worksWithoutBudget || self == .givesNoSignOfLife }
}
