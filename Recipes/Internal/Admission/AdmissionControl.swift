import ConclaveCore

/// Decides when the calls that one session makes at one path may send their requests, so that overload does not lower
/// the throughput and a backlog drains.
///
/// In a first-come queue that is overloaded, every call waits for nearly its whole timeout, and the calls that give up
/// cost the servers as much as those that succeed. Two rules prevent that. A call that they hold back waits in the
/// client, where it costs no request.
///
/// 1. As in every recipe, no call begins while a cleanup is pending at the path; see ``PendingCleanup``.
/// 2. While calls give up in quick succession, only a limited number are active at once. The limit is halved when an
///    active call gives up, and grows with the backlog when one succeeds. It does not apply to a call that has more than
///    twice as much time as the last abandoned call had, because that call's failure says nothing about its chances.
///
/// **Why the limit does not sustain an overload.** It never shrinks because a call was slow, or gave up while it was
/// held back. A call that has lost much of its time that way is not sent beside others, so it cannot halve the limit
/// either. As long as the calls that are sent succeed, the limit therefore grows until no call is held back. If they
/// fail because a lock's holder is slow, the limit ends; see ``metSlowHolder(admittedAt:)``.
///
/// Calls are admitted in order of arrival. During an overload, however, a call that would probably give up too is passed
/// over in favour of one with a later deadline; see ``nextPromising(now:)``.
///
/// **Why this is safe.** Admission only delays a call's first request, which a slow network could do as well. It cannot
/// cause a deadlock, because a held-back call waits only for calls that need the same thing; see ``AdmissionGates/Need``.
struct AdmissionControl<Waiter> {
    /// One call of a recipe.
    struct Call {
        let start: Instant
        /// When the call times out, or `nil` if only a cancellation ends its wait.
        let deadline: Instant?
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
    /// Every call before `number` ends before `deadline`, so a search for that deadline or a later one skips them.
    private var passedOver = (number: 0, deadline: Instant.start)
    private var activeCount = 0
    /// Whether the driver has found a pending cleanup at the path, whose end it will report.
    var awaitsCleanup = false
    /// How many calls may be active during an overload.
    private(set) var limit = 1.0
    /// When a call last succeeded or was cleaned up.
    private var lastProgress = Instant.start
    private var lastSuccess = Instant.start
    private var giveUps: (since: Instant, count: Int)?
    private var overloadEnd: Instant?
    /// The time that the last abandoned call had from its start.
    private var patience = Duration.zero
    /// The age at which the last call without a timeout was cancelled.
    private var cancellationAge: Duration?

    /// Whether no call is waiting, active or being cleaned up.
    var isIdle: Bool { waitingCount + activeCount == 0 && !awaitsCleanup }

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
        guard waitingCount > 0, !awaitsCleanup,
            let index = overloadEnd(now: now) == nil ? entries.startIndex : nextPromising(now: now)
        else { return nil }
        activeCount += 1
        return remove(at: index)
    }

    // MARK: - Ending

    /// Ends an active call that has succeeded.
    ///
    /// The limit grows at a pace that makes room for all held-back calls within a period, or within their timeout if
    /// that is longer. The pace does not depend on the number of successes, because those are few if each call must
    /// wait for another client's turn.
    mutating func succeeded(now: Instant) {
        activeCount -= 1
        lastSuccess = now
        let last = exchange(&lastProgress, with: now)
        guard waitingCount > 0, now > last else { return }
        limit += Double(waitingCount) * min(1, now.duration(since: last) / max(Self.period, patience))
    }

    /// Ends an active call that has failed or has nothing to clean up, which says nothing about the load.
    mutating func ended() { activeCount -= 1 }

    /// Ends an active call that has given up.
    mutating func abandoned(_ call: Call, now: Instant) {
        activeCount -= 1
        limit = max(1, limit / 2)
        patience = min(now, call.deadline ?? now).duration(since: call.start)
        gaveUp(call, now: now)
    }

    /// Ends an active call that has given up directly behind the holder, which does not count as a give-up.
    ///
    /// If no call has succeeded since this call's admission, the holder is probably too slow for the calls' timeouts.
    /// The held-back calls would then keep giving up whatever the limit is, and must not prolong an overload. The time
    /// before the admission does not count, because a held-back call is usually admitted by a success.
    mutating func metSlowHolder(admittedAt admission: Instant) {
        activeCount -= 1
        if lastSuccess <= admission { (overloadEnd, giveUps) = (nil, nil) }
    }

    mutating func cleanedUp(now: Instant) { (awaitsCleanup, lastProgress) = (false, now) }

    // MARK: - Private parts

    private func hasRoom(now: Instant) -> Bool {
        !awaitsCleanup && (activeCount < Int(limit) || overloadEnd(now: now) == nil)
    }

    /// Returns the index of the call to admit during an overload, or `nil` if all must go on waiting.
    ///
    /// The only candidate is the first call that has three quarters of ``patience`` left, or as much time as the newest
    /// call. Every call that it passes over therefore has an earlier deadline.
    private mutating func nextPromising(now: Instant) -> Int? {
        let enough = now.advanced(by: patience * 3 / 4)
        let index = firstIndex(lastingUntil: min(enough, deadline(at: entries.endIndex - 1, now: now)), now: now)
        let call = entries[index].call
        if activeCount == 0 || expectedEnd(of: call) > now.advanced(by: patience * 2) { return index }
        let isLate = deadline(at: index, now: now) < enough && now.duration(since: call.start) > patience / 4
        return hasRoom(now: now) && !isLate ? index : nil
    }

    /// Returns the index of the first held-back call whose deadline is at least `least`, as that of the newest must be.
    private mutating func firstIndex(lastingUntil least: Instant, now: Instant) -> Int {
        let (oldest, newest) = (entries.startIndex, entries.endIndex - 1)
        guard deadline(at: oldest, now: now) < least else { return oldest }
        let first = least >= passedOver.deadline ? min(index(from: passedOver.number), newest) : oldest
        let found = (first..<newest).first { entries[$0].waiter != nil && deadline(at: $0, now: now) >= least }
        passedOver = (entries[found ?? newest].number, least)
        return found ?? newest
    }

    /// A call without a timeout is expected to be cancelled at the same age as the last such call.
    private func expectedEnd(of call: Call) -> Instant {
        call.deadline ?? cancellationAge.map(call.start.advanced(by:)) ?? .distantFuture
    }

    /// A call without a timeout that has outlived its expected end has no deadline, so it cannot starve.
    private func deadline(at index: Int, now: Instant) -> Instant {
        let (call, end) = (entries[index].call, expectedEnd(of: entries[index].call))
        return call.deadline == nil && end < now ? .distantFuture : end
    }

    private mutating func gaveUp(_ call: Call, now: Instant) {
        if call.deadline == nil { cancellationAge = now.duration(since: call.start) }
        let recent = giveUps.flatMap { now.duration(since: $0.since) < Self.period ? $0 : nil }
        let count = (recent?.count ?? 0) + 1
        giveUps = (recent?.since ?? now, count)
        guard count >= RecipeLimits.giveUps.value else { return }
        if overloadEnd(now: now) == nil { limit = max(1, Double(activeCount) / 2) }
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
