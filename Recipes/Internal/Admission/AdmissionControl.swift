import ConclaveCore

/// Decides when the calls that one session makes at one path may send their requests, so that overload does not lower
/// the throughput and a backlog drains.
///
/// In a first-come queue that is overloaded, every call waits for nearly its whole timeout, and the calls that give up
/// cost the servers as much as those that succeed. Two rules prevent that. A call that they hold back waits in the
/// client, where it costs no request.
///
/// 1. No call is admitted while an abandoned call of the session is still being cleaned up.
/// 2. While calls give up in quick succession, only a limited number are active at once. The limit grows when a call
///    succeeds early in its timeout, shrinks when one succeeds late, and is halved when an active call gives up.
///
/// Calls are admitted in order of arrival. Only under the second rule is a call passed over, and only if it has used up
/// a quarter of its timeout, because it would probably be abandoned too. For a call without a timeout, the age at which
/// the last such call was cancelled stands in for the timeout. Past that age it is not passed over, so it cannot starve.
///
/// **Why this is safe.** Admission only delays a call's first request, which a slow network could do as well. It cannot
/// cause a deadlock, because a held-back call waits only for calls that it would also queue behind on the servers.
/// Calls for which that is not true bypass the control.
struct AdmissionControl<Waiter> {
    /// One call of a recipe.
    struct Call {
        let start: Instant
        /// The call's timeout, or `nil` if only a cancellation ends its wait.
        let timeout: Duration?
    }

    private struct Entry {
        let number: Int
        let call: Call
        /// This is `nil` once the call has been admitted or has withdrawn.
        var waiter: Waiter?
    }

    /// The period in which give-ups are counted. An overload ends after such a period without enough of them.
    private static var period: Duration { .seconds(1) }

    /// The held-back calls in order of arrival. The first and the last entry always have a waiter.
    private var entries: ArraySlice<Entry> = []
    private(set) var waitingCount = 0
    private var lastNumber = 0
    /// The calls with lower numbers than this have been passed over, so that a search need not visit them again.
    private var firstPromising = 0
    private var activeCount = 0
    private var abandonedCount = 0
    /// How many calls may be active during an overload.
    private(set) var limit = 1
    private var giveUps: (since: Instant, count: Int)?
    private var overloadEnd: Instant?
    /// The shortest time that a successful call has been active during this overload. Fewer calls would be no faster.
    private var fastest: Duration?
    /// The age at which the last call without a timeout was cancelled.
    private var cancellationAge: Duration?

    /// Whether no call is waiting, active or being cleaned up.
    var isIdle: Bool { waitingCount + activeCount + abandonedCount == 0 }

    /// When the current overload ends unless more calls give up, or `nil` if there is no overload.
    func overloadEnd(now: Instant) -> Instant? { overloadEnd.flatMap { now < $0 ? $0 : nil } }

    // MARK: - Arriving

    /// Admits a new call if it need not wait. Otherwise the caller must ``enqueue(_:_:)`` it.
    mutating func admit(now: Instant) -> Bool {
        guard waitingCount == 0, hasRoom(now: now) else { return false }
        activeCount += 1
        return true
    }

    /// Holds back a call, and returns the number with which it can withdraw.
    mutating func enqueue(_ call: Call, _ waiter: Waiter) -> Int {
        lastNumber += 1
        waitingCount += 1
        entries.append(Entry(number: lastNumber, call: call, waiter: waiter))
        return lastNumber
    }

    /// Removes a held-back call that gives up. Returns `false` if the call has been admitted in the meantime.
    mutating func withdraw(_ number: Int, now: Instant) -> Bool {
        let index = index(from: number)
        guard index < entries.endIndex, entries[index].number == number, entries[index].waiter != nil else {
            return false
        }
        gaveUp(entries[index].call, now: now)
        _ = remove(at: index)
        return true
    }

