import ConclaveCore

/// The changes that a fault has made, recorded so that they can be undone.
struct ActiveFault: Sendable {
    var process = 0
    /// The one-way network paths that the fault has cut.
    var cuts: [(from: Int, to: Int)] = []
    /// The one-way network paths that the fault has slowed down, each with its extra delay.
    var delays: [(from: Int, to: Int, by: Int64)] = []
    var globalDelay: Int64 = 0
    var diskDelay: Int64 = 0
    /// The time at which a flapping fault ends for good.
    var until: Int64 = 0
    var isCutNow = true
}

/// Carries out the fault plan.
extension Simulation {
    mutating func begin(fault index: Int) {
        guard phase == .safety else { return }
        let fault = faults[index]
        guard let target = options.physics.map({ aim(fault, $0) }) ?? resolve(fault.target) else { return }
        world.current = target
        let until = min(
            world.time + fault.lastsMilliseconds * 1_000_000, options.safetyMilliseconds * 1_000_000)
        var active = ActiveFault(process: target)
        active.until = until
        world.note("FAULT \(fault.kind) on S\(target + 1), \(fault.lastsMilliseconds) ms")
        let happened: Bool
        switch fault.kind {
        case .cutOneWay, .cutBothWays, .isolate, .isolateFromServers, .deafen, .mute, .split, .bridge, .ring, .flap,
            .isolateClient, .cutClient:
            active.cuts = cuts(fault, target)
            happened = !active.cuts.isEmpty
            for (from, to) in active.cuts { world.reach.cut(from, to) }
        case .slowPath, .slowProcess, .slowNetwork: happened = slow(fault, target, &active)
        case .resetConnection, .resetProcess, .resetEverything, .stallConnection:
            happened = disturb(fault, target, until)
        case .pause, .pauseMost, .pauseClient: happened = pause(fault, target, until)
        case .kill, .killAll, .powerLoss, .powerLossAll, .restartLoop, .killInStorage, .powerLossInStorage,
            .crashInRecovery, .killClient:
            happened = crash(fault, target, until)
        case .emptyDisk where options.isEmbedded || options.hasRollouts:
            happened = loseVolume(of: target, restartAt: until)
        case .flipBit, .cutFile, .loseFile, .emptyDisk, .foreignDisk: happened = damage(fault, target, until)
        case .slowDisk:
            active.diskDelay = (until - world.time) / 20
            world.processes[target].storageDelay += active.diskDelay
            happened = true
        case .stallDisk, .failDisk, .fillDisk, .failReading: happened = hurtDisk(fault, target, until)
        case .drift, .wallForward, .wallBackward: happened = shiftClock(fault, target)
        }
        guard happened else { return }
        world.faultCounts.add(fault.kind)
        if !active.cuts.isEmpty || !active.delays.isEmpty || active.globalDelay != 0 || active.diskDelay != 0 {
            activeFaults[index] = active
            let end = fault.kind == .flap ? world.time + flapTime(fault) : until
            world.queue.plan(.faultEnds, index, stamp: 0, at: end)
        }
    }

    /// Accepts about every second invitation, and aims the fault at the leader or at the client that has invited it.
    mutating func beginInvitedFault() {
        guard phase == .safety, world.time >= nextInvitedFault, world.networkRandom.chance(perMille: 500) else {
            return
        }
        let kind = plan.invited[world.networkRandom.index(below: plan.invited.count)]
        let hitsClient = [.isolateClient, .cutClient, .pauseClient, .killClient].contains(kind)
        let lasts = world.networkRandom.magnitude(hitsClient ? 50...5_000 : 50...1_500)
        let choice = hitsClient ? UInt64(max(0, world.current - options.servers)) : world.networkRandom.next()
        nextInvitedFault = world.time + 500_000_000
        faults.append(
            PlannedFault(
                kind, atMilliseconds: world.time / 1_000_000, lastsMilliseconds: lasts, target: .leader, choice: choice)
        )
        begin(fault: faults.count - 1)
    }

    mutating func end(fault index: Int) {
        guard var active = activeFaults[index] else { return }
        let fault = faults[index]
        world.current = active.process
        if fault.kind == .flap, world.time < active.until, phase == .safety {
            for (from, to) in active.cuts {
                if active.isCutNow { world.reach.mend(from, to) } else { world.reach.cut(from, to) }
            }
            active.isCutNow.toggle()
            activeFaults[index] = active
            world.releaseBlocked()
            world.queue.plan(.faultEnds, index, stamp: 0, at: world.time + flapTime(fault))
            return
        }
        world.note("END of \(fault.kind)")
        if active.isCutNow { for (from, to) in active.cuts { world.reach.mend(from, to) } }
        for (from, to, delay) in active.delays { world.reach.slow(from, to, by: -delay) }
        world.reach.globalDelay -= active.globalDelay
        world.processes[active.process].storageDelay -= active.diskDelay
        activeFaults[index] = nil
        world.releaseBlocked()
    }

