import ConclaveCore

/// The environment of the processes: time, the network, the speed of disks, randomness and the judge.
///
/// Processes act by calling the world. The world knows which process is calling, because a process acts only while it
/// handles an event that the simulator has delivered to it.
package struct World: Sendable {
    package let options: SimulationOptions
    /// The true time, in nanoseconds from the start of the run. The clocks of the processes deviate from it.
    package internal(set) var time: Int64 = 0
    package internal(set) var judge: Judge
    /// The judge's view of the cluster.
    package var view: ClusterView { judge.view }
    package internal(set) var stability = Stability()
    package internal(set) var violation: Violation?
    package internal(set) var digest = TraceDigest()
    package internal(set) var trace: Trace?
    package internal(set) var faultCounts = FaultCounts()
    /// The checkers receive every step of the servers, and are independent of the judge.
    package var checkers: [any StepChecker] = []
    /// The deployed member lists, if the run has ``SimulationOptions/hasRollouts``.
    package var rollout: Rollout?

    /// A process sets this at a moment that is too short for planned faults to hit; see ``FaultPlan/invited``.
    package var invitesFault = false

    var queue = EventQueue()
    package internal(set) var processes: [ProcessState]
    /// The index of the process that is handling the current event.
    var current = 0
    /// Whether calls from the current process are ignored, because it is in the middle of a crash.
    var isMuted = false
    private var lastMoment: UInt64 = 0

    // The network.
    var lines: [Line] = []
    var ends: [ConnectionEnd] = []
    var freeLines: [Int] = []
    var reach: Reachability
    var networkRandom: SeededRandom

    init(_ options: SimulationOptions) {
        self.options = options
        let count = options.servers + options.clients
        var random = SeededRandom(seed: options.seed)
        networkRandom = random.branch()
        reach = Reachability(count: options.isEmbedded ? options.servers : count)
        if options.hasRollouts { rollout = Rollout(seed: options.seed) }
        let voters =
            options.hasRollouts ? Rollout.firstMembers : options.resizes ? 1 : options.servers - options.observers
        judge = Judge(servers: options.servers, voters: 1 << UInt64(voters) - 1)
        processes = (0..<count).map { _ in
            var state = ProcessState()
            state.random = random.branch()
            let drift = options.driftPartsPerMillion
            state.clock = SimulatedClock(
                shown: random.below(1 << 50), driftPartsPerMillion: random.between(-drift...drift))
            return state
        }
    }

    /// Returns a muted world, which ignores every call, for a process that is created outside a simulation.
    package static func nowhere() -> World {
        var options = SimulationOptions(seed: 0)
        (options.servers, options.clients) = (1, 0)
        var world = World(options)
        world.isMuted = true
        return world
    }

    // MARK: What a process may know

    /// The index of the current process, counted from 0. Servers come before clients.
    package var process: Int { current }
    package var serverCount: Int { options.servers }
    /// Bit n is set if server n votes.
    package var voters: UInt64 { judge.view.voters }
    /// The monotonic clock of the process. It keeps running while the process is suspended.
    package var now: Instant { processes[current].clock.instant(at: time) }
    package var wall: WallTime { processes[current].clock.wall(at: time) }
    /// The process's own random number generator.
    package var random: SeededRandom {
        get { processes[current].random }
        _modify { yield &processes[current].random }
    }

    /// The content of an embedded client's session file. It survives a crash, but not a power loss or a lost volume.
    package var sessionFile: [UInt8] {
        get { processes[current].sessionFile }
        set { processes[current].sessionFile = newValue }
    }

    /// Returns the true time at which the process's clock will show `instant`, at its present rate. This is meant for
    /// judges; the logic of a process must not use it.
    package func trueTime(of instant: Instant) -> Int64 { processes[current].clock.time(of: instant) }

    /// Returns a number that grows with each call. It orders events independently of any clock.
    package mutating func moment() -> UInt64 {
        lastMoment += 1
        return lastMoment
    }

    // MARK: Actions of a process

    /// Starts or stops accepting connections on a port. A process begins without listening on any port.
    package mutating func listen(on port: Port, _ listens: Bool = true) {
        let bit = UInt8(1) << port.rawValue
        if listens { processes[current].listening |= bit } else { processes[current].listening &= ~bit }
    }

    /// Queues an operation for the storage thread, which carries out one operation after another, each with its own
    /// latency.
    ///
    /// - Parameters:
    ///   - syncs: whether the operation has to wait for the disk itself.
    ///   - delayMilliseconds: how much longer than usual the operation takes.
    package mutating func orderStorage(bytes: Int, syncs: Bool = true, delayMilliseconds: Int64 = 0) {
        guard !isMuted else { return }
        let range = options.syncMicroseconds
        let wait = syncs ? networkRandom.between(range) : range.lowerBound
        let cost = wait * 1_000 + Int64(bytes) * 2 + processes[current].storageDelay + delayMilliseconds * 1_000_000
        let end = max(processes[current].storageUntil, time) + cost
        processes[current].storageUntil = end
        processes[current].storageOrders += 1
        queue.plan(.storage, current, stamp: processes[current].incarnation, at: end)
    }

    /// Ends the process as soon as it has returned from the current event.
    package mutating func stop(_ reason: StopReason) {
        guard !isMuted, processes[current].stopReason == nil else { return }
        processes[current].stopReason = reason
    }

    /// Reports an observation to the judge.
    package mutating func observe(_ observation: Observation) {
        guard !isMuted, violation == nil else { return }
        note("\(observation)")
        var end: Int64 = 0
        if case .held(_, let until) = observation { end = processes[current].clock.time(of: until) }
        if options.physics != nil, let broken = stability.observe(observation, by: current, judge.view, at: time) {
            fail(broken)
        }
        if let broken = judge.observe(observation, by: current, at: time, until: end) { fail(broken) }
    }

    /// Adds a line to the trace. The text is evaluated only if the run keeps a trace.
    @inline(__always)
    package mutating func note(_ text: @autoclosure () -> String) {
        if trace != nil { trace?.add(text(), process: current, time: time, servers: options.servers) }
    }

    /// Reports a violation. The first violation ends the run.
    package mutating func fail(_ broken: Violation) {
        guard violation == nil, options.hasJudges else { return }
        violation = broken
        note("VIOLATION \(broken)")
    }

    package mutating func fail(_ rule: String, _ detail: String) {
        fail(Violation(rule, detail, process: current, time: time))
    }
}
