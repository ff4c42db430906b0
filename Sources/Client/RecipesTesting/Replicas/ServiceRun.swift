import ConclaveClient
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Synchronization

/// Starts the replicas of a user's service, carries out a plan of faults, and stops the replicas.
final class ServiceRun: Sendable {
    typealias Failure = TestEnsemble.RunFailure

    private struct State {
        /// All replicas that have been started, by their numbers minus one.
        var replicas: [ServiceReplica] = []
        var faults: [TestEnsemble.ReplicaFault] = []
        /// For each freeze beside other replicas, whether one of them has worked meanwhile.
        var takeovers: [Bool] = []
        /// What the log should say besides the faults.
        var remarks: [String] = []
        var isStopping = false
    }

    /// The longest time for which a frozen replica waits for the work of the other replicas.
    private static let takeoverLimit = Duration.seconds(2)
    /// After this long without a pause point, the other replicas have no more work to do during a freeze.
    private static let idleLimit = Duration.milliseconds(100)
    /// After this many pause points, the other replicas have worked enough during a freeze.
    private static let enoughWork = 64
    /// A thawed replica has its turn in slices of this length, until one passes without a pause point.
    private static let (turnSlice, turnSlices) = (Duration.milliseconds(20), 5)

    private let ensemble: TestEnsemble
    private let options: ZooKeeperClient.Options
    private let patience: Duration
    private let service: @Sendable (EnsembleClient) async throws -> Void
    private let realTime: SystemRuntime
    private let points: PausePoints
    private let state = Mutex(State())

    init(
        on ensemble: TestEnsemble, options: ZooKeeperClient.Options, patience: Duration,
        _ service: @escaping @Sendable (EnsembleClient) async throws -> Void
    ) throws(ZooKeeperError) {
        (self.ensemble, self.options, self.patience, self.service) = (ensemble, options, patience, service)
        realTime = try SystemRuntime()
        points = PausePoints(ensemble.clock, realTime: realTime)
    }

    var faults: [TestEnsemble.ReplicaFault] { state.withLock(\.faults) }
    var remarks: [String] { state.withLock(\.remarks) }
    private var replicas: [ServiceReplica] { state.withLock(\.replicas) }

    func perform(_ plan: [PlannedFault], on count: Int, settling: Duration) async throws {
        ensemble.runs.withLock { $0.append(points) }
        defer { ensemble.runs.withLock { $0.removeAll { $0 === points } } }
        let interruption = await withThrowingTaskGroup(of: Void.self) { group -> (any Error)? in
            group.addTask { [self] in
                for _ in 0..<count { try startReplica() }
                var aim = FaultAim(patience: patience, now: realTime.now)
                for fault in plan {
                    try await inflict(fault, at: arrival(at: fault.strikesAt, needed: plan.count, &aim))
                }
                // Even a run without faults must reach a pause point.
                if plan.isEmpty { points.release(try await arrival(at: 1, needed: 0, &aim).replica) }
                try requireTakeover()
                try await realTime.sleep(for: settling)
            }
            group.addTask { [self] in throw try await points.failure.wait() }
            defer { group.cancelAll() }
            return if case .failure(let error)? = await group.nextResult() { error } else { nil }
        }
        remarkOnUntestedWork()
        // The replicas are stopped in a task that the caller's cancellation does not reach.
        let unstopped = await Task { await stop() }.value
        // A replica that is stuck may be the reason why pause points were lacking.
        guard let error = points.failure.value ?? unstopped ?? interruption else { return }
        guard var failure = error as? Failure else { throw error }
        failure.faults = faults
        throw failure
    }

    /// Throws if no freeze has let two replicas compete, because the run would then pass without having tested that.
    private func requireTakeover() throws(Failure) {
        let takeovers = state.withLock(\.takeovers)
        guard !takeovers.isEmpty, !takeovers.contains(true) else { return }
        let message =
            "too few pause points: no other replica reached one within \(Self.takeoverLimit.wholeMilliseconds) ms of "
            + "any freeze; build the recipes on the client that the closure receives, and shorten their delays"
        throw Failure(message: message, replica: nil, underlying: nil)
    }

    private func remarkOnUntestedWork() {
        var remarks = points.withWork(\.idleSchedules).map { "The schedule at \($0.visible()) has run no job." }
        let outside = faults.count { $0.recipe == nil }
        if outside > 0 {
            remarks.append(
                "\(outside) of the faults struck outside any recipe's closure, because none was reaching pause points.")
        }
        state.withLock { $0.remarks.insert(contentsOf: remarks, at: 0) }
    }

