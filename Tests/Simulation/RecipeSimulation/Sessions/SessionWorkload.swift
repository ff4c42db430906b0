import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import Recipes

/// The workload of one client session. Its actors acquire, use and release recipes, while other tasks follow recipes.
struct SessionWorkload: Sendable {
    let program: Program
    /// A single session, or an `EnsembleClient` that replaces each session with the next.
    let sessions: any SessionSource
    let objects = KeptObjects()

    var client: ZooKeeperClient { sessions.session }
    /// Whether no further requests can be made.
    var isOver: Bool { scenario.isLasting ? program.process.isDead : client.state.isOver }
    var scenario: Scenario { program.scenario }

    init(_ program: Program, _ sessions: any SessionSource) {
        self.program = program
        self.sessions = sessions
    }

    /// Runs the workload until the session ends.
    func run() async {
        guard await prepare() else { return }
        await withDiscardingTaskGroup { group in
            for _ in 0..<scenario.actors { group.addTask { await act() } }
            for place in scenario.places { group.addTask { await follow(place) } }
            group.addTask { await beat() }
            if scenario.hasRefusals { group.addTask { await repeatRefusedWrite() } }
            group.addTask { await finalSync() }
            group.addTask { await endInTime() }
            if let ensemble = sessions as? EnsembleClient {
                // Returns when the process dies.
                _ = await judged { try await ensemble.run() }
            } else {
                for await state in client.states where state.isOver { break }
            }
            program.endPauses()
        }
    }

    /// Creates the nodes that holders write to.
    private func prepare() async -> Bool {
        for path in scenario.places.flatMap(\.outputs) + [Self.beatPath] {
            while true {
                do throws(ZooKeeperError) {
                    try await client.ensurePath(path)
                    break
                } catch {
                    program.judge(error)
                    if isOver { return false }
                    await program.rest()
                }
            }
        }
        return true
    }

    static var beatPath: String { "/out/beat" }

    /// Writes regularly, so that the simulator notices the cluster's recovery even while all actors are waiting.
    private func beat() async {
        while await program.pause(500), !isOver {
            _ = try? await client.setData(at: Self.beatPath, to: [])
        }
    }

    /// Repeats a write with an open ACL, which a server refuses even while it is cut off from its leader.
    private func repeatRefusedWrite() async {
        while await program.pause(30), !isOver {
            do throws(ZooKeeperError) {
                try await client.create("/out/open", acl: .open)
            } catch {
                if error.code == .invalidACL { program.journal.count("refused writes") }
                if error.code == .throttled { program.journal.count("throttled writes") }
            }
        }
    }

    /// At the end of the run, syncs with the leader, so that every notification up to that state has been delivered.
    private func finalSync() async {
        while await program.pause(60_000) {}
        while !isOver {
            await program.rest()
            let client = client
            guard (try? await client.sync(Self.beatPath)) != nil else { continue }
            let look = program.lastAnswer
            // A client that returns under the name of a killed client begins only after the old session has ended, so
            // retry until its work is done.
            guard await hasCarriedOutAll(), await hasFinishedAgreements(), !client.state.isOver else { continue }
            program.journal.finalSyncZxid = look
            // If this session ends, look again with the next one.
            for await state in client.states where state.isOver { break }
        }
    }

    /// Closes the session cleanly after a random time, even if it still has holds.
    private func endInTime() async {
        guard !scenario.isLasting, let longest = scenario.sessionMilliseconds else { return }
        let time = program.chance { 500 + $0.magnitude(500...longest) }
        if await program.pause(time) { await close() }
    }

    private func close() async {
        if program.planted == .closesBeforeRepairs { return await client.driver.close() }
        await client.close()
    }

    /// Now and then closes the client after a cancellation, at once or a moment later, as a service does at shutdown.
    private func closeAfterCancellation() async {
        guard scenario.closesPerMille > 0, program.chance({ $0.chance(perMille: scenario.closesPerMille) }),
            await program.pause(program.chance { $0.magnitude(1...2_000) - 1 })
        else { return }
        program.journal.count("closes after a cancellation")
        await close()
    }

    // MARK: Actors

    private func act() async {
        while await program.pause(program.chance { 1 + $0.below(scenario.restMilliseconds * 2) }), !isOver {
            await program.busy { await attempt() }
        }
    }

