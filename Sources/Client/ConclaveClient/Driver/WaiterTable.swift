import ConclaveSession

/// Maps pending requests to the tasks that wait for them.
///
/// Requests are numbered in order and mostly complete in order, so nearly all fit in a ring indexed by the low bits of
/// the request id. If a slow request still occupies the slot, the new request goes into an overflow dictionary.
struct WaiterTable {
    typealias Waiter = UnsafeContinuation<RequestOutcome, Never>

    private enum Slot {
        case free
        /// The request has been submitted, but its caller has not suspended yet.
        case submitted(RequestID)
        case waiting(RequestID, Waiter)
        /// The outcome arrived before the caller suspended.
        case answered(RequestID, RequestOutcome)
    }

    private var ring: [Slot]
    private var overflow: [RequestID: Slot] = [:]

    init() { ring = Array(repeating: .free, count: 256) }

    private func position(_ id: RequestID) -> Int { Int(truncatingIfNeeded: id.rawValue) & (ring.count - 1) }

    /// Reserves a slot for a submitted request whose caller is about to wait.
    mutating func expect(_ id: RequestID) {
        if case .free = ring[position(id)] {
            ring[position(id)] = .submitted(id)
        } else {
            if overflow.count * 4 >= ring.count, ring.count < 1 << 17 { grow() }
            if case .free = ring[position(id)] {
                ring[position(id)] = .submitted(id)
            } else {
                overflow[id] = .submitted(id)
            }
        }
    }

    /// Stores the caller's continuation until the request completes.
    /// - Returns: the outcome if it has already arrived, in which case the continuation is not stored.
    mutating func park(_ id: RequestID, _ waiter: Waiter) -> RequestOutcome? {
        let position = position(id)
        switch ring[position] {
        case .submitted(let known) where known == id:
            ring[position] = .waiting(id, waiter)
            return nil
        case .answered(let known, let outcome) where known == id:
            ring[position] = .free
            return outcome
        default: break
        }
        switch overflow[id] {
        case .answered(_, let outcome):
            overflow[id] = nil
            return outcome
        default:
            overflow[id] = .waiting(id, waiter)
            return nil
        }
    }

    /// Records the outcome of a request.
    /// - Returns: the continuation to resume, or `nil` if the caller is not waiting yet or has stopped waiting.
    mutating func complete(_ id: RequestID, _ outcome: RequestOutcome) -> Waiter? {
        let position = position(id)
        switch ring[position] {
        case .waiting(let known, let waiter) where known == id:
            ring[position] = .free
            return waiter
        case .submitted(let known) where known == id:
            ring[position] = .answered(id, outcome)
            return nil
        default: break
        }
        switch overflow[id] {
        case .waiting(_, let waiter):
            overflow[id] = nil
            return waiter
        case .submitted: overflow[id] = .answered(id, outcome)
        case .answered, .free, nil: break
        }
        return nil
    }

    /// The number of requests in the table.
    var count: Int { ring.count { if case .free = $0 { false } else { true } } + overflow.count }

    private mutating func grow() {
        let slots = ring + Array(overflow.values)
        ring = Array(repeating: .free, count: ring.count * 2)
        overflow = [:]
        for slot in slots {
            let id: RequestID
            switch slot {
            case .free: continue
            case .submitted(let number), .waiting(let number, _), .answered(let number, _): id = number
            }
            if case .free = ring[position(id)] { ring[position(id)] = slot } else { overflow[id] = slot }
        }
    }
}
