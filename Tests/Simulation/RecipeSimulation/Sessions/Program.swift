import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import ConclaveSystem
import Recipes

/// The program of one simulated process. It opens one session after another, and runs the scenario's workload in each.
///
/// It also records for the judges what its holders believe, using only what the recipes tell any program.
///
/// Like ``ClientProcess``, this class is used only by the thread that runs the simulation.
final class Program: @unchecked Sendable {
    /// A hold whose end has not been reported yet.
    private struct LiveHold {
        let number: Int
        let ending: @Sendable () -> RecipeJournal.Ending?
    }

    let process = ClientProcess()
    let scenario: Scenario
    let planted: RecipeBug?
    private let servers: Int
    /// The runtime of the current session.
    private(set) var runtime: SimulatedRuntime
    private let replica: SimulatedReplica?
    private let closingRuntimes: ClosingRuntimes
    var journal: RecipeJournal
    var decisionWaits: [DecisionWait] = []

    private var main: Task<Void, Never>?
    private var client: ZooKeeperClient?
    /// The client that replaces its own sessions. If the scenario has one, it is used in place of `client`.
    private var ensemble: EnsembleClient?
    private var liveHolds: [LiveHold] = []
    /// The numbers of the holds whose holders have stopped acting on them.
    private var retired: Set<Int> = []
    /// The end of the hold window when it was last recorded.
    private var believedUntil = Instant.start
    /// Whether a hold has begun since the window was last recorded. The session may have been closed in the same step.
    private var hasNewHold = false
    private var isReleased = false
    private(set) var isFinishing = false
    private var hasTime = true
    /// The number of running tasks that must end before the client has finished.
    private var tasks = 0
    /// The memberships that are kept until their session ends.
    private var kept: [Group.Membership] = []
    /// The signals that end the current calls of `pause(_:)` early.
    private var pauses: [OneShot<Void>] = []
    /// The latest time that the wall clock has shown. The clock may have been set back since.
    private(set) var latestWallMilliseconds = Int64.min

    init(_ scenario: Scenario, planted: RecipeBug?, process number: Int, servers: Int) {
        self.scenario = scenario
        self.planted = planted
        self.servers = servers
        journal = RecipeJournal(process: number, scenario: scenario)
        runtime = SimulatedRuntime(process, continuing: WireWitness(), planted: planted)
        closingRuntimes = ClosingRuntimes(process)
        replica = scenario.isEmbedded ? SimulatedReplica(process, localServer: number - servers) : nil
    }

    // MARK: From the simulation

    func enter(_ world: inout World, _ event: () -> Void) {
        latestWallMilliseconds = max(latestWallMilliseconds, world.wall.milliseconds)
        journal.connected.advance(to: world.now, committed: world.view.lastCommitted)
        process.enter(&world, event) {
            journal.connected.since = runtime.witness.connection == nil ? nil : process.now
            if let replica, let client = ensemble?.latest { replica.record(client) }
            believe()
            checkWaits()
        }
    }

    func begin() { main = Task(executorPreference: process) { [self] in await live() } }

    func tick() {
        process.tick()
        forEachRuntime { $0.tick() }
    }

    /// Passes an event to the session's runtime and to those that end other sessions. Each ignores the others' links.
    func forEachRuntime(_ event: (SimulatedRuntime) -> Void) {
        event(runtime)
        closingRuntimes.all.forEach(event)
    }

    var nextDeadline: Instant {
        var deadline = process.nextDeadline
        forEachRuntime { deadline = min(deadline, $0.nextDeadline) }
        return deadline
    }

    func die() {
        process.die { [self] in
            main?.cancel()
            forEachRuntime { $0.abandon() }
        }
        // Release the clients to break a reference cycle, because their instruments and runtimes refer to this program.
        (client, ensemble) = (nil, nil)
    }

    /// Ends the workload. No new attempts begin, but every waiter must still get what it waits for.
    func finish() {
        isFinishing = true
        endPauses()
    }

    /// Ends all pauses, and makes later pauses return at once, at least for this session.
    func endPauses() {
        hasTime = false
        for pause in pauses { pause.fire(()) }
        pauses = []
    }

    /// Whether the client has finished. One that is closing its session has stopped following, so it must make its
    /// final sync again in its next session.
    var isFinished: Bool { isFinishing && !isReleased && journal.finalSyncZxid != nil && isAtRest }

    /// Whether only followers are still running, and no request or timer is pending.
    private var isAtRest: Bool { tasks == 0 && process.isIdle && awaitsNoServer }

    private var awaitsNoServer: Bool {
        guard let client = client ?? ensemble?.latest, client.state == .connected || client.state == .reconnected else {
            return false
        }
        return client.driver.load.waiters == 0
    }

    var unfinished: String {
        "\(tasks) tasks and \(client?.driver.load.waiters ?? 0) requests go on"
            + (process.isIdle ? "" : ", somebody sleeps")
    }

    // MARK: The program