    private func resolve(_ target: FaultTarget) -> Int {
        switch target {
        case .server(let number): number % options.servers
        case .leader: world.view.leader ?? 0
        }
    }

    /// Picks one of the first `count` processes other than `process`.
    private func other(than process: Int, among count: Int, _ choice: UInt64) -> Int {
        let place = Int(choice % UInt64(max(1, count - 1)))
        return place < process ? place : place + 1
    }

    private func client(_ choice: UInt64) -> Int { options.servers + Int(choice % UInt64(max(1, options.clients))) }

    private mutating func flapTime(_ fault: PlannedFault) -> Int64 {
        1_000_000 + world.networkRandom.below(fault.lastsMilliseconds * 200_000)
    }

    // MARK: Network

    private func cuts(_ fault: PlannedFault, _ target: Int) -> [(from: Int, to: Int)] {
        let everybody = 0..<world.processes.count
        let peer = other(than: target, among: options.servers, fault.choice)
        func both(_ pairs: [(Int, Int)]) -> [(from: Int, to: Int)] {
            pairs.flatMap { [(from: $0.0, to: $0.1), (from: $0.1, to: $0.0)] }
        }
        /// Returns the pairs of servers for which `separates` is true.
        func serverPairs(_ separates: (Int, Int) -> Bool) -> [(Int, Int)] {
            isServer.flatMap { first in
                isServer.filter { $0 > first && separates(first, $0) }.map { (first, $0) }
            }
        }
        switch fault.kind {
        case .cutOneWay: return options.servers > 1 ? [(from: target, to: peer)] : []
        case .cutBothWays, .flap: return options.servers > 1 ? both([(target, peer)]) : []
        case .isolate: return both(everybody.filter { $0 != target }.map { (target, $0) })
        case .isolateFromServers: return both(isServer.filter { $0 != target }.map { (target, $0) })
        case .deafen: return isServer.filter { $0 != target }.map { (from: $0, to: target) }
        case .mute: return isServer.filter { $0 != target }.map { (from: target, to: $0) }
        case .split: return both(serverPairs { side($0, fault.choice) != side($1, fault.choice) })
        case .bridge:
            return both(
                serverPairs {
                    $0 != target && $1 != target && side($0, fault.choice) != side($1, fault.choice)
                })
        case .ring:
            return both(serverPairs { $1 - $0 > 1 && !($0 == 0 && $1 == options.servers - 1) })
        case .isolateClient:
            return both(isServer.map { ($0, client(fault.choice)) })
        case .cutClient: return both([(target, client(fault.choice))])
        default: return []
        }
    }

    private func side(_ server: Int, _ choice: UInt64) -> Bool { choice >> UInt64(server) & 1 == 0 }

    private mutating func slow(_ fault: PlannedFault, _ target: Int, _ active: inout ActiveFault) -> Bool {
        // A message is delayed by up to a second, and by less if the fault slows down many paths.
        let delay = Int64(1 + fault.choice % 1_000) * 1_000_000
        switch fault.kind {
        case .slowNetwork:
            active.globalDelay = delay / 4
            world.reach.globalDelay += active.globalDelay
        case .slowPath:
            let peer = other(than: target, among: world.processes.count, fault.choice >> 10)
            active.delays = [(from: target, to: peer, by: delay), (from: peer, to: target, by: delay)]
        default:
            active.delays = world.processes.indices.filter { $0 != target }.flatMap {
                [(from: target, to: $0, by: delay / 2), (from: $0, to: target, by: delay / 2)]
            }
        }
        for (from, to, delay) in active.delays { world.reach.slow(from, to, by: delay) }
        return true
    }

    private mutating func disturb(_ fault: PlannedFault, _ target: Int, _ until: Int64) -> Bool {
        let lines = world.openLines(of: fault.kind == .resetEverything ? nil : target)
        guard !lines.isEmpty else { return false }
        let one = lines[Int(fault.choice % UInt64(lines.count))]
        switch fault.kind {
        case .resetConnection: world.reset(line: one)
        case .stallConnection:
            for end in [one * 2, one * 2 + 1] { world.ends[end].stalledUntil = until }
        default: for line in lines { world.reset(line: line) }
        }
        return true
    }
}
