/// The rules for runs in which each server shares a replica with one client; see ``SimulationOptions/isEmbedded``.
extension Simulation {
    /// How long a run goes on without faults after the quorum's data were lost, to show that no second history begins.
    private static var quorumLossNanoseconds: Int64 { 6_000_000_000 }

    /// Returns the client of a server's replica or the server of a client's replica, or `nil` if they are separate.
    func companion(of process: Int) -> Int? {
        options.isEmbedded ? (process + options.servers) % world.processes.count : nil
    }

    /// Starts a replica's server unless it is running, together with the client if the whole replica is down.
    package mutating func startReplica(of process: Int) {
        let server = process % options.servers
        let client = options.servers + server
        guard !world.processes[server].isUp else { return }
        if phase != .safety { writesBeforeHealing[server] = (0, nil) }
        // A disk failure stops only the server, and the replica starts it again while the client goes on.
        if !world.processes[client].isUp { start(client) }
        start(server)
    }

    /// Kills a replica and replaces its volume with an empty one.
    ///
    /// - Returns: `false`, without any effect, while a member has not yet joined the ensemble for the first time. A run
    ///   with rollouts loses only one volume, because any two hosts may become a majority.
    mutating func loseVolume(of server: Int, restartAt: Int64) -> Bool {
        guard hasBegun, world.rollout == nil || server != world.rollout?.anchor && tallies["volumes lost"] == nil else {
            return false
        }
        kill(server, powerLoss: false, survival: .everything, restartAt: restartAt)
        disks[server] = SimulatedDisk()
        if let client = companion(of: server) { world.processes[client].sessionFile = [] }
        world.judge.damaged(server: server)
        tallies["volumes lost", default: 0] += 1
        return true
    }

    /// Whether each of the first members has joined the ensemble.
    private var hasBegun: Bool {
        let first = options.hasRollouts ? Rollout.firstMembers : options.servers
        return world.view.servers.prefix(first).allSatisfy { $0.currentEpoch > 0 || $0.isDamaged }
    }

    /// Whether the servers are right not to serve, because those that still have their data are not a majority.
    var needsOperator: Bool {
        options.isEmbedded && !options.hasRollouts && world.time - healingBegan >= Self.quorumLossNanoseconds
            && world.view.servers.count(where: \.isDamaged) * 2 >= options.servers
    }

    /// Ends a run whose clients cannot finish. They are killed, so the judges check all that they have done so far.
    mutating func endWithoutQuorum() {
        for server in isServer { kill(server, powerLoss: false, survival: .processOnly, restartAt: nil) }
        tallies["runs that need an operator"] = 1
        phase = .done
    }

    // MARK: Rollouts

    mutating func planRolloutStep() {
        guard let pause = world.rollout?.drawPauseNanoseconds() else { return }
        world.queue.plan(.rollout, 0, stamp: 0, at: world.time + pause)
    }

    /// Restarts one host with its next list. The rollout ignores readiness probes, so it may cost the ensemble its
    /// quorum.
    mutating func advanceRollout() {
        guard phase == .safety else { return }
        if hasBegun, let host = world.rollout?.step() { redeploy(host) }
        planRolloutStep()
    }

    /// Brings the latest rollout to its end, after which its list must come into force.
    mutating func finishRollout() { for host in world.rollout?.finish() ?? [] { redeploy(host) } }

    private mutating func redeploy(_ host: Int) {
        world.current = host
        let list = world.rollout?.deployed[host].map(\.description).sorted() ?? []
        world.note("DEPLOY \(list)")
        let restart = world.time + world.networkRandom.below(60_000_000)
        kill(host, powerLoss: false, survival: .processOnly, restartAt: restart)
    }
}