    private func live() async {
        var options = ZooKeeperClient.Options()
        options.sessionTimeout = .milliseconds(chance { $0.between(400...scenario.longestTimeoutMilliseconds) })
        options.connectTimeout = .seconds(10)
        if scenario.places.contains(where: { $0.family == .agreement || $0.isQueueOfItems }) {
            options.instruments = EventWatcher(program: self)
        }
        // With an identity, the nodes of recipes get an ACL that the servers accept.
        if scenario.hasRefusals { options.credentials = [Credential(scheme: "digest", secret: Array("a:b".utf8))] }
        let hosts = (1...servers).map { "s\($0):2181" }.joined(separator: ",")
        if scenario.isLasting { return await live(with: hosts, options) }
        while !process.isDead {
            hasTime = !isFinishing
            guard let client = try? await ZooKeeperClient.connect(to: hosts, options: options, on: nextRuntime())
            else { continue }
            (journal.session, journal.follower) = (client.sessionID, client.sessionID)
            self.client = client
            let failedRepairs = journal.failedRepairs
            await SessionWorkload(self, client).run()
            if planted != .closesBeforeRepairs { await client.close() }
            if !process.isDead, client.state == .closed, journal.failedRepairs == failedRepairs {
                journal.cleanlyClosedSessions.insert(client.sessionID)
            }
            believe()
            (self.client, kept) = (nil, [])
        }
    }

    /// Runs the workload with one `EnsembleClient` for all sessions.
    private func live(with hosts: String, _ options: ZooKeeperClient.Options) async {
        if replica?.endPredecessor(through: SessionAccess(servers: hosts, options: options), on: closingRuntimes)
            == true
        {
            journal.count("restarts with a session file")
        }
        do {
            let ensemble = try EnsembleClient(connectingTo: hosts, options: options) { [self] in nextRuntime() }
            self.ensemble = ensemble
            journal.follower = SessionID(rawValue: -1)
            await SessionWorkload(self, ensemble).run()
            await ensemble.close()
        } catch {
            judge(error)
        }
    }

    /// Creates the runtime for the next session, after the previous session has ended.
    private func nextRuntime() -> SimulatedRuntime {
        believe()
        if scenario.isLasting, journal.session != .none { journal.replacedSessions += 1 }
        runtime = SimulatedRuntime(process, continuing: runtime.witness.continued, planted: planted)
        if scenario.isLasting { runtime.closingRuntimes = closingRuntimes }
        runtime.usesLockShortcuts = !scenario.hasPlainLocks
        (believedUntil, hasNewHold, isReleased, journal.finalSyncZxid) = (.start, false, false, nil)
        return runtime
    }

    // MARK: For the program

    func chance<Value>(_ draw: (inout SeededRandom) -> Value) -> Value {
        var value: Value?
        process.tell { value = draw(&$0.random) }
        guard let value else { preconditionFailure("a draw has a result") }
        return value
    }

    /// The newest state that the client has seen.
    var lastAnswer: Zxid { runtime.witness.lastAnswer }
    /// The newest state that the client has seen in any of its sessions.
    var newestAnswer: Zxid { runtime.witness.newestAnswer }

    // The last committed zxid. No real process could know this or the true time. Both are for the judges, and for
    // workloads that keep in step with each other.
    var lastCommitted: Zxid { process.world.view.lastCommitted }
    var trueMilliseconds: Int64 { process.world.time / 1_000_000 }

    func moment() -> UInt64 {
        var moment: UInt64 = 0
        process.tell { moment = $0.moment() }
        return moment
    }

    /// Runs work that ends by itself, and makes the end of the run wait for it.
    func busy<Value>(_ work: () async throws -> Value) async rethrows -> Value {
        tasks += 1
        defer { tasks -= 1 }
        return try await work()
    }

    func keep(_ member: Group.Membership) { kept.append(member) }

    /// Starts work in a separate task, and makes the end of the run wait for it.
    func aside(_ work: @escaping @Sendable () async -> Void) {
        tasks += 1
        Task(executorPreference: process) { [self] in
            await work()
            tasks -= 1
        }
    }

    /// Waits a moment before something that has failed is tried again.
    func rest() async { await busy { try? await process.sleep(until: process.now.advanced(byMilliseconds: 20)) } }

    /// Sleeps for the given time.
    /// - Returns: `false` if the caller should stop, because the session or the run is ending or the task was
    ///   cancelled.
    @discardableResult
    func pause(_ milliseconds: Int64) async -> Bool {
        guard hasTime else { return false }
        let end = OneShot<Void>()
        pauses.append(end)
        let until = process.now.advanced(byMilliseconds: milliseconds)
        await withTaskGroup(of: Void.self) { group in
            // Both waits throw only when they are cancelled.
            group.addTask { try? await end.wait() }
            group.addTask { [process] in try? await process.sleep(until: until) }
            await group.next()
            group.cancelAll()
        }
        pauses.removeAll { $0 === end }
        return hasTime && !Task.isCancelled
    }

