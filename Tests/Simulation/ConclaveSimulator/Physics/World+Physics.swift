import ConclaveCore

/// What ``Physics`` does to connections and processes.
extension World {
    /// What arrives in one piece on a link with a limit.
    private static let segmentBytes = 1_024

    /// The process is busy: it is told nothing meanwhile.
    package mutating func work(nanoseconds: Int64) {
        guard let physics = options.physics, nanoseconds > 0 else { return }
        let elapsed = nanoseconds * 100 / physics.processorPercent
        processes[current].pausedUntil = max(processes[current].pausedUntil, time) + elapsed
        processes[current].waitedNanoseconds += elapsed - nanoseconds
    }

    /// For how long the process has waited for a processor so far.
    package var processorWaitMilliseconds: Int64 { processes[current].waitedNanoseconds / 1_000_000 }

    /// The process is about to be woken. One that starves waits nearly all the time.
    mutating func starve(_ process: Int) {
        guard time < processes[process].starvedUntil, time > processes[process].pausedUntil + 2_000_000 else { return }
        let wait = 150_000_000 + networkRandom.below(100_000_000)
        processes[process].waitedNanoseconds += time + wait - max(processes[process].pausedUntil, time - wait)
        processes[process].pausedUntil = time + wait
    }

    /// What the distance adds to the way from one process to another.
    func distance(_ from: Int, _ to: Int) -> Int64 {
        guard let physics = options.physics, physics.isApart(from, to) else { return 0 }
        return physics.roundTripMilliseconds * 500_000
    }

    /// Sends bytes in segments, each when the link is free, if it has a limit.
    /// - Returns: whether it has.
    mutating func sendSlowly(_ bytes: [UInt8], to end: Int, arrival: Int64) -> Bool {
        let (from, to) = (Int(ends[end ^ 1].process), Int(ends[end].process))
        guard let physics = options.physics, physics.bitsPerSecond != nil, max(from, to) < options.servers,
            physics.isApart(from, to)
        else { return false }
        for start in stride(from: 0, to: bytes.count, by: Self.segmentBytes) {
            let segment = Array(bytes[start..<min(start + Self.segmentBytes, bytes.count)])
            // Heartbeats and small writes are as long as in life.
            let cost =
                physics.nanoseconds(forBytes: segment.count)
                / Int64(bytes.count < Self.segmentBytes ? Physics.scale : 1)
            enqueue(segment, at: max(arrival, ends[end].lastArrival) + cost, to: end)
        }
        return true
    }

    /// A proxy accepts a connection, and makes one of its own to the server: that takes a round trip and a half.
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