    private func attempt() async {
        let place = program.chance { scenario.places[$0.index(below: scenario.places.count)] }
        let state = StateWorkload(play: self, place: place)
        if place.isShared, scenario.makesContainers, program.chance({ $0.chance(perMille: 150) }) {
            return await state.makeContainers()
        }
        guard place.isUsed(atMilliseconds: program.trueMilliseconds) else { return }
        program.journal.attempts += 1
        if scenario.situation == .scoped, !place.isQueueOfItems {
            return await ScopeWorkload(play: self, place: place).hold()
        }
        if scenario.foreignPerMille > 0, program.chance({ $0.chance(perMille: scenario.foreignPerMille) }) {
            return await ForeignLockWorkload(play: self, place: place).hold()
        }
        switch place.family {
        case .configuration where place.isShared: await state.publish()
        case .gate where place.isShared: await state.useGate()
        case .ids, .idBlocks: await state.drawID()
        case .semaphoreLimit: await state.setLimit()
        case .changingLock: await ModeWorkload(play: self, place: place).run()
        case .priorityQueue, .delayQueue: await RankedQueueWorkload(play: self, place: place).run()
        case .progress: await ProgressWorkload(play: self, place: place).work()
        // Members and monitors run as separate tasks.
        case .heartbeats: break
        case .lock, .delayedLock, .firstCome, .readWrite, .semaphore, .multiLock: await lock(place)
        case .election where scenario.isEmbedded: await runSingleton(place)
        case .election: await lead(place)
        case .workerSlots: await takeNumber(place)
        case .group: await join(place)
        case .counter: await count(place)
        case .queue, .boundedQueue: await queue(place)
        case .doubleBarrier, .breakingDoubleBarrier: await meet(place)
        case .countBarrier, .breakingBarrier: await pass(place)
        case .gate: await useGate(place)
        case .latch: await useLatch(place)
        case .configuration: await publish(place)
        case .configurationSet: await switchValues(place)
        case .mirror: await growTree(place)
        case .commands: await order(place)
        case .services: await meddle(place)
        case .partition: await depose(place)
        case .schedule: await operateSchedule(place)
        case .agreement: await propose(place)
        case .subtreeMirror: await MirrorWorkload(play: self, place: place).change()
        case .settingTrials: await TrialWorkload(play: self, place: place).publish()
        case .once: await OnceWorkload(play: self, place: place).run()
        }
    }

    /// Runs work that never ends by itself, and cancels it when the session or the run ends.
    func untilTheEnd(_ work: @escaping @Sendable () async -> Void) async {
        await program.busy {
            await withDiscardingTaskGroup { group in
                group.addTask { await work() }
                while await program.pause(60_000) {}
                group.cancelAll()
            }
        }
    }

    /// Draws whether the next attempt is non-blocking.
    func isTry() -> Bool { program.chance { $0.chance(perMille: scenario.triesPerMille) } }

    /// Runs an attempt that its caller sometimes abandons, through a timeout or through cancellation.
    ///
    /// - Returns: `nil` if the attempt failed.
    func withRandomInterruption<Value: Sendable>(_ attempt: @escaping @Sendable (Duration?) async throws -> Value) async
        -> Value?
    {
        guard scenario.limitsEveryWait || program.chance({ $0.chance(perMille: scenario.withdrawsPerMille) }) else {
            return await judged { try await attempt(nil) }
        }
        program.journal.withdrawn += 1
        let patience = program.chance { $0.magnitude(1...scenario.patienceMilliseconds) }
        if scenario.limitsEveryWait || program.chance({ $0.chance(perMille: 500) }) {
            return await judged { try await attempt(.milliseconds(patience)) }
        }
        let task = Task(executorPreference: program.process) { await judged { try await attempt(nil) } }
        program.aside {
            // Once the run is ending, nothing is cancelled any more: every waiter must get what it waits for.
            guard await program.pause(patience) else { return }
            task.cancel()
            await closeAfterCancellation()
        }
        return await task.value
    }

    /// Returns the attempt's result, or `nil` if it threw. An error that the faults of the run cannot explain fails the
    /// run.
    func judged<Value>(_ attempt: () async throws -> Value) async -> Value? {
        do {
            return try await attempt()
        } catch {
            program.judge(error)
            return nil
        }
    }
}
