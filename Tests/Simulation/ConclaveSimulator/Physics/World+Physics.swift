import ConclaveCore

/// The effects of ``Physics`` on connections and processes.
extension World {
    /// The number of bytes that arrive in one piece on a link with limited bandwidth.
    private static let segmentBytes = 1_024

    /// Keeps the current process busy for this much processor time. It receives no events meanwhile.
    package mutating func work(nanoseconds: Int64) {
        guard let physics = options.physics, nanoseconds > 0 else { return }
        let elapsed = nanoseconds * 100 / physics.processorPercent
        processes[current].pausedUntil = max(processes[current].pausedUntil, time) + elapsed
        processes[current].waitedNanoseconds += elapsed - nanoseconds
    }

    /// For how long the process has waited for a processor so far.
    package var processorWaitMilliseconds: Int64 { processes[current].waitedNanoseconds / 1_000_000 }

    /// Called before a process is woken. If the process is being starved, this makes it wait nearly all the time.
    mutating func starve(_ process: Int) {
        guard time < processes[process].starvedUntil, time > processes[process].pausedUntil + 2_000_000 else { return }
        let wait = 150_000_000 + networkRandom.below(100_000_000)
        processes[process].waitedNanoseconds += time + wait - max(processes[process].pausedUntil, time - wait)
        processes[process].pausedUntil = time + wait
    }

    /// Returns the delay that the distance between two processes adds to a message.
    func distance(_ from: Int, _ to: Int) -> Int64 {
        guard let physics = options.physics, physics.isApart(from, to) else { return 0 }
        return physics.roundTripMilliseconds * 500_000
    }

    /// If the link has limited bandwidth, sends the bytes in segments, each as soon as the link is free.
    /// - Returns: whether the link is limited, and the bytes were therefore sent.
    mutating func sendSlowly(_ bytes: [UInt8], to end: Int, arrival: Int64) -> Bool {
        let (from, to) = (Int(ends[end ^ 1].process), Int(ends[end].process))
        guard let physics = options.physics, physics.bitsPerSecond != nil, max(from, to) < options.servers,
            physics.isApart(from, to)
        else { return false }
        for start in stride(from: 0, to: bytes.count, by: Self.segmentBytes) {
            let segment = Array(bytes[start..<min(start + Self.segmentBytes, bytes.count)])
            // Heartbeats and small writes have their real size, so their cost is not scaled.
            let cost =
                physics.nanoseconds(forBytes: segment.count)
                / Int64(bytes.count < Self.segmentBytes ? Physics.scale : 1)
            enqueue(segment, at: max(arrival, ends[end].lastArrival) + cost, to: end)
        }
        return true
    }

    /// Returns for how long links with limited bandwidth will still be busy with what this server has sent to others.
    func lag(behind server: Int) -> Int64 {
        guard options.physics?.bitsPerSecond != nil else { return 0 }
        return ends.indices.reduce(0) { longest, end in
            let to = Int(ends[end].process)
            guard ends[end].state == .open, to < options.servers, ends[end ^ 1].process == server else {
                return longest
            }
            return max(longest, ends[end].lastArrival - time - distance(server, to))
        }
    }

    /// Lets a proxy accept a connection and open its own connection to the server, which takes one and a half round
    /// trips.
    /// - Returns: whether there is a proxy.
    mutating func acceptByProxy(_ link: Link) -> Bool {
        guard options.physics?.hasProxies == true else { return false }
        let other = link.end ^ 1
        ends[other].state = .dialling
        queue.plan(.dialSucceeds, link.end, stamp: link.generation, at: time + 50_000)
        queue.plan(
            .connectArrives, other, stamp: link.generation, at: time + 3 * delay(current, Int(ends[other].process)))
        return true
    }

    mutating func proxyArrives(at end: Int, stamp: UInt32) {
        let (from, to) = (Int(ends[end ^ 1].process), Int(ends[end].process))
        guard processes[to].isUp, processes[to].listening & (1 << lines[end >> 1].port.rawValue) != 0 else {
            ends[end].state = .closed
            ends[end].discard()
            endOther(of: end, after: delay(to, from))
            return recycle(end >> 1)
        }
        ends[end].state = .open
        queue.plan(.accepted, end, stamp: stamp, at: time)
        planDelivery(to: end)
    }
}
