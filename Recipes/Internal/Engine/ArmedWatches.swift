import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// The one-shot watches that an attempt's reads have armed and that have not been heard yet.
///
/// Waiting costs the same however many are armed: a watch that fires leaves its number in the inbox.
struct ArmedWatches: Sendable {
    enum Kind: Hashable, Sendable {
        case data
        case existence
        case children
    }

    private struct Key: Hashable {
        let kind: Kind
        let path: NodeName
    }

    private struct Entry {
        let key: Key
        let number: UInt64
        let watch: Watch
    }

    /// In places of their own: what is dropped at the end is dropped in their order.
    private var entries: [Entry?] = []
    private var free: [Int] = []
    private var places: [Key: Int] = [:]
    private var lastNumber: UInt64 = 0
    private let inbox = WatchInbox()

    /// Keeps a watch in the place of an earlier one of the same kind at the same path.
    mutating func arm(_ watch: Watch, _ kind: Kind) {
        let key = Key(kind: kind, path: NodeName(watch.path))
        lastNumber += 1
        let place = places[key] ?? free.popLast() ?? entries.count
        if place == entries.count { entries.append(nil) }
        entries[place] = Entry(key: key, number: lastNumber, watch: watch)
        places[key] = place
        watch.whenSettled { [inbox, number = lastNumber] in inbox.put((place, number)) }
    }

    /// Wakes whoever waits, without a watch.
    var bell: @Sendable () -> Void { { [inbox] in inbox.put((0, Self.bellNumber)) } }

    private static var bellNumber: UInt64 { 0 }

    /// Hands over a watch to somebody who waits for it elsewhere.
    mutating func take(_ path: String, _ kind: Kind) -> Watch? {
        places[Key(kind: kind, path: NodeName(path))].flatMap { take(at: $0) }?.watch
    }

    private mutating func take(at place: Int) -> Entry? {
        guard let entry = entries[place] else { return nil }
        places[entry.key] = nil
        entries[place] = nil
        free.append(place)
        return entry
    }

    /// Waits until one fires, or the time is over; a watch that is heard is armed no more.
    ///
    /// - Returns: its path, or `rung` for the ``bell``; `nil` when the time is over.
    mutating func wait(
        upTo limit: Duration?, on runtime: any ClientRuntime, whenRung rung: String
    ) async throws(ZooKeeperError) -> String? {
        let deadline = limit.map { runtime.now.advanced(by: $0) }
        while true {
            guard let (place, number) = try await inbox.next(by: deadline, on: runtime) else { return nil }
            if number == Self.bellNumber { return rung }
            // With another number it has been replaced since.
            guard entries[place]?.number == number, let entry = take(at: place) else { continue }
            _ = try await entry.watch.fired()
            return entry.key.path.text
        }
    }
}

/// The watches that have fired, by place and number, in their order, and who waits for the next. One reader.
final class WatchInbox: Sendable {
    typealias Fired = (place: Int, number: UInt64)

    private struct State {
        var fired: [Fired] = []
        var reader: OneShot<Void>?
    }

    private let state = Mutex(State())

    /// Adds a watch; on any thread.
    func put(_ watch: Fired) {
        state.withLock { state in
            state.fired.append(watch)
            return state.reader.take()
        }?.fire(())
    }

    /// The next watch; `nil` when the time is over. What is there already comes first, also after the deadline.
    func next(by deadline: Instant?, on runtime: any ClientRuntime) async throws(ZooKeeperError) -> Fired? {
        while true {
            if Task.isCancelled { throw ZooKeeperError(.cancelled) }
            let (watch, signal) = state.withLock { state -> (Fired?, OneShot<Void>) in
                guard state.fired.isEmpty else { return (state.fired.removeFirst(), OneShot()) }
                let signal = OneShot<Void>()
                state.reader = signal
                return (nil, signal)
            }
            if let watch { return watch }
            guard try await Self.wait(for: signal, by: deadline, on: runtime) else { return nil }
        }
    }

    /// Whether there was a signal before the deadline.
    private static func wait(
        for signal: OneShot<Void>, by deadline: Instant?, on runtime: any ClientRuntime
    ) async throws(ZooKeeperError) -> Bool {
        do {
            guard let deadline else {
                try await signal.wait()
                return true
            }
            guard deadline > runtime.now else { return signal.value != nil }
            return try await withThrowingTaskGroup(of: Bool.self) { group in
                group.addTask {
                    try await signal.wait()
                    return true
                }
                group.addTask {
                    try await runtime.sleep(until: deadline)
                    return false
                }
                defer { group.cancelAll() }
                return try await group.next() ?? false
            }
        } catch {
            // Both can only be cancelled.
            throw ZooKeeperError(.cancelled)
        }
    }
}