    // MARK: Replicas

    private func startReplica() throws(ZooKeeperError) {
        let replica = try state.withLock { state throws(ZooKeeperError) -> ServiceReplica? in
            guard !state.isStopping else { return nil }
            state.replicas.append(
                try ServiceReplica(state.replicas.count + 1, on: ensemble, at: points, options: options))
            return state.replicas.last
        }
        guard let replica else { return }
        replica.start(service, at: points) { [self] error in
            do {
                // A supervisor would restart a process that exits because it has lost its hold.
                guard (error as? ZooKeeperError)?.code == .holdLost else { throw error }
                if replica.retire() { try startReplica() }
            } catch {
                let number = replica.number
                points.failure.fire(
                    Failure(message: "replica \(number) threw \(error)", replica: number, underlying: error))
            }
        }
    }

    /// Stops all replicas, and returns a failure if one of them goes on.
    private func stop() async -> Failure? {
        state.withLock { $0.isStopping = true }
        for replica in replicas { replica.retire() }
        points.releaseAll()
        let deadline = realTime.now.advanced(by: patience)
        var failure: Failure?
        for replica in replicas {
            // Nothing cancels this task, so the wait does not throw.
            let hasEnded = (try? await value(of: replica.end, within: deadline.duration(since: realTime.now))) != nil
            // Tasks that the replica has left behind must have no effect after the run.
            points.crash(replica.number)
            guard !hasEnded else { continue }
            // A service may retry a statement until it succeeds. Only the test keeps such a process alive after a crash.
            if replica.hasCrashed {
                state.withLock { $0.remarks.append("Replica \(replica.number) still runs code after its crash.") }
                continue
            }
            let message =
                "replica \(replica.number) did not stop within \(patience.wholeMilliseconds) ms of its cancellation; "
                + "look for a loop with `try?`, a `catch` that carries on, or a task that is not cancelled"
            failure = failure ?? Failure(message: message, replica: replica.number, underlying: nil)
            // The expiry fails only if the servers are down, and the session then ends with them.
            try? await kill(replica)
        }
        return failure
    }

    // MARK: Faults

    private func inflict(_ fault: PlannedFault, at arrival: PausePoints.Arrival) async throws {
        // The list of faults must end with the one that has caused a failure.
        if let failure = points.failure.value { throw failure }
        let replica = replicas[arrival.replica - 1]
        state.withLock {
            $0.faults.append(
                .init(
                    kind: fault.kind, replica: arrival.replica, label: arrival.label, place: arrival.place,
                    recipe: arrival.recipe))
        }
        switch fault.kind.action {
        case .freeze:
            try await freeze(replica, in: arrival.recipe, holdingOthersAt: fault.othersStopAt)
        case .crash:
            // The replica is cut off first, so that its cleanup reaches no server.
            await replica.connection.cutOff()
            let wasServing = replica.retire(byCrash: true)
            points.crash(replica.number)
            try await kill(replica)
            if wasServing { try startReplica() }
        case .deploy:
            let wasServing = replica.retire()
            points.release(replica.number)
            if wasServing { try startReplica() }
        }
    }

    /// Waits until a replica has reached pause point number `number` from now, and holds it there.
    private func arrival(at number: Int, needed total: Int, _ aim: inout FaultAim) async throws -> PausePoints.Arrival {
        func look() -> FaultAim.Verdict {
            let arrivals = points.coordinatedCount
            return points.withWork { aim.look(at: $0, arrivals: arrivals, now: realTime.now) }
        }
        aim.restart()
        var verdict = look()
        // The replicas get a moment to begin their recipes, before pause points elsewhere count.
        let trap = points.setTrap(at: number, isAnywhere: verdict == .anywhere && !faults.isEmpty)
        var (seen, deadline) = (points.count(), realTime.now.advanced(by: patience))
        while replicas.contains(where: { $0.end.value == nil }), realTime.now < deadline, verdict != .stalled {
            if let arrival = try await value(of: trap, within: Self.idleLimit) { return arrival }
            if exchange(&seen, with: points.count()) != seen { deadline = realTime.now.advanced(by: patience) }
            verdict = look()
            points.aimTrap(isAnywhere: verdict == .anywhere)
        }
        guard points.removeTrap() else { return await trap.outcome() }
        let work = points.withWork { $0 }
        guard !work.isExpected || verdict == .anywhere else { throw stall(of: work) }
        let end =
            replicas.allSatisfy { $0.end.value != nil }
            ? "all replicas returned" : "it reached none for \(patience.wholeMilliseconds) ms"
        let advice =
            seen == 0
            ? "call pausePoint() around each statement, and not in a detached task"
            : "give the service more work and shorter delays, and keep a majority of the servers running"
        let message =
            "too few pause points: the service reached \(seen), which sufficed for \(faults.count) of \(total) faults, "
            + "and then \(end); " + (work.lines + [advice]).joined(separator: "; ")
        throw Failure(message: message, replica: nil, underlying: nil)
    }

