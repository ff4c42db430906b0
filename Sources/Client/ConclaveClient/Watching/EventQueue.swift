import ConclaveCore
import Synchronization

/// Buffers the events of a persistent watch until they are read, and suspends readers while it is empty. The buffer has
/// a memory limit.
final class EventQueue: Sendable {
    enum Next {
        case event(WatchEvent)
        case ended(WatchFailure)
        case cancelled
    }

    private let limitBytes: Int

    /// Creates a queue whose unread events may use up to `limitBytes`, as estimated by ``cost(of:)``.
    init(limitBytes: Int) { self.limitBytes = limitBytes }

    /// Estimates an event's memory in bytes: its path, plus its array slot, one slot of spare capacity and the
    /// allocator's overhead.
    static func cost(of event: WatchEvent) -> Int { event.path.utf8.count + 96 }

    private struct State {
        var events: [WatchEvent] = []
        var head = 0
        /// The estimated memory of all unread events.
        var bytes = 0
        var failure: WatchFailure?
        // The waiting readers, oldest first. Only the code that removes a continuation under the lock resumes it, so
        // each is resumed once.
        var readers: [(number: UInt64, waiter: UnsafeContinuation<Next, Never>)] = []
        var cancelled: Set<UInt64> = []
        var nextReader: UInt64 = 0
        var observer: (@Sendable () -> Void)?

        mutating func take() -> Next? {
            if head < events.count {
                defer {
                    head += 1
                    if head == events.count {
                        events.removeAll(keepingCapacity: events.capacity < 1_024)
                        head = 0
                    } else if head >= 1_024, head * 2 >= events.count {
                        events.removeFirst(head)
                        head = 0
                    }
                }
                bytes -= EventQueue.cost(of: events[head])
                return .event(events[head])
            }
            return failure.map { .ended($0) }
        }
    }

    private let state = Mutex(State())

    var isOpen: Bool { state.withLock { $0.failure == nil } }

    /// Delivers or buffers an event. If the event would exceed the memory limit, this ends the queue and returns
    /// `false`.
    func append(_ event: WatchEvent) -> Bool {
        let (reader, hasRoom) = state.withLock { state -> (UnsafeContinuation<Next, Never>?, Bool) in
            guard state.failure == nil else { return (nil, true) }
            if !state.readers.isEmpty { return (state.readers.removeFirst().waiter, true) }
            let bytes = state.bytes + Self.cost(of: event)
            guard bytes <= limitBytes else {
                let count = state.events.count - state.head
                let reason =
                    "the reader is \(count) events behind, more than \(limitBytes) bytes (maximumUnreadEventBytes)"
                state.failure = WatchFailure(code: .throttled, reason: reason)
                return (nil, false)
            }
            state.bytes = bytes
            state.events.append(event)
            return (nil, true)
        }
        reader?.resume(returning: .event(event))
        if reader == nil { notifyObserver() }
        return hasRoom
    }

    /// Ends the queue. Readers still receive the buffered events before the failure.
    func end(_ failure: WatchFailure) {
        let readers = state.withLock { state -> [UnsafeContinuation<Next, Never>] in
            guard state.failure == nil else { return [] }
            state.failure = failure
            defer { state.readers = [] }
            return state.readers.map(\.waiter)
        }
        for reader in readers { reader.resume(returning: .ended(failure)) }
        notifyObserver()
    }

    /// Calls the observer once, as soon as an event is buffered or the queue has ended. This replaces any earlier
    /// observer.
    func whenUnread(_ observer: @escaping @Sendable () -> Void) {
        let isReadable = state.withLock { state in
            state.observer = observer
            return state.head < state.events.count || state.failure != nil
        }
        if isReadable { notifyObserver() }
    }

    private func notifyObserver() { state.withLock { $0.observer.take() }?() }

    /// Returns the same result as ``next()``, or `nil` if that method would have to wait.
    func poll() -> Next? { state.withLock { $0.take() } }

    func next() async -> Next {
        let number = state.withLock { state in
            defer { state.nextReader += 1 }
            return state.nextReader
        }
        defer {
            // The cancellation handler can no longer run, so remove the marker that it has left.
            if Task.isCancelled { state.withLock { _ = $0.cancelled.remove(number) } }
        }
        return await withTaskCancellationHandler {
            await withUnsafeContinuation { (waiter: UnsafeContinuation<Next, Never>) in
                let known = state.withLock { state -> Next? in
                    if state.cancelled.contains(number) { return .cancelled }
                    if let next = state.take() { return next }
                    state.readers.append((number, waiter))
                    return nil
                }
                if let known { waiter.resume(returning: known) }
            }
        } onCancel: {
            let waiter = state.withLock { state -> UnsafeContinuation<Next, Never>? in
                state.cancelled.insert(number)
                guard let index = state.readers.firstIndex(where: { $0.number == number }) else { return nil }
                return state.readers.remove(at: index).waiter
            }
            waiter?.resume(returning: .cancelled)
        }
    }
}
