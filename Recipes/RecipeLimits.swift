import ConclaveCore
import RecipeLayouts

/// All limits of the recipes, except those that an argument sets. The manual's page of limits is generated from them.
package enum RecipeLimits {
    // MARK: Queues

    package static let largeItem = Limit(
        "item for which room is left", 65_536, .bytes,
        beyond: "The request that puts a larger item is padded by up to a kilobyte.",
        reason: "Padding ensures that an accepted item also fits into the larger requests that claim and move it.")

    package static let consumerIdentity = Limit(
        "identity of a queue's consumer", 256, .bytes,
        beyond: "The identity is truncated in the claim on an item.",
        reason: "The identity and the item must fit into one request.")

    package static let earlierDeliveries = Limit(
        "earlier deliveries of an item whose consumer is stopped", 100, .items,
        beyond: "The interrupted delivery counts as an attempt.",
        reason: "Undoing a delivery costs one write per earlier delivery, all in one transaction.")

    package static let pausedDeliveries = Limit(
        "deliveries that an item keeps through a pause", 1_000, .items,
        beyond: "The count stops rising, so a higher delivery limit is never reached.",
        reason: "Restoring the count costs one write per delivery, all in one transaction.")

    package static let resumedAtOnce = Limit(
        "paused items that a client returns to the line at once", 32, .items,
        beyond: "The other items that are due follow in further rounds.",
        reason: "The items of one round share a sync, and are all in the client's memory.")

    package static let failureText = Limit(
        "text of the failure that a paused item or a dead letter stores", ItemRecord.textLimitBytes, .bytes,
        beyond: "The text is truncated. The log has all of it.",
        reason: "The text and the item must fit into one request.")

    package static let unstoredPauses = Limit(
        "pauses that a session keeps because the servers refuse to store them", 1_000, .items,
        beyond: "Further items are delivered again without a pause.",
        reason: "Each keeps a claim. Apache's servers list all claims in the transaction that ends the session.")

    package static let putBatch = Limit(
        "items put, or ids generated, in one transaction", 100, .items,
        beyond: "The others follow in further transactions.",
        reason: "Other requests wait while a server applies a transaction.")

    package static let putBatchBytes = Limit(
        "bytes put in one transaction", 524_288, .bytes,
        beyond: "The remaining items follow in further transactions. A lower server limit makes batches smaller.",
        reason: "Half of the default request size limit.")

    package static let sharedBytes = Limit(
        "bytes of concurrent puts that share a transaction", 32_768, .bytes,
        beyond: "The others go in further transactions.",
        reason: "Large items gain nothing from batching, and a refused item would delay its batch.")

    package static let longListing = Limit(
        "items of a priority, delay or full queue that are listed each time", 256, .items,
        beyond: "The client follows the queue with a persistent watch instead.",
        reason: "The cost of a listing grows with the queue; the watch costs one event per change.")

    package static let polledNames = Limit(
        "items of a delay queue, or waiters on Apache's servers, that a poll lists", 64, .nodes,
        beyond: "A waiting client that has died can delay the others until its session expires.",
        reason: "Every waiting client polls once a second.")

    package static let putCredit = Limit(
        "items put before a queue with a limit is counted again", 16, .items,
        beyond: "The client counts the items again.",
        reason: "Only a count notices the items of producers that set no limit.")

    package static let producers = Limit(
        "queues of which a client remembers room and numbers", 1_000, .nodes,
        beyond: "The client forgets queues that are not in use; the next put to each costs an extra request.",
        reason: "Paths that are never used again would accumulate in memory.")

    package static let readAhead = Limit(
        "items read ahead", 64, .items,
        beyond: "More items are read once the buffered items have been taken.",
        reason: "They become stale when another client takes items.")

    package static let readAheadBytes = Limit(
        "bytes read ahead", 262_144, .bytes,
        beyond: "Larger items are read one by one.",
        reason: "A client keeps one such buffer for each queue.")

    package static let keptNames = Limit(
        "names kept of a queue's listing", 512, .items,
        beyond: "The client keeps an eighth of a long queue's names, and lists the rest again later.",
        reason: "A requeued item is noticed after at most this many other items.")

    package static let spread = Limit(
        "items over which takers spread", 512, .items,
        beyond: "Consumers collide more often, and then try another item.",
        reason: "An item is usually overtaken by fewer items than this.")

    package static let marks = Limit(
        "marks kept by a client for its next puts and takes", 64, .nodes,
        beyond: "Further markers are deleted after use.",
        reason: "A marker records whether a call succeeded, and costs one request to create. More than 64 concurrent "
            + "calls are rare.")

    // MARK: Locks and semaphores

    package static let multiLockMembers = Limit(
        "locks held together", 1_000, .nodes,
        beyond: "The call throws BadArguments.",
        reason: "The wait queues of all the locks are read whenever one of them changes.")

    package static let permits = Limit(
        "leases acquired at once", 1_000, .nodes,
        beyond: "The call throws BadArguments.",
        reason: "Each is a node that is watched, and all are made in one transaction.")

    package static let lockDelay = Limit(
        "lock delay", 3_600, .seconds,
        beyond: "The call throws BadArguments; a longer delay stored in a node is not honoured.",
        reason: "A mistyped delay would block a lock for days.")

    package static let listedContenders = Limit(
        "contenders in a list", 100_000, .nodes,
        beyond: "The list is truncated, unless the caller passes a higher limit.",
        reason: "Reading takes one request per hundred nodes.")

    package static let attempts = Limit(
        "retries of an attempt", 100, .times,
        beyond: "The call throws the error that caused the retry, with the node's path.",
        reason: "Another client keeps deleting the attempt's node or its parent.")

    package static let knownNodes = Limit(
        "values, id paths and locks that a session remembers", 10_000, .nodes,
        beyond: "The session clears this cache. The next use of each path costs an extra request.",
        reason: "Paths that are used only once would accumulate in memory.")

    package static let timeouts = Limit(
        "calls of one client that time out at one path within a second", 8, .times,
        beyond: "The client warns about the lock, semaphore or full queue, at most once a minute.",
        reason: "A call that times out costs the servers as much as one that succeeds.")

    package static let providedParents = Limit(
        "missing parents that are created in one round trip", 16, .nodes,
        beyond: "They are created one by one.",
        reason: "Each parent costs a request, even if it already exists.")

    // MARK: Configuration

    package static let history = Limit(
        "revisions, or versions of a set, that are kept", ConfigurationHistory.largestLimit, .nodes,
        beyond: "Only this many are kept, whatever is configured.",
        reason: "Every publication lists their names.")

    package static let deletedRevisions = Limit(
        "old revisions deleted with one publication", ConfigurationHistory.deletionLimit, .nodes,
        beyond: "The next publications delete the others.",
        reason: "Other requests wait while a server applies a transaction.")

    package static let publications = Limit(
        "times that a publisher is overtaken", 1_000, .times,
        beyond: "The call throws BadVersion.",
        reason: "Each retry means that another client has published.")

    package static let backup = Limit(
        "backup file of a value", 1_073_741_824, .bytes,
        beyond: "The file is not read; `backupProblem` says so.",
        reason: "No node can hold more.")

    package static let refusalReason = Limit(
        "reason for which a subscriber refuses a revision", 2_000, .bytes,
        beyond: "The text is truncated.",
        reason: "The text is only informational, and error descriptions can be very long.")

    package static let nesting = Limit(
        "nesting of objects and lists in a JSON value", JSONDocument.depthLimit, .times,
        beyond: "Missing fields get no defaults, and `update` may throw.",
        reason: "Each level takes space on the stack.")

    // MARK: Caches, groups, ids

    package static let cachedNodes = Limit(
        "nodes in a cache", 1_000_000, .nodes, setting: "CacheLimits.nodes",
        beyond: "The cache ends with QuotaExceeded.",
        reason: "This many nodes use half a gigabyte of memory, not counting their data.")

    package static let cachedBytes = Limit(
        "bytes in a cache", 1_073_741_824, .bytes, setting: "CacheLimits.bytes",
        beyond: "The cache ends with QuotaExceeded.",
        reason: "Both paths and data count towards the limit.")

    package static let cachedAtOnce = Limit(
        "nodes that a cache reads at once", 4_096, .nodes,
        beyond: "The remaining nodes are read in later batches.",
        reason: "Other requests of the same client wait meanwhile.")

    package static let cachedUnmeasured = Limit(
        "children that a cache reads without asking for their sizes", 32, .nodes,
        beyond: "Each node costs a second request, and the caches of a client take turns.",
        reason: "The children could be much larger than those that the cache has seen.")

    package static let cachedBytesAtOnce = Limit(
        "bytes that a cache reads at once, per second of the session timeout", 196_608, .bytes,
        beyond: "Fewer nodes are read at once, but at least one.",
        reason: "The client's pings wait behind the replies, for a third of the timeout at 5 Mbit/s.")

    package static let brokenRounds = Limit(
        "broken rounds that a barrier remembers", 16, .times,
        beyond: "A member that resumes after more broken rounds throws an error with an unknown outcome.",
        reason: "They are stored in one short node.")

    package static let checkedMembers = Limit(
        "members that the last at a count barrier checks in one transaction", 1_000, .members,
        beyond: "The last member lists the members instead, which takes two more round trips.",
        reason: "Other requests wait while a server applies a transaction.")

    package static let readBatch = Limit(
        "nodes read with one request", 100, .nodes,
        beyond: "The others are read with further requests.",
        reason: "Other clients' requests wait meanwhile.")

    package static let readBatchBytes = Limit(
        "bytes read with one request", 4_194_304, .bytes,
        beyond: "Fewer nodes are read with the next request.",
        reason: "Reading many large nodes needs memory in proportion to the size of one reply.")

    package static let remembered = Limit(
        "members that have gone and are remembered", 1_000, .members,
        beyond: "Those that left first are forgotten.",
        reason: "Names that are never used again would accumulate in memory.")

    package static let smallRace = Limit(
        "writes between a read and its lost conditional write, for an immediate retry", 12, .items,
        beyond: "From its third conflict on, the call pauses before each retry.",
        reason: "Ten clients finish soonest without pauses, but the requests grow with the square of their number.")

    package static let conflictPauseSeconds = Limit(
        "pause after a lost conditional write", 2, .seconds,
        beyond: "The pauses stop growing.",
        reason: "A writer should not sleep long after its rivals have finished.")

    package static let pendingDeletions = Limit(
        "batches of generated ids whose nodes wait to be deleted", 256, .items,
        beyond: "The next call waits for a deletion.",
        reason: "Deletions have to keep up with id generation.")

    // MARK: Schedules and agreements

    package static let keptRuns = Limit(
        "runs that a schedule remembers", 10, .times,
        beyond: "The oldest is forgotten.",
        reason: "They are stored in one node, which is written three times for each run.")

    package static let pauses = Limit(
        "pauses of a schedule that no scheduler has dealt with", 100, .times,
        beyond: "The call throws QuotaExceeded.",
        reason: "They are stored in one node until their due times are on record.")

    package static let searchedNodes = Limit(
        "nodes that are searched for schedules", 1_000_000, .nodes,
        beyond: "The call throws QuotaExceeded; search a smaller subtree.",
        reason: "Reading takes one request per hundred nodes.")

    package static let remark = Limit(
        "reason or identity in the record of a run or a change", 500, .bytes,
        beyond: "The text is truncated.",
        reason: "The text is only informational, and error descriptions can be very long.")

    package static let clockReadingSeconds = Limit(
        "time that a scheduler sleeps", 600, .seconds,
        beyond: "It reads the ensemble's clock and sleeps again.",
        reason: "Clocks drift and can be adjusted.")

    package static let participants = Limit(
        "participants of one change", 100, .members,
        beyond: "The call throws BadArguments.",
        reason: "Each of them may try to count all votes in one transaction.")

    package static let lateDecisionSeconds = Limit(
        "time that a coordinator waits for a server after the timeout", 10, .seconds,
        beyond: "The call throws OperationTimeout: the outcome is unknown.",
        reason: "Enough to find another server, or for an election.")

    static var clockReading: Duration { .seconds(clockReadingSeconds.value) }
    static var lateDecision: Duration { .seconds(lateDecisionSeconds.value) }

    // MARK: Waiting

    /// How long a cancelled call still waits for the reply to a request that it has sent. One second covers about a
    /// thousand round trips, and adds little to a timeout.
    package static let lastAnswerSeconds = Limit(
        "time for the last answer", 1, .seconds,
        beyond: "The call throws; any item that it may have taken is returned in the background.",
        reason: "A put or take that is in flight when its timeout expires nearly always succeeds.")

    package static var lastAnswer: Duration { .seconds(lastAnswerSeconds.value) }

    /// All limits, grouped and ordered as on the manual's page.
    package static let all: [(title: String, limits: [Limit])] = [
        (
            "Queues",
            [
                largeItem, consumerIdentity, earlierDeliveries, pausedDeliveries, resumedAtOnce, failureText,
                unstoredPauses, putBatch, putBatchBytes, sharedBytes,
                longListing,
                polledNames, putCredit, producers,
                readAhead, readAheadBytes,
                keptNames,
                spread, marks, lastAnswerSeconds,
            ]
        ),
        (
            "Locks and semaphores",
            [multiLockMembers, permits, lockDelay, listedContenders, attempts, knownNodes, timeouts, providedParents]
        ),
        ("Configuration", [history, deletedRevisions, publications, backup, refusalReason, nesting]),
        (
            "Caches, groups, ids and barriers",
            [
                cachedNodes, cachedBytes, cachedAtOnce, cachedUnmeasured, cachedBytesAtOnce, readBatch, readBatchBytes,
                remembered,
                pendingDeletions,
                smallRace, conflictPauseSeconds, brokenRounds, checkedMembers,
            ]
        ),
        (
            "Schedules and agreements",
            [keptRuns, pauses, searchedNodes, remark, clockReadingSeconds, participants, lateDecisionSeconds]
        ),
    ]
}
