/// Bugs that can be planted, one at a time. Each is of a kind that real libraries have had.
///
/// The product has no switch for them. Most are implemented on the wire by ``WireBugInjector``, which changes what a
/// recipe sees or sends to match what a recipe with the bug would have seen or sent. The others are implemented by the
/// program that uses the recipe.
package enum RecipeBug: String, CaseIterable, Sendable {
    // Bugs in waiting and contending.
    /// Every waiter watches the first contender, so that each release wakes all waiters.
    case watchesFirst
    /// A waiter treats the deletion of its predecessor as its grant, even if other contenders are still ahead of it.
    case takesEventForGrant
    /// Every contender that leaves a queue gives a receipt, even from the middle of the queue, after a loss, or for a
    /// node that is replaced.
    case forgesReceipt
    /// A release is announced to the next waiter although an earlier write of its session is not yet committed.
    case announcesAheadOfWrite
    /// A waiter that gives up has its departure announced like the release of a holder.
    case announcesOutOfTurn
    /// Watch events are dropped, so that no waiter is woken.
    case sleepsOn
    /// A semaphore grants one lease more than its limit.
    case takesLeaseTooMany
    /// Contenders do not wait for the writers of other sessions.
    case readsPastWriters
    /// A candidate that leads after others have led out of turn keeps its older term.
    case keepsOldTerm
    /// After a lost answer, a client treats whichever lock node exists as its own (CURATOR-79, 498, 696).
    case takesLockOfOthers

    /// The successor of a lost hold does not wait for the lock delay.
    case forgetsDelay
    /// A multi-lock waits only for the first of its locks.
    case looksAtOneLock
    /// Versions are not checked, so two clients that have read the same version both write.
    case writesBlindly
    /// A client repeats an unanswered write without checking whether it took effect, or after checking with a server
    /// that may not have it yet.
    case repeatsUnasked
    /// A consumer removes its item from the queue, whether or not it still has the claim.
    case finishesBlindly
    /// A producer puts whether there is room or not.
    case ignoresRoom
    /// A client that arrives at a barrier counts itself twice.
    case countsItselfTwice
    /// A member that leaves a double barrier does not wait for the others.
    case leavesAtOnce
    /// A request that failed with the connection is mistaken for the answer that the node does not exist.
    case takesLossForAbsence
    /// A client that follows a group, or waits at a barrier, lists the children without a watch.
    case listsWithoutWatch
    /// A command that was already begun is delivered again without being marked as repeated.
    case takesRepetitionForNew
    /// An elected member still assigns shares after its term has ended.
    case assignsWithoutTerm
    /// A client that follows a value reads it without a watch.
    case readsWithoutWatch

    // Bugs in schedules and agreements.
    /// A scheduler writes without its guard and without a version, so that it still claims runs after it has lost its
    /// duty.
    case claimsBlindly
    /// A scheduler that takes over starts from a later time than the last due time that was handled.
    case forgetsMissedTimes
    /// A client that sees the timeout expire aborts the change, whatever has been decided meanwhile.
    case abortsBlindly
    /// A vote is accepted in any phase.
    case votesLate
    /// Participants do not enforce the timeout themselves, but wait for the coordinator.
    case waitsForCoordinator

    // Bugs in `Once`.
    /// A runner that gets its turn does not check again whether the work is done.
    case looksOnce
    /// A waiter that is woken assumes that the work is done.
    case takesWakingForDone

    // Bugs in holding.
    /// A hold lasts longer than the servers keep its session (etcd #11456, CURATOR-206).
    case overstaysWindow
    /// Guarded writes are sent without their guard.
    case writesUnguarded
    /// A write that a server refuses by itself extends the hold window.
    case countsRefusals

    // Bugs in releasing and cleaning up.
    /// A removal whose answer is lost is not tried again (CURATOR-462, 315, 335).
    case cleansOnce
    /// An attempt that is cancelled before it knows its node's name leaves the node behind (kazoo #732, CURATOR-18).
    case leavesCancelled
    /// The lock node is removed by name, even if it belongs to another holder by then.
    case removesByName
    /// A client closes its session without waiting for its repairs, so an interrupted take loses its item.
    case closesBeforeRepairs

    // Bugs that show in the runs of services.
    /// Lasting state is acknowledged in a container, which is removed with the last lock below it.
    case leavesContainer
    /// A server tells a client a longer timeout than its session has; planted in the servers.
    case tellsLongerTimeout
    /// A downgrade gives up the hold of its scope, whose body goes on.
    case downgradeEndsScope
    /// A release does not report that its node was already gone, so the scope returns success.
    case ignoresLostHold
    /// The id generator does not notice that its node's counter has stopped at the maximum.
    case repeatsLastNumber
    /// A monitor counts the time in which it had no connection as a member's silence.
    case countsOutage
    /// A worker that ends leaves no record.
    case dropsLastReport
    /// Items are taken in the order of their arrival, whatever their priority or their due time.
    case ignoresRank
    /// A member that leaves does not break the barrier.
    case missesDepartures
}

