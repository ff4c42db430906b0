public import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

extension TestEnsemble {
    /// Runs several replicas of your service, and freezes, crashes and redeploys them at their pause points.
    ///
    /// ```swift
    /// try await withTestEnsemble { servers in
    ///     // The ledger calls this closure before and after each statement.
    ///     let ledger = TestLedger { statement in try await servers.pausePoint(statement) }
    ///     try await servers.run(replicas: 3, faults: 10, seed: seed) { ensemble in
    ///         try await Billing(ensemble: ensemble, ledger: ledger).run()
    ///     }
    ///     #expect(await ledger.fault == nil)
    /// }
    /// ```
    ///
    /// Faults strike inside the closures of recipes, or anywhere if no closure reaches pause points. A replica that
    /// throws `holdLost` is replaced, like a process that exits.
    ///
    /// The faults happen one after another, in real time. After the last one the service runs undisturbed for a moment.
    /// Then all replicas are cancelled, and their clients are closed. The run itself never advances ``clock``.
    ///
    /// The seed repeats the plan, but not the order in which the system runs your tasks. A run that has failed can
    /// therefore pass with the same seed, and a run that passes proves nothing.
    ///
    /// - Parameters:
    ///   - replicas: how many replicas run at a time, from 1 to 100.
    ///   - faults: how many faults to inflict, from 0 to 100,000.
    ///   - seed: chooses the order of the faults, and how many pause points pass before each.
    ///   - kinds: the kinds of faults. They occur in the same proportions as in this list.
    ///   - options: the options of each replica's client.
    ///   - settling: how long the service runs after the last fault.
    ///   - patience: how long to wait for the next pause point or for coordinated work, and for the replicas to stop.
    ///   - log: receives one text that lists the faults, when the run has ended. By default it is printed.
    ///   - service: one replica. It must end when it is cancelled, and may return earlier.
    /// - Returns: the faults in the order in which they happened.
    /// - Throws: ``RunFailure`` if a replica throws or does not stop, if the service reaches too few pause points, or
    ///   if its coordinated work does not begin or stalls;
    ///   `unreachable` if the servers have no leader; `badArguments`; `CancellationError`. The replicas have been
    ///   stopped in every case.
    @discardableResult
    public func run(
        replicas: Int, faults: Int, seed: Int,
        kinds: [ReplicaFault.Kind] = [.freeze, .freeze, .crash, .freeze, .freeze, .deploy],
        options: ZooKeeperClient.Options = .init(sessionTimeout: .seconds(5)),
        settlingFor settling: Duration = .milliseconds(300), patience: Duration = .seconds(10),
        log: (String) -> Void = { print($0) }, _ service: @escaping @Sendable (EnsembleClient) async throws -> Void
    ) async throws -> [ReplicaFault] {
        guard (1...100).contains(replicas), (0...100_000).contains(faults), !kinds.isEmpty, patience > .zero else {
            throw ZooKeeperError(
                .badArguments,
                message: "a run needs 1 to 100 replicas, 0 to 100,000 faults, a kind of fault and a positive patience")
        }
        let run = try ServiceRun(on: self, options: options, patience: patience, service)
        defer {
            let heading = "Seed \(seed) inflicted \(run.faults.count) of \(faults) faults."
            let list = zip(1..., run.faults).map { "  \($0). \($1)" }
            log(([heading] + list + run.remarks).joined(separator: "\n"))
        }
        try await run.perform(PlannedFault.plan(faults, of: kinds, seed: seed), on: replicas, settling: settling)
        return run.faults
    }

    /// Marks a place at which ``run(replicas:faults:seed:kinds:options:settlingFor:patience:log:_:)`` may strike the
    /// calling replica. Call it before and after each statement of your database, and around other outside effects.
    ///
    /// The call finds its replica through a task-local value, which child tasks, actors and `Task { }` inherit. In
    /// `Task.detached`, or a task that an event loop has started, it works only inside a recipe's closure. It does nothing
    /// outside a run. It ignores cancellation, like a statement that is already on its way.
    ///
    /// - Parameters:
    ///   - label: names this place in the list of faults. The list is printed, so the label should contain no secret.
    ///   - fileID: the file of this place.
    ///   - line: the line of this place.
    /// - Throws: an error if the replica has crashed or exited. Let it propagate, so that the statement does not run.
    public func pausePoint(_ label: String? = nil, fileID: String = #fileID, line: Int = #line) async throws {
        guard let caller = PausePoints.caller, caller.points.clock === clock else { return }
        try await caller.points.pass(
            .init(replica: caller.replica, label: label, place: "\(fileID):\(line)", recipe: caller.closure))
    }

    /// Ends the run at once, so that its list of faults ends with the one that has done the damage. Call it in your fake
    /// database, at a write that must never happen.
    ///
    /// - Throws: always a ``RunFailure`` with this message. The run throws it too, even if the service catches it.
    public func failRun(_ message: String) throws(RunFailure) -> Never {
        guard let caller = PausePoints.caller, caller.points.clock === clock else {
            let failure = RunFailure(message: message, replica: nil, underlying: nil)
            // A detached task belongs to no replica, and so to no particular run.
            for points in runs.withLock({ $0 }) { points.failure.fire(failure) }
            throw failure
        }
        let place = caller.closure.map { " inside " + $0.subject } ?? ""
        let failure = RunFailure(
            message: "replica \(caller.replica) failed a check\(place): \(message)", replica: caller.replica,
            underlying: nil)
        caller.points.failure.fire(failure)
        throw failure
    }
}
