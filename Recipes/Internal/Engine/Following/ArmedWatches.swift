import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// The one-shot watches that an attempt has set and whose events it has not consumed yet.
///
/// The cost of a wait does not depend on the number of watches, because a watch that fires puts its slot into an inbox.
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

    /// The watches, in reusable slots. Unlike a dictionary, an array releases them in a deterministic order.
    private var entries: [Entry?] = []
    private var free: [Int] = []
    private var places: [Key: Int] = [:]
    private var lastNumber: UInt64 = 0
    private let inbox = WatchInbox()

    /// Adds a watch, replacing any earlier watch of the same kind on the same path.
    mutating func arm(_ watch: Watch, _ kind: Kind) {
        let key = Key(kind: kind, path: NodeName(watch.path))
        lastNumber += 1
        let place = places[key] ?? free.popLast() ?? entries.count
        if place == entries.count { entries.append(nil) }
        entries[place] = Entry(key: key, number: lastNumber, watch: watch)
        places[key] = place
        watch.whenSettled { [inbox, number = lastNumber] in inbox.put((place, number)) }
    }

    /// A callback that ends a wait although no watch has fired.
    var waker: @Sendable () -> Void { { [inbox] in inbox.put((0, Self.wakeNumber)) } }

    private static var wakeNumber: UInt64 { 0 }

    /// Removes and returns a watch, so that the caller can wait for it elsewhere.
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

    /// Waits until a watch fires or `limit` passes. The watch that fired is removed.
    ///
    /// - Returns: the watch's path, `wakePath` if ``waker`` was called, or `nil` on a timeout.
    mutating func wait(
        upTo limit: Duration?, on runtime: any ClientRuntime, whenWoken wakePath: String
    ) async throws(ZooKeeperError) -> String? {
        let deadline = limit.map { runtime.now.advanced(by: $0) }
        while true {
            guard let (place, number) = try await inbox.next(by: deadline, on: runtime) else { return nil }
            if number == Self.wakeNumber { return wakePath }
            // A different number means that the watch in this slot was replaced, so the event is stale.
            guard entries[place]?.number == number, let entry = take(at: place) else { continue }
            _ = try await entry.watch.fired()
            return entry.key.path.text
        }
    }
}

/// A thread-safe queue of the slots and numbers of fired watches, with a single reader.
final class WatchInbox: Sendable {
    typealias Fired = (place: Int, number: UInt64)

    private struct State {
        var fired: [Fired] = []
        var reader: OneShot<Void>?
    }

    private let state = Mutex(State())

    /// Appends a fired watch and wakes the reader. It may be called on any thread.
    func put(_ watch: Fired) {
        state.withLock { state in
            state.fired.append(watch)
            return state.reader.take()
        }?.fire(())
    }

    /// Returns the next fired watch, or `nil` at the deadline. A queued watch is returned even after the deadline.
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

    /// Waits for `signal`, and returns whether it fired before the deadline.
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
                    try await runtime.wait(until: deadline)
                    return false
                }
                defer { group.cancelAll() }
                return try await group.next() ?? false
            }
        } catch {
            // The wait and the sleep throw only on cancellation.
            throw ZooKeeperError(.cancelled)
        }
    }
}