    private func stall(of work: CoordinatedWork) -> Failure {
        let schedules = work.idleSchedules.map {
            "no job of the schedule at \($0.visible()) has become due, so call advance(by:) with its period in "
                + "another task"
        }
        let message =
            "the coordinated work has \(work.hasBegun ? "stalled" : "not begun"): no recipe's closure reached a pause "
            + "point for \(patience.wholeMilliseconds) ms; " + (schedules + work.lines).joined(separator: "; ")
        return Failure(message: message, replica: nil, underlying: nil)
    }

    private func freeze(_ replica: ServiceReplica, in recipe: RecipeStep?, holdingOthersAt step: Int?) async throws {
        let session = replica.client.session
        await replica.connection.freeze(for: session.sessionTimeout * 2)
        do {
            points.beginFreeze(of: replica.number, in: recipe?.path, holdingOthersAt: step)
            try await expire(session)
            let (before, focused) = (points.count(), points.focusedCount)
            if let hasSuccessor = try await letWork(replicas.filter { $0 !== replica }, since: focused) {
                let hasWorked = hasSuccessor || points.count() > before
                state.withLock { state in
                    state.takeovers.append(hasWorked)
                    let place = hasWorked ? recipe.map { " inside " + $0.subject } ?? "" : ""
                    if !hasSuccessor {
                        state.remarks.append("No other replica worked\(place) during fault \(state.faults.count).")
                    }
                }
            }
            points.release(replica.number)
            for _ in 0..<Self.turnSlices {
                let before = points.count(of: replica.number)
                try await realTime.sleep(for: Self.turnSlice)
                if points.count(of: replica.number) == before { break }
            }
        } catch {
            await replica.connection.thaw()
            throw error
        }
        await replica.connection.thaw()
        points.releaseAll()
    }

    /// Waits until replicas have worked for a while in the frozen replica's recipe, or have stopped working there.
    ///
    /// - Returns: whether they have reached a pause point there, or `nil` if they have all ended.
    private func letWork(_ others: [ServiceReplica], since start: Int) async throws -> Bool? {
        let deadline = realTime.now.advanced(by: Self.takeoverLimit)
        while others.contains(where: { $0.end.value == nil }) {
            let before = points.focusedCount
            try await realTime.sleep(for: Self.idleLimit)
            let after = points.focusedCount
            if after > start, after == before || after - start >= Self.enoughWork { return true }
            if realTime.now >= deadline { return after > start }
        }
        return nil
    }

    /// Ends a replica's session as the death of its process would.
    private func kill(_ replica: ServiceReplica) async throws {
        await replica.connection.cutOff()
        let session = replica.client.latest
        if let session { await replica.connection.staySilent(for: session.sessionTimeout * 2) }
        // Closing prevents further sessions. It may wait for a closure that does not stop, so the run does not await it.
        Task { [client = replica.client] in await client.close() }
        if let session { try await expire(session) }
    }

    private func expire(_ session: ZooKeeperClient) async throws {
        guard session.sessionID != .none else { return }
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { [ensemble] in
                do throws(ZooKeeperError) {
                    try await ensemble.expire(session)
                } catch {
                    guard error.code == .sessionExpired else { throw error }
                }
            }
            group.addTask { [realTime, patience] in
                try await realTime.sleep(for: patience)
                throw ZooKeeperError(.unreachable, message: "the servers have no leader that could expire a session")
            }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    /// Returns the signal's value, or `nil` if it has none within the limit.
    private func value<Value>(of signal: OneShot<Value>, within limit: Duration) async throws -> Value? {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { _ = try await signal.wait() }
            group.addTask { [realTime] in try await realTime.sleep(for: max(.zero, limit)) }
            defer { group.cancelAll() }
            try await group.next()
        }
        return signal.value
    }
}
