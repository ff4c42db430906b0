/// Mistakes that can be planted, one at a time, each of a kind that real libraries made.
///
/// The product has no switch for them. Most are made on the wire (``Meddler``), which shows a recipe what it would have seen, or
/// has it do what it would have done; the others by the program that uses the recipe.
package enum RecipeBug: String, CaseIterable, Sendable {
    // In the queue.
    /// Every waiter watches the first contender, so that each release wakes all.
    case watchesFirst
    /// That the predecessor has gone is taken for the grant, whoever else may wait.
    case takesEventForGrant
    /// Whoever leaves a queue gives a receipt, also from the middle of it, after a loss, or for a node that is replaced.
    case forgesReceipt
    /// An event wakes nobody.
    case sleepsOn
    /// A lease more than there are.
    case takesLeaseTooMany
    /// Nobody waits for writers.
    case readsPastWriters
    /// Who leads after others have led out of turn keeps its older term.
    case keepsOldTerm
    /// Whatever lock node is there after a lost answer counts as the own one (CURATOR-79, 498, 696).
    case takesLockOfOthers

    /// Who comes after a hold that was lost does not wait.
    case forgetsDelay
    /// Of locks held together only the first is waited for.
    case looksAtOneLock
    /// Versions are not checked, so that of two who have read the same both write.
    case writesBlindly
    /// What went unanswered is done once more without asking whether it was done, or asking a server that need not have it yet.
    case repeatsUnasked
    /// A consumer takes its item out of the queue whether it still has it or not.
    case finishesBlindly
    /// A producer puts whether there is room or not.
    case ignoresRoom
    /// Whoever comes to a barrier counts itself twice.
    case countsItselfTwice
    /// Whoever leaves a double barrier does not wait for the others.
    case leavesAtOnce
    /// A request that failed with the connection is taken for the answer that there is no node.
    case takesLossForAbsence
    /// Who follows a group, or waits for others at a barrier, lists without a watch.
    case listsWithoutWatch
    /// A command that was begun before is given out as if it were not.
    case takesRepetitionForNew
    /// Whoever was elected assigns shares also when its term is over.
    case assignsWithoutTerm
    /// Who follows a value reads without a watch.
    case readsWithoutWatch

    // Schedules and agreements.
    /// A scheduler writes without its guard and without a version, so that one that has lost its duty still claims.
    case claimsBlindly
    /// A scheduler that takes over counts from a later time than the last one that was dealt with.
    case forgetsMissedTimes
    /// Who finds the time over aborts, whatever has been decided meanwhile.
    case abortsBlindly
    /// A vote is taken whatever the phase.
    case votesLate
    /// Participants leave the timeout to the coordinator.
    case waitsForCoordinator

    // Once.
    /// Who gets its turn does not look again whether the work is done.
    case looksOnce
    /// Who is woken takes the work for done.
    case takesWakingForDone

    // The hold.
    /// A hold lasts longer than the servers keep its session (etcd #11456, CURATOR-206).
    case overstaysWindow
    /// Guarded writes go without their guard.
    case writesUnguarded
    /// A write that a server refuses by itself extends the hold window.
    case countsRefusals

    // The end.
    /// A removal whose answer is lost is not tried again (CURATOR-462, 315, 335).
    case cleansOnce
    /// A cancelled attempt whose node has no name yet leaves it behind (kazoo #732, CURATOR-18).
    case leavesCancelled
    /// The lock node is removed by name, whoever's it is by then.
    case removesByName
    /// A client closes its session without waiting for its repairs, so an interrupted take loses its item.
    case closesBeforeRepairs

    // In the life of a service.
    /// Lasting state is acknowledged in a container, which is removed with the last lock below it.
    case leavesContainer
    /// A server tells a client a longer timeout than its session has; planted in the servers.
    case tellsLongerTimeout
    /// A downgrade gives up the hold of its scope, whose body goes on.
    case downgradeEndsScope
    /// A release that finds its node gone says nothing, so that the scope returns success.
    case ignoresLostHold
    /// Ids do not notice that the counter of their node has stopped.
    case repeatsLastNumber
    /// A monitor takes the time in which it had no connection for silence.
    case countsOutage
    /// A worker that ends leaves no record.
    case dropsLastReport
    /// Items are taken in the order of their arrival, whatever their priority or their due time.
    case ignoresRank
    /// A member that goes does not break the barrier.
    case missesDepartures
}

extension RecipeBug {
    /// Whether ``Meddler`` makes it.
    var isOnTheWire: Bool {
        switch self {
        case .takesLeaseTooMany, .ignoresRoom, .leavesAtOnce, .takesRepetitionForNew, .writesUnguarded,
            .closesBeforeRepairs,
            .tellsLongerTimeout, .downgradeEndsScope, .countsOutage, .ignoresRank, .missesDepartures:
            false
        default: true
        }
    }

    /// Whether it is looked for in the runs of services.
    package var isOfServices: Bool {
        switch self {
        case .leavesContainer, .tellsLongerTimeout, .downgradeEndsScope, .ignoresLostHold, .repeatsLastNumber,
            .countsOutage, .dropsLastReport, .ignoresRank, .missesDepartures:
            true
        default: false
        }
    }

    /// The recipes in which the mistake can be made.
    package var families: [RecipeFamily] {
        switch self {
        case .watchesFirst, .takesEventForGrant, .countsRefusals: [.lock, .election]
        case .forgesReceipt: [.lock, .election, .readWrite, .delayedLock]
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
        // These four are looked for among all recipes: the ordinary runs of services must find them.
        case .leavesContainer, .tellsLongerTimeout, .downgradeEndsScope, .ignoresLostHold: RecipeFamily.ofServices
        case .repeatsLastNumber: [.ids]
        case .countsOutage: [.heartbeats]
        case .dropsLastReport: [.progress]
        case .ignoresRank: [.priorityQueue, .delayQueue]
        case .missesDepartures: [.breakingBarrier, .breakingDoubleBarrier]
        }
    }
}