    /// Admits the next held-back call if there is room, and returns its waiter. The driver calls this after every event
    /// and at the end of an overload, until the result is `nil`.
    mutating func admitNext(now: Instant) -> Waiter? {
        guard waitingCount > 0, hasRoom(now: now) else { return nil }
        activeCount += 1
        guard overloadEnd(now: now) != nil, isAboutToGiveUp(entries[entries.startIndex].call, now: now) else {
            return remove(at: entries.startIndex)
        }
        let promising = entries[index(from: firstPromising)...].firstIndex {
            $0.waiter != nil && !isAboutToGiveUp($0.call, now: now)
        }
        // If all calls are about to give up, the newest has the best chance.
        let index = promising ?? entries.endIndex - 1
        firstPromising = entries[index].number
        return remove(at: index)
    }

    // MARK: - Ending

    /// Ends an active call that has succeeded.
    mutating func succeeded(_ call: Call, admittedAt admission: Instant, now: Instant) {
        activeCount -= 1
        guard overloadEnd(now: now) != nil else { return }
        let duration = now.duration(since: admission)
        let floor = min(duration, fastest ?? duration)
        fastest = floor
        // Queueing is measured against the time that the fastest call would have had to spare, so a slow disk or a
        // long distance does not keep the limit down. All sessions raise their limits at the same moment, so they stop
        // doing so well before their calls are late.
        let (queueing, spare) = (duration - floor, (call.timeout ?? cancellationAge).map { $0 - floor })
        if let spare, queueing > spare / 8 {
            limit = max(1, limit - 1)
        } else if waitingCount > 0, spare.map({ queueing <= $0 / 16 }) ?? true {
            limit += 1
        }
    }

    /// Ends an active call that has failed or has nothing to clean up, which says nothing about the load.
    mutating func ended() { activeCount -= 1 }

    /// Ends an active call that has given up. No call is admitted until ``cleanedUp()`` follows.
    mutating func abandoned(_ call: Call, now: Instant) {
        activeCount -= 1
        abandonedCount += 1
        limit = max(1, limit / 2)
        gaveUp(call, now: now)
    }

    mutating func cleanedUp() { abandonedCount -= 1 }

    // MARK: - Private parts

    private func hasRoom(now: Instant) -> Bool {
        abandonedCount == 0 && (activeCount < limit || overloadEnd(now: now) == nil)
    }

    private func isAboutToGiveUp(_ call: Call, now: Instant) -> Bool {
        let age = now.duration(since: call.start)
        if let timeout = call.timeout { return age * 4 > timeout }
        return cancellationAge.map { age * 4 > $0 && age <= $0 } ?? false
    }

    private mutating func gaveUp(_ call: Call, now: Instant) {
        if call.timeout == nil { cancellationAge = now.duration(since: call.start) }
        let recent = giveUps.flatMap { now.duration(since: $0.since) < Self.period ? $0 : nil }
        let count = (recent?.count ?? 0) + 1
        giveUps = (recent?.since ?? now, count)
        guard count >= RecipeLimits.giveUps.value else { return }
        if overloadEnd(now: now) == nil { (limit, fastest) = (max(1, activeCount / 2), nil) }
        overloadEnd = now.advanced(by: Self.period)
    }

    /// Returns the index of the first entry whose number is at least `number`, by binary search.
    private func index(from number: Int) -> Int {
        var (low, high) = (entries.startIndex, entries.endIndex)
        while low < high {
            let middle = (low + high) / 2
            if entries[middle].number < number { low = middle + 1 } else { high = middle }
        }
        return low
    }

    /// Takes an entry's waiter. Empty entries are dropped in bulk, so that a removal takes constant time on average.
    private mutating func remove(at index: Int) -> Waiter? {
        let waiter = entries[index].waiter.take()
        waitingCount -= 1
        while let first = entries.first, first.waiter == nil { entries.removeFirst() }
        while let last = entries.last, last.waiter == nil { entries.removeLast() }
        if entries.count > 2 * waitingCount { entries = entries.filter { $0.waiter != nil }[...] }
        return waiter
    }
}
