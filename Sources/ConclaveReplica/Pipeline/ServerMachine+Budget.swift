import ConclaveCore
import ConclaveTree
import ConclaveWire

/// Which requests are taken in this turn of the loop; see ``TurnBudget``.
extension ServerMachine {
    /// Whether a request is taken now. If not, its connection is not read until its turn has come, or its writes are answered.
    @inline(__always)
    mutating func admits(_ frame: Range<Int>, _ slot: Int) -> Bool {
        guard budget.isLimited else { return true }
        if !budget.isCharging { budget.beginRun(slots[slot].share) }
        return budget.hasRoom && slots[slot].waiting.isEmpty || weighs(frame, slot, hasRoom: budget.hasRoom)
    }

    private mutating func weighs(_ frame: Range<Int>, _ slot: Int, hasRoom: Bool) -> Bool {
        var reader = ByteReader(slots[slot].decoder.buffer, in: frame)
        // Whoever takes it closes the connection.
        guard let header = try? RequestHeader(from: &reader) else { return true }
        let isQueued = !slots[slot].waiting.isEmpty && !header.operation.needsQuorum && header.xid >= 0
        if hasRoom, !isQueued { return true }
        let cost = Self.cost(of: header.operation, bytes: frame.count) + costOfAnswer(header.operation, &reader, slot)
        guard hasRoom || budget.letsPass(cost) else {
            slots[slot].delay = .untilTurn
            budget.postpone(slots[slot].id)
            return false
        }
        guard isQueued, !budget.queues(cost) else { return true }
        slots[slot].delay = .untilAnswered
        return false
    }

    /// Begins a turn, and gives it to the connections that have waited longest.
    mutating func beginTurn() {
        budget.beginTurn()
        if let zxid = uncommitted.take() { committed(through: zxid, at: Moment(now, wall)) }
        for _ in 0..<budget.waitingCount {
            guard let id = budget.nextWaiting() else { return }
            guard let slot = slotIndex[id] else { continue }
            slots[slot].delay = .none
            process(slot)
            if canProcess(slot) { resumeReading(slot) }
        }
    }

    /// What it costs to read a request.
    @inline(__always)
    static func cost(of operation: OperationCode, bytes: Int) -> Int {
        switch operation {
        case .multi, .multiRead, .setWatches, .setWatches2: TurnBudget.request + bytes * TurnBudget.parsedByte
        default: TurnBudget.request + bytes * TurnBudget.copiedByte
        }
    }

    /// What the tree adds to that, as far as it can be told without doing it.
    private func costOfAnswer(_ operation: OperationCode, _ reader: inout ByteReader, _ slot: Int) -> Int {
        switch operation {
        case .getData, .getChildren, .getChildren2:
            guard let request = try? PathAndFlag(from: &reader) else { return 0 }
            return cost(ofReading: tree.find(reader.bytes.span.extracting(request.path)), isData: operation == .getData)
        case .multiRead:
            // A long one is heavy by its length alone.
            guard reader.remaining < 8_192,
                case .multiRead(let parts)? = try? ClientRequest.decode(operation, from: &reader)
            else { return 0 }
            return parts.reduce(0) { sum, part in
                switch part {
                case .getData(let path, _): sum + cost(ofReading: tree.find(path), isData: true)
                case .getChildren(let path, _): sum + cost(ofReading: tree.find(path), isData: false)
                default: sum
                }
            }
        case .getEphemerals, .closeSession:
            return (slots[slot].session.map(tree.ephemeralCount(of:)) ?? 0) * TurnBudget.ephemeral
        default: return 0
        }
    }

    private func cost(ofReading node: NodeIndex?, isData: Bool) -> Int {
        guard let node else { return 0 }
        return isData ? tree.dataLength(of: node) * TurnBudget.copiedByte : tree.childCount(of: node) * TurnBudget.child
    }
}
