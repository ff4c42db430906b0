import ConclaveCore

/// Connections with the guarantees of TCP: bytes arrive in order until the connection ends, and none is lost or
/// duplicated before that.
///
/// A cut holds bytes back, as retransmission does, and they arrive some time after the cut has been mended. A process
/// that is killed closes its connections, but one that loses power does not. Its peer is left with a half-open
/// connection, and notices this when it sends something after the machine is back.
extension World {
    // MARK: Calls from processes

    /// Dials a server. `dialled(_:)` or `dialFailed(_:)` follows, unless the link is closed first.
    package mutating func dial(_ process: Int, _ port: Port) -> Link {
        let line = takeLine(port)
        let (own, other) = (line * 2, line * 2 + 1)
        ends[own].state = .dialling
        ends[own].process = Int32(current)
        ends[other].state = .unused
        ends[other].process = Int32(process)
        let link = Link(line: line, side: 0, generation: lines[line].generation)
        guard !isMuted else { return link }
        lines[line].dialDeadline = time + options.network.connectTimeoutMilliseconds * 1_000_000
        if !acceptByProxy(link) {
            queue.plan(.connectArrives, other, stamp: link.generation, at: time + delay(current, process))
        }
        note("dials \(process) \(port) as \(link)")
        return link
    }

    /// Sends bytes. Bytes that are sent on a dead connection are lost silently, just as a real socket reports no error
    /// until it is read.
    package mutating func send(_ bytes: [UInt8], on link: Link) {
        guard !isMuted, !bytes.isEmpty, let own = openEnd(link) else { return }
        let other = own ^ 1
        let (from, to) = (Int(ends[own].process), Int(ends[other].process))
        var arrival = time + delay(from, to)
        guard ends[other].state == .open || ends[other].state == .dialling else {
            queue.plan(.bounced, own, stamp: link.generation, at: arrival)
            return
        }
        guard !sendSlowly(bytes, to: other, arrival: arrival) else { return }
        if bytes.count > 1, networkRandom.chance(perMille: options.network.splitsPerMille) {
            let cut = 1 + networkRandom.index(below: bytes.count - 1)
            enqueue(Array(bytes[..<cut]), at: arrival, to: other)
            // The second piece follows the first, so the distance between the sites counts only once.
            arrival += delay(from, to) - distance(from, to)
            enqueue(Array(bytes[cut...]), at: arrival, to: other)
        } else {
            enqueue(bytes, at: arrival, to: other)
        }
    }

    /// Returns whether more can be sent without exceeding the window. If not, `drained(_:)` is called once there is
    /// room.
    package mutating func hasRoom(_ link: Link) -> Bool {
        guard let own = openEnd(link) else { return true }
        guard ends[own ^ 1].incomingBytes > options.network.windowBytes else { return true }
        ends[own ^ 1].senderWaits = true
        return false
    }

    /// Pauses or resumes reading from a connection. While reading is paused, incoming data and the peer's close both
    /// wait.
    package mutating func setReading(_ reads: Bool, on link: Link) {
        guard !isMuted, let own = openEnd(link) else { return }
        ends[own].isPaused = !reads
        planDelivery(to: own)
    }

    /// Closes a connection, or abandons a dial. Data that was already sent still arrives, but incoming data is
    /// discarded.
    package mutating func close(_ link: Link) {
        guard !isMuted, ends.indices.contains(link.end), lines[link.end >> 1].generation == link.generation else {
            return
        }
        let own = link.end
        switch ends[own].state {
        case .unused, .closed: return
        case .dialling, .open: break
        }
        ends[own].state = .closed
        ends[own].discard()
        endOther(of: own, after: delay(Int(ends[own].process), Int(ends[own ^ 1].process)))
        recycle(own >> 1)
    }

    // MARK: Internals

    /// How long a message takes from one process to another.
    mutating func delay(_ from: Int, _ to: Int) -> Int64 {
        let profile = options.network
        var delay = profile.minimumDelayMicroseconds * 1_000 + networkRandom.below(profile.jitterMicroseconds * 1_000)
        if networkRandom.chance(perMille: profile.spikesPerMille) {
            delay += networkRandom.below(profile.spikeMilliseconds * 1_000_000)
        }
        return delay + reach.extraDelay(from, to) + distance(from, to)
    }

