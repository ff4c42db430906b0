import ConclaveCore

/// How connections are established and lost. This part of the network acts without a call from a process.
extension World {
    /// Handles a connection request at the dialled machine. The process on that machine learns of the connection later.
    mutating func connectArrives(at end: Int, stamp: UInt32) {
        let line = end >> 1
        let own = end ^ 1
        guard ends[end].state != .dialling else { return proxyArrives(at: end, stamp: stamp) }
        guard ends[own].state == .dialling, ends[end].state == .unused else { return }
        let (from, to) = (Int(ends[own].process), Int(ends[end].process))
        guard processes[to].isMachineUp, !reach.isCut(from, to), !reach.isCut(to, from) else {
            let retry = time + options.network.connectRetryMilliseconds * 1_000_000
            if retry < lines[line].dialDeadline {
                queue.plan(.connectArrives, end, stamp: stamp, at: retry)
            } else {
                queue.plan(.dialFails, own, stamp: stamp, at: max(time, lines[line].dialDeadline))
            }
            return
        }
        let answer = time + delay(to, from)
        guard processes[to].isUp, processes[to].listening & (1 << lines[line].port.rawValue) != 0 else {
            queue.plan(.dialFails, own, stamp: stamp, at: answer)
            return
        }
        ends[end].state = .open
        // No data may arrive before the dialler has learned that the connection is established.
        ends[own].lastArrival = answer
        queue.plan(.accepted, end, stamp: stamp, at: time)
        queue.plan(.dialSucceeds, own, stamp: stamp, at: answer)
    }

    /// - Returns: whether the process must be notified.
    mutating func completeDial(of end: Int, succeeded: Bool) -> Bool {
        guard ends[end].state == .dialling else { return false }
        if succeeded {
            ends[end].state = .open
            planDelivery(to: end)
        } else {
            ends[end].state = .closed
            recycle(end >> 1)
        }
        return true
    }

    /// Handles data that was sent to a peer that is gone. If the peer's machine is up, it answers with a reset;
    /// otherwise nothing answers.
    /// - Returns: whether the sender must be notified.
    mutating func bounce(to end: Int) -> Bool {
        let (own, other) = (Int(ends[end].process), Int(ends[end ^ 1].process))
        guard ends[end].state == .open, processes[other].isMachineUp, !reach.isCut(own, other),
            !reach.isCut(other, own)
        else { return false }
        ends[end].state = .closed
        ends[end].discard()
        return true
    }

    /// Resets a connection at both ends. Data in flight is lost.
    mutating func reset(line: Int) {
        guard ends[line * 2].state == .open, ends[line * 2 + 1].state == .open else { return }
        for end in [line * 2, line * 2 + 1] {
            ends[end].discard()
            ends[end].lastArrival = time
            // Each end sees the reset as if its peer had closed the connection.
            endOther(of: end ^ 1, after: networkRandom.below(1_000_000))
        }
    }

    /// Drops all connections of a process that has ended.
    ///
    /// - Parameter silently: whether the peers get no notice, because the machine has lost power.
    mutating func loseConnections(of process: Int, silently: Bool) {
        for end in ends.indices where Int(ends[end].process) == process {
            guard ends[end].state == .open || ends[end].state == .dialling else { continue }
            let wasDialling = ends[end].state == .dialling
            ends[end].state = .closed
            ends[end].discard()
            if !silently || wasDialling {
                // If the process left data unread, its machine answers with a reset, which drops the data in flight.
                if networkRandom.chance(perMille: 300) { ends[end ^ 1].discard() }
                endOther(of: end, after: delay(process, Int(ends[end ^ 1].process)))
            }
            recycle(end >> 1)
        }
    }

    /// Returns the lines that are open at both ends, in order. If `process` is given, only its lines are returned.
    func openLines(of process: Int? = nil) -> [Int] {
        lines.indices.filter { line in
            let (first, second) = (ends[line * 2], ends[line * 2 + 1])
            guard first.state == .open, second.state == .open else { return false }
            guard let process else { return true }
            return Int(first.process) == process || Int(second.process) == process
        }
    }
}
