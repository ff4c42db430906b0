import ConclaveCore

/// The judge of runs with physics. A leader must stay in office unless a fault hits it, and a leader that hangs must be
/// replaced in time.
package struct Stability: Sendable {
    /// The leader that a fault has hit, and the deadline for replacing it. It is cleared when another server leads.
    private var struck: (server: Int, deadline: Int64)?
    /// The time until which some server hangs or is starved of processor time, so that its clients may leave it.
    package private(set) var troubledUntil: Int64 = 0
    package private(set) var failovers = 0

    static let needless = "no needless election"
    static let late = "a leader that hangs is replaced within a second, seven round trips and six syncs"

    mutating func strike(_ server: Int, leads: Bool, until: Int64, deadline: Int64) {
        troubledUntil = max(troubledUntil, until)
        if leads { struck = (server, deadline) }
    }

    /// - Parameter view: the view of the cluster before this observation.
    mutating func observe(_ observation: Observation, by server: Int, _ view: ClusterView, at time: Int64) -> Violation?
    {
        switch observation {
        case .stoppedServing where view.leader == server && struck?.server != server:
            return Violation(Self.needless, "server \(server + 1) has stepped down", process: server, time: time)
        case .activated where view.lastLeader != nil:
            guard let (old, deadline) = struck.take() else {
                return Violation(Self.needless, "server \(server + 1) leads", process: server, time: time)
            }
            failovers += 1
            guard time > deadline else { return nil }
            let text = "server \(old + 1) was replaced \((time - deadline) / 1_000_000) ms too late"
            return Violation(Self.late, text, process: server, time: time)
        default: return nil
        }
    }
}

/// In a run with physics, faults come one at a time and only while all servers serve, so a quorum is always healthy.
extension Simulation {
    /// - Returns: the server that the fault hits, or `nil` if the caller has no fault to inject.
    mutating func aim(_ fault: PlannedFault, _ physics: Physics) -> Int? {
        guard let leader = world.view.leader, world.time > world.stability.troubledUntil,
            world.view.servers.allSatisfy({ $0.applied != nil })
        else { return nil }
        var target = leader
        if case .server(let number) = fault.target {
            target = (leader + 1 + number % (options.servers - 1)) % options.servers
        }
        // The new leader first brings a follower up to date, which can take two of the largest writes on a slow link. A
        // server with a CPU limit may also be in the middle of a turn.
        let work =
            physics.nanoseconds(forBytes: 2 * (1 << 20) / Physics.scale) + (100 - physics.processorPercent) * 5_000_000
        let syncs = physics.slowSyncs?.failoverMilliseconds ?? 0
        // A follower can notice that its leader is silent only when it has received all that the leader has sent.
        let limit = (1_000 + 7 * physics.roundTripMilliseconds + syncs) * 1_000_000 + work + world.lag(behind: target)
        let isStarving = fault.kind == .slowProcess
        let until = min(world.time + fault.lastsMilliseconds * 1_000_000, options.safetyMilliseconds * 1_000_000)
        world.stability.strike(
            target, leads: target == leader, until: until + 2_000_000_000,
            deadline: isStarving ? .max : world.time + limit)
        guard isStarving else { return target }
        world.note("FAULT starvation of S\(target + 1)")
        world.processes[target].starvedUntil = until
        world.faultCounts.add(fault.kind)
        return nil
    }
}

extension FaultPlan {
    /// Followers die and come back or hang, and now and then the leader hangs or starves. `slowProcess` stands for
    /// starvation.
    static func withPhysics(using random: inout SeededRandom, _ safetyMilliseconds: Int64) -> FaultPlan {
        var faults: [PlannedFault] = []
        var time = random.between(3_000...7_000)
        // A leader must hang for long enough to be replaced.
        while time < safetyMilliseconds - 6_000 {
            let (kind, isAtLeader): (FaultKind, Bool) =
                switch random.below(20) {
                case 0..<10: (.kill, false)
                case 10..<13: (.pause, false)
                case 13..<18: (.pause, true)
                default: (.slowProcess, true)
                }
            let lasts = isAtLeader ? 6_000 : random.magnitude(50...5_000)
            let target: FaultTarget = isAtLeader ? .leader : .server(Int(random.below(64)))
            faults.append(
                PlannedFault(
                    kind, atMilliseconds: time, lastsMilliseconds: lasts, target: target, choice: random.next()))
            time += lasts + random.between(2_100...5_000)
        }
        return FaultPlan(faults: faults)
    }
}
