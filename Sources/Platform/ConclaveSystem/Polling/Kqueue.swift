#if canImport(Darwin)
import ConclaveCore
import ConclaveLibC

/// The poller for Darwin: level-triggered kqueue(2), with one filter for reading and one for writing.
///
/// kqueue reports errors only through a filter. A descriptor with an empty interest therefore keeps an edge-triggered
/// read filter, and only the errors from that filter are passed on.
///
/// The timeout of kevent(2) stops while the machine is suspended. Each wait is therefore limited to one second, so that
/// a deadline that passes during a suspend is noticed within a second of resuming.
package struct Kqueue: Poller, ~Copyable {
    private let queue: FileDescriptor
    package let waker: EventWakeup
    private let events: UnsafeMutablePointer<kevent>
    package private(set) var eventCount = 0

    private static let wakeKey = UInt64.max
    private static let longestWaitNanoseconds: Int64 = 1_000_000_000

    package init() throws(SystemError) {
        let number = kqueue()
        guard number >= 0 else { throw SystemError("kqueue") }
        let queue = FileDescriptor(rawValue: number)
        do throws(SystemError) {
            try queue.setCloseOnExec()
            let waker = try EventWakeup()
            do throws(SystemError) {
                try Self.change(queue, waker.descriptor, Int16(EVFILT_READ), UInt16(EV_ADD), Self.wakeKey)
            } catch {
                waker.close()
                throw error
            }
            self.queue = queue
            self.waker = waker
        } catch {
            queue.close()
            throw error
        }
        events = .allocate(capacity: Self.maximumEvents)
        events.initialize(repeating: kevent(), count: Self.maximumEvents)
    }

    package mutating func add(_ descriptor: FileDescriptor, key: UInt64, interest: Interest) throws(SystemError) {
        try replaceFilters(of: descriptor, key: key, from: nil, to: interest)
    }

    package mutating func update(
        _ descriptor: FileDescriptor, key: UInt64, from old: Interest, to interest: Interest
    ) throws(SystemError) {
        try replaceFilters(of: descriptor, key: key, from: old, to: interest)
    }

    package mutating func remove(_ descriptor: FileDescriptor, interest: Interest) {
        // The call fails only if the filter is not registered, which is the desired state anyway.
        try? replaceFilters(of: descriptor, key: 0, from: interest, to: nil)
    }

    /// Changes a descriptor's filters from one interest to another. An interest of `nil` means not registered at all.
    private func replaceFilters(
        of descriptor: FileDescriptor, key: UInt64, from old: Interest?, to new: Interest?
    ) throws(SystemError) {
        let reading = Int16(EVFILT_READ)
        // EV_ADD cannot make an edge-triggered filter level-triggered again, so the filter must be deleted first.
        if old?.isEmpty == true { try Self.change(queue, descriptor, reading, UInt16(EV_DELETE), key) }
        for (part, filter) in [(Interest.readable, reading), (.writable, Int16(EVFILT_WRITE))] {
            if new?.contains(part) == true {
                try Self.change(queue, descriptor, filter, UInt16(EV_ADD), key)
            } else if old?.contains(part) == true {
                try Self.change(queue, descriptor, filter, UInt16(EV_DELETE), key)
            }
        }
        if new?.isEmpty == true { try Self.change(queue, descriptor, reading, UInt16(EV_ADD | EV_CLEAR), key) }
    }

    package mutating func wait(until deadline: Instant) throws(SystemError) {
        let (difference, overflow) = deadline.nanoseconds.subtractingReportingOverflow(SystemClock.now().nanoseconds)
        let nanoseconds = overflow ? Self.longestWaitNanoseconds : max(0, min(difference, Self.longestWaitNanoseconds))
        var time = timespec(tv_sec: Int(nanoseconds / 1_000_000_000), tv_nsec: Int(nanoseconds % 1_000_000_000))
        let found = kevent(queue.rawValue, nil, 0, events, Int32(Self.maximumEvents), &time)
        guard found >= 0 else {
            eventCount = 0
            guard Errno.current == .interrupted else { throw SystemError("kevent") }
            return
        }
        eventCount = Int(found)
        dropOwnEvents()
    }

    private mutating func dropOwnEvents() {
        var index = 0
        while index < eventCount {
            if Self.key(of: events[index]) == Self.wakeKey {
                waker.clear()
            } else if !Self.readiness(of: events[index]).isEmpty {
                index += 1
                continue
            }
            eventCount -= 1
            events[index] = events[eventCount]
        }
    }

    package func event(at index: Int) -> PollEvent {
        precondition(index < eventCount, "kevent \(index) of \(eventCount)")
        return PollEvent(key: Self.key(of: events[index]), readiness: Self.readiness(of: events[index]))
    }

    package func close() {
        queue.close()
        waker.close()
    }

    deinit {
        events.deallocate()
    }

    private static func key(of event: kevent) -> UInt64 { UInt64(UInt(bitPattern: event.udata)) }

    private static func readiness(of event: kevent) -> Readiness {
        // EV_EOF alone is an orderly end, which the reader discovers by reading. The socket is broken only if `fflags`
        // also holds an error.
        let failure: Readiness = event.flags & UInt16(EV_EOF) != 0 && event.fflags != 0 ? .broken : []
        guard event.flags & UInt16(EV_CLEAR) == 0 else { return failure }
        return failure.union(event.filter == Int16(EVFILT_WRITE) ? .writable : .readable)
    }

    private static func change(
        _ queue: FileDescriptor, _ descriptor: FileDescriptor, _ filter: Int16, _ flags: UInt16, _ key: UInt64
    ) throws(SystemError) {
        var change = kevent(
            ident: UInt(descriptor.rawValue), filter: filter, flags: flags, fflags: 0, data: 0,
            udata: UnsafeMutableRawPointer(bitPattern: UInt(key)))
        guard kevent(queue.rawValue, &change, 1, nil, 0, nil) >= 0 else { throw SystemError("kevent") }
    }
}
#endif