extension RecipeBug {
    /// Whether ``WireBugInjector`` implements the bug.
    var isOnTheWire: Bool {
        switch self {
        case .takesLeaseTooMany, .ignoresRoom, .leavesAtOnce, .takesRepetitionForNew, .writesUnguarded,
            .closesBeforeRepairs,
            .tellsLongerTimeout, .downgradeEndsScope, .countsOutage, .ignoresRank, .missesDepartures:
            false
        default: true
        }
    }

    /// Whether the runs of services search for the bug.
    package var isOfServices: Bool {
        switch self {
        case .leavesContainer, .tellsLongerTimeout, .downgradeEndsScope, .ignoresLostHold, .repeatsLastNumber,
            .countsOutage, .dropsLastReport, .ignoresRank, .missesDepartures:
            true
        default: false
        }
    }

    /// The recipes in which the bug can occur.
    package var families: [RecipeFamily] {
        switch self {
        case .watchesFirst, .takesEventForGrant, .countsRefusals: [.lock, .election]
        case .forgesReceipt: [.lock, .election, .readWrite, .delayedLock]
        case .announcesAheadOfWrite, .announcesOutOfTurn: [.lock, .readWrite]
        case .claimsBlindly, .forgetsMissedTimes: [.schedule]
        case .abortsBlindly, .votesLate, .waitsForCoordinator: [.agreement]
        case .looksOnce, .takesWakingForDone: [.once]
        case .keepsOldTerm: [.election]
        case .forgetsDelay: [.delayedLock]
        case .readsPastWriters: [.readWrite]
        case .takesLockOfOthers: [.firstCome, .group, .services]
        case .removesByName: [.firstCome]
        case .looksAtOneLock: [.multiLock]
        case .writesBlindly: [.counter, .configurationSet]
        case .repeatsUnasked: [.lock, .election, .multiLock, .queue, .commands]
        case .finishesBlindly, .closesBeforeRepairs: [.queue, .boundedQueue]
        case .ignoresRoom: [.boundedQueue]
        case .countsItselfTwice: [.doubleBarrier, .countBarrier, .latch]
        case .takesLossForAbsence: [.gate]
        case .leavesAtOnce: [.doubleBarrier]
        case .listsWithoutWatch: [.group, .doubleBarrier]
        case .takesRepetitionForNew: [.commands]
        case .assignsWithoutTerm: [.partition]
        case .readsWithoutWatch: [.configuration]
        case .sleepsOn: [.lock, .firstCome, .readWrite, .election, .mirror]
        case .overstaysWindow, .writesUnguarded, .cleansOnce, .leavesCancelled:
            [.lock, .firstCome, .readWrite, .election]
        case .takesLeaseTooMany: [.semaphore]
        // These four bugs are searched for among all recipes, because the ordinary runs of services must find them.
        case .leavesContainer, .tellsLongerTimeout, .downgradeEndsScope, .ignoresLostHold: RecipeFamily.ofServices
        case .repeatsLastNumber: [.ids]
        case .countsOutage: [.heartbeats]
        case .dropsLastReport: [.progress]
        case .ignoresRank: [.priorityQueue, .delayQueue]
        case .missesDepartures: [.breakingBarrier, .breakingDoubleBarrier]
        }
    }
}