    /// Returns the index of the process's own end of the link, or `nil` if that end is not open.
    func openEnd(_ link: Link) -> Int? {
        let end = link.end
        guard end < ends.count, lines[end >> 1].generation == link.generation, ends[end].state == .open else {
            return nil
        }
        return end
    }

    func link(atEnd end: Int) -> Link { Link(line: end >> 1, side: end & 1, generation: lines[end >> 1].generation) }

    private mutating func takeLine(_ port: Port) -> Int {
        if let line = freeLines.popLast() {
            lines[line].port = port
            return line
        }
        lines.append(Line(port: port))
        ends.append(ConnectionEnd())
        ends.append(ConnectionEnd())
        return lines.count - 1
    }

    /// Lets a line be used again once both sides are done with it.
    mutating func recycle(_ line: Int) {
        let (first, second) = (ends[line * 2].state, ends[line * 2 + 1].state)
        guard first == .closed || first == .unused, second == .closed || second == .unused else { return }
        lines[line].generation &+= 1
        ends[line * 2] = ConnectionEnd()
        ends[line * 2 + 1] = ConnectionEnd()
        freeLines.append(line)
    }

    mutating func enqueue(_ bytes: [UInt8], isEnd: Bool = false, at time: Int64, to end: Int) {
        let arrival = max(time, ends[end].lastArrival)
        ends[end].lastArrival = arrival
        ends[end].incoming.append(ConnectionEnd.Chunk(arrival: arrival, bytes: bytes, isEnd: isEnd))
        ends[end].incomingBytes += bytes.count
        planDelivery(to: end)
    }

    mutating func planDelivery(to end: Int) {
        guard !ends[end].isPlanned, !ends[end].isBlocked, !ends[end].isPaused, ends[end].state == .open,
            let first = ends[end].incoming.first
        else { return }
        ends[end].isPlanned = true
        let arrival = max(first.arrival, ends[end].stalledUntil, time)
        queue.plan(.delivery, end, stamp: lines[end >> 1].generation, at: arrival)
    }

    /// Notifies the peer that the connection has ended, after all data that is in flight.
    mutating func endOther(of own: Int, after delay: Int64) {
        let other = own ^ 1
        switch ends[other].state {
        case .unused, .closed: ends[other].state = .closed
        case .dialling, .open: enqueue([], isEnd: true, at: time + delay, to: other)
        }
    }

    /// Takes the next chunk for an end, if the chunk is due and nothing holds it back.
    mutating func takeDelivery(to end: Int) -> ConnectionEnd.Chunk? {
        ends[end].isPlanned = false
        guard ends[end].state == .open, !ends[end].isPaused, let first = ends[end].incoming.first else { return nil }
        if max(first.arrival, ends[end].stalledUntil) > time {
            planDelivery(to: end)
            return nil
        }
        if reach.isCut(Int(ends[end ^ 1].process), Int(ends[end].process)) {
            ends[end].isBlocked = true
            return nil
        }
        guard var chunk = ends[end].incoming.popFirst() else { return nil }
        // Chunks that have already arrived are sometimes merged into one read.
        while !chunk.isEnd, let next = ends[end].incoming.first, !next.isEnd, next.arrival <= time,
            networkRandom.chance(perMille: 600), let more = ends[end].incoming.popFirst()
        {
            chunk.bytes += more.bytes
        }
        ends[end].incomingBytes -= chunk.bytes.count
        if ends[end].senderWaits, ends[end].incomingBytes <= options.network.windowBytes / 2 {
            ends[end].senderWaits = false
            queue.plan(.drained, end ^ 1, stamp: lines[end >> 1].generation, at: time)
        }
        if chunk.isEnd {
            ends[end].state = .closed
            ends[end].discard()
        } else {
            planDelivery(to: end)
        }
        return chunk
    }

    /// Releases the data that was held back on paths that are now mended. Each connection resumes after its own random
    /// delay.
    mutating func releaseBlocked() {
        for end in ends.indices where ends[end].isBlocked {
            let (from, to) = (Int(ends[end ^ 1].process), Int(ends[end].process))
            guard !reach.isCut(from, to) else { continue }
            ends[end].isBlocked = false
            ends[end].stalledUntil = max(ends[end].stalledUntil, time + networkRandom.below(400_000_000))
            planDelivery(to: end)
        }
    }
}
