import ConclaveCore

/// The events that a caller wants reported for a descriptor. Errors are always reported.
package struct Interest: OptionSet, Hashable, Sendable {
    package let rawValue: UInt8

    @inlinable
    package init(rawValue: UInt8) { self.rawValue = rawValue }

    @inlinable package static var readable: Interest { Interest(rawValue: 1) }
    @inlinable package static var writable: Interest { Interest(rawValue: 2) }
}

/// The events that have occurred on a descriptor.
///
/// `isWritable` and the similar properties test bits directly, because the generic `OptionSet` operations are not
/// specialised across modules.
package struct Readiness: OptionSet, Hashable, Sendable {
    package let rawValue: UInt8

    @inlinable
    package init(rawValue: UInt8) { self.rawValue = rawValue }

    /// Bytes, a new connection or the end of the stream are waiting.
    @inlinable package static var readable: Readiness { Readiness(rawValue: 1) }
    @inlinable package static var writable: Readiness { Readiness(rawValue: 2) }
    /// The descriptor has a pending error or, on Linux, is shut down in both directions. This is reported at least once
    /// regardless of the interest. Linux repeats it until the descriptor is removed.
    @inlinable package static var broken: Readiness { Readiness(rawValue: 4) }

    @inlinable package var isReadable: Bool { rawValue & 1 != 0 }
    @inlinable package var isWritable: Bool { rawValue & 2 != 0 }
    @inlinable package var isBroken: Bool { rawValue & 4 != 0 }
}

/// One event found by ``Poller/wait(until:)``.
package struct PollEvent: Equatable, Sendable {
    /// The key with which the descriptor was registered.
    package let key: UInt64
    package let readiness: Readiness

    package init(key: UInt64, readiness: Readiness) {
        self.key = key
        self.readiness = readiness
    }
}

/// Waits for many descriptors at once, level-triggered. Only one thread may use a poller, except for its ``waker``.
package protocol Poller: ~Copyable {
    init() throws(SystemError)
    mutating func add(_ descriptor: FileDescriptor, key: UInt64, interest: Interest) throws(SystemError)
    mutating func update(
        _ descriptor: FileDescriptor, key: UInt64, from old: Interest, to interest: Interest
    ) throws(SystemError)
    /// Unregisters a descriptor. Call this before closing the descriptor.
    mutating func remove(_ descriptor: FileDescriptor, interest: Interest)
    /// Waits until a descriptor is ready, the ``waker`` is signalled, or the deadline passes. The deadline's clock
    /// keeps counting during a suspend. Does not block if the deadline is in the past. May return early and without
    /// events.
    mutating func wait(until deadline: Instant) throws(SystemError)
    /// How many events the last wait found; at most ``maximumEvents``.
    var eventCount: Int { get }
    func event(at index: Int) -> PollEvent
    /// Ends a wait, from any thread.
    var waker: EventWakeup { get }
    func close()
}

extension Poller where Self: ~Copyable {
    /// The most events that one wait takes, so that one turn of a loop is bounded.
    package static var maximumEvents: Int { 256 }
}

#if os(Linux)
package typealias SystemPoller = Epoll
#else
package typealias SystemPoller = Kqueue
#endif