    /// Runs work that can end only with the help of other clients. Once the run is ending, `relief` is called
    /// repeatedly to provide that help.
    func withHelperAtEnd<Value>(
        _ relief: @escaping @Sendable () async -> Void, _ work: () async -> Value
    ) async -> Value {
        let helper = Task(executorPreference: process) { [self] in
            while await pause(60_000) {}
            while !Task.isCancelled {
                // A helper may itself have to wait for others, so it is replaced with a new one after two seconds.
                await withTaskGroup(of: Void.self) { group in
                    group.addTask { await relief() }
                    group.addTask { [process] in
                        try? await process.sleep(until: process.now.advanced(byMilliseconds: 2_000))
                    }
                    await group.next()
                    group.cancelAll()
                }
                try? await process.sleep(until: process.now.advanced(byMilliseconds: 200))
            }
        }
        defer { helper.cancel() }
        return await work()
    }

    /// Fails the run if no injected fault can explain the error.
    func judge(_ error: any Error) {
        guard let error = error as? ZooKeeperError, !process.isDead, planted == nil else { return }
        switch error.code {
        case .throttled where scenario.hasRefusals: break
        case .sequenceExhausted where scenario.situation == .aged: journal.count("calls beyond the last number")
        case .nodeExists where scenario.situation == .aged:
            process.tell { $0.fail("numbers end with sequenceExhausted", "\(error)") }
        // Latches and gates refuse a node that another recipe has created.
        case .dataInconsistency
        where scenario.places.contains { $0.isShared && [.latch, .gate].contains($0.family) && $0.path == error.path }:
            journal.count("gates and latches refused")
        case .protocolViolation, .dataInconsistency, .selfDeadlock, .sequenceExhausted, .badArguments, .systemError,
            .unimplemented, .marshallingError, .noWatcher, .throttled, .quotaExceeded:
            process.tell { $0.fail("recipes fail for a reason", "\(error)") }
        default: break
        }
    }

    /// Checks that, after a change has timed out, a running participant waits for nothing but its servers.
    private func checkWaits() {
        guard let late = decisionWaits.first(where: { $0.end < process.now }), process.nextDeadline > process.now,
            awaitsNoServer
        else { return }
        process.tell {
            $0.fail("agreement: nobody waits beyond the timeout", "the change \(late.id) is still waited for")
        }
    }

    // MARK: What holders believe

    /// Notes a grant.
    /// - Returns: its number in the journal.
    func granted(_ holding: Holding, by session: SessionID, _ ending: @escaping @Sendable () -> RecipeJournal.Ending?)
        -> Int
    {
        // The end of every hold that conflicts with the new one must have been reported by now (S9).
        noteEndings()
        if let replica {
            journal.count(
                runtime.host == replica.localServer ? "grants by the local server" : "grants by another server")
        }
        let number = journal.holds.count
        process.tell { world in
            world.note("holds \(holding.nodes), token \(holding.token)")
            journal.holds.append(
                .init(
                    holding: holding, process: journal.process, session: session,
                    seenAt: runtime.witness.seen, grantedAt: world.time, moment: world.moment()))
        }
        liveHolds.append(LiveHold(number: number, ending: ending))
        (believedUntil, hasNewHold) = (.start, true)
        believe()
        return number
    }

    /// Records that the holder stops acting on a hold from now on, whatever becomes of the hold.
    func retire(_ number: Int) {
        retired.insert(number)
        process.tell { stopBelieving(number, $0) }
    }

    private func noteEndings() {
        for hold in liveHolds {
            guard let ending = hold.ending() else { continue }
            process.tell { world in
                world.note("hold \(journal.holds[hold.number].holding.node): \(ending)")
                journal.holds[hold.number].endings.append((ending, world.moment()))
                stopBelieving(hold.number, world)
            }
        }
        liveHolds.removeAll { !journal.holds[$0.number].endings.isEmpty }
    }

    /// Records until when the holders may believe in their holds: until the hold window ends on the process's own
    /// clock, whether or not the process is paused.
    private func believe() {
        noteEndings()
        let session = runtime.witness.session
        guard session != .none, !isReleased else { return }
        journal.session = session
        // Without a driver the session is over.
        let until = runtime.driver?.validUntil ?? .start
        guard exchange(&hasNewHold, with: false) || until != believedUntil else { return }
        process.tell { world in
            if until <= .start {
                (isReleased, journal.releasedSession) = (true, session)
                world.observe(.released(session))
            } else if until > believedUntil {
                world.observe(.held(session, until: until))
            }
            believedUntil = until
            let end = world.trueTime(of: until)
            for hold in liveHolds
            where journal.holds[hold.number].holding.endsWithWindow && !retired.contains(hold.number) {
                let last = journal.holds[hold.number].validIntervals.indices.last
                if let last, journal.holds[hold.number].validIntervals[last].until >= world.time {
                    journal.holds[hold.number].validIntervals[last].until = end
                } else if end > world.time {
                    journal.holds[hold.number].validIntervals.append(.init(from: world.time, until: end))
                }
            }
        }
    }

    private func stopBelieving(_ number: Int, _ world: borrowing World) {
        guard let last = journal.holds[number].validIntervals.indices.last else { return }
        journal.holds[number].validIntervals[last].until = min(
            journal.holds[number].validIntervals[last].until, world.time)
    }
}
