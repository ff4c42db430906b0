/// The future events, ordered by time. Events with the same time keep the order in which they were scheduled.
///
/// The queue is a 4-ary heap of plain values. Times are nanoseconds of true time.
package struct EventQueue: Sendable {
    /// An event without its time: 12 bytes, no references.
    package struct Event: Sendable, Equatable {
        package enum Kind: UInt8, Sendable {
            /// Bytes, or the close of a connection, arrive at one end of a link.
            case delivery
            /// A connection request arrives at the dialled machine.
            case connectArrives
            /// A server learns of a connection.
            case accepted
            /// The dialler learns that the connection is established.
            case dialSucceeds
            case dialFails
            /// A reset arrives in answer to data that was sent to an end that is gone.
            case bounced
            /// A socket that was full has room again.
            case drained
            case timer
            /// The storage thread completes its oldest operation.
            case storage
            case fault
            case faultEnds
            case restart
            /// A planned crash, shortly after a start.
            case crash
            case phase
            /// A rollout restarts its next host.
            case rollout
        }

        package var kind: Kind
        /// The index of a process, of a link's end or of a fault, depending on the kind.
        package var index: Int32
        /// The incarnation or generation for which the event was scheduled. The event is ignored if that has changed
        /// since.
        package var stamp: UInt32
    }

    package struct Planned: Sendable {
        package var time: Int64
        package var serial: UInt64
        package var event: Event

        @inline(__always)
        func isBefore(_ other: Planned) -> Bool {
            time < other.time || (time == other.time && serial < other.serial)
        }
    }

    private var heap: [Planned] = []
    private var serial: UInt64 = 0

    package var count: Int { heap.count }

    /// The time of the earliest event.
    package var nextTime: Int64? { heap.first?.time }

    package init() {}

    package mutating func plan(_ kind: Event.Kind, _ index: Int, stamp: UInt32, at time: Int64) {
        serial += 1
        insert(Planned(time: time, serial: serial, event: Event(kind: kind, index: Int32(index), stamp: stamp)))
    }

    /// Postpones an event. It keeps its serial number, so it precedes events at the new time that were scheduled after
    /// it.
    package mutating func postpone(_ planned: Planned, to time: Int64) {
        var later = planned
        later.time = time
        insert(later)
    }

    private mutating func insert(_ planned: Planned) {
        heap.append(planned)
        var hole = heap.count - 1
        while hole > 0 {
            let parent = (hole - 1) >> 2
            guard planned.isBefore(heap[parent]) else { break }
            heap[hole] = heap[parent]
            hole = parent
        }
        heap[hole] = planned
    }

    package mutating func next() -> Planned? {
        guard let last = heap.popLast() else { return nil }
        guard let first = heap.first else { return last }
        let count = heap.count
        var hole = 0
        while true {
            let firstChild = hole << 2 + 1
            guard firstChild < count else { break }
            var smallest = firstChild
            var child = firstChild + 1
            let end = min(firstChild + 4, count)
            while child < end {
                if heap[child].isBefore(heap[smallest]) { smallest = child }
                child += 1
            }
            guard heap[smallest].isBefore(last) else { break }
            heap[hole] = heap[smallest]
            hole = smallest
        }
        heap[hole] = last
        return first
    }
}
