import ConclaveClient
import ConclaveCore
import RecipeLayouts

extension SharedConfiguration {
    /// Gives a value to one replica first, and publishes it only if that replica still answers after using it.
    ///
    /// The replica is a ``LiveConfiguration`` with a name. It decodes, validates and uses the value, while all others keep
    /// the stored value. If the call fails or is cancelled, or its client loses its connection, the replica returns to
    /// the stored value. A trial begins by writing the stored value again, so it raises the version by one.
    ///
    /// - Parameters:
    ///   - value: the candidate.
    ///   - duration: how long the replica must use the candidate. It must be at least a millisecond.
    ///   - replica: the name of the replica, or `nil` for a random one.
    ///   - expectation: the state that the node must be in when the trial begins.
    ///   - onStart: receives the replica's name once that replica has begun to use the candidate.
    /// - Throws: ``InvalidConfiguration`` if the replica refuses the candidate, stops or does not answer. Otherwise
    ///   `noNode` if there is no value or no such replica, `nodeExists` during another trial, `badVersion` if another
    ///   client has changed the value, `noAuth` unless this client may write the value and create and delete its
    ///   children, or the errors of ``publish(_:expecting:)``.
    /// - Cost: about 20 requests, and one for each hundred replicas. Every subscriber receives one more revision.
    @discardableResult
    public func publish(
        _ value: Value, afterTrialOf duration: Duration, on replica: String? = nil,
        expecting expectation: Expectation = .anything, onStart: @escaping @Sendable (String) -> Void = { _ in }
    ) async throws -> ConfigurationRevision<Value> {
        try options.validation?(value)
        let bytes = try coding.bytes(value)
        return try await afterTrial(of: bytes, for: duration, on: replica, expecting: expectation, onStart: onStart) {
            try await publish(value, as: bytes, expecting: $0)
        }
    }

    /// Runs a trial, and calls `publish` with the state that the node must still be in if the trial has succeeded.
    package func afterTrial<Result>(
        of bytes: [UInt8], for duration: Duration, on replica: String?, expecting expectation: Expectation,
        onStart: @escaping @Sendable (String) -> Void, publish: (Expectation) async throws -> Result
    ) async throws -> Result {
        let path = path
        guard duration >= .milliseconds(1) else {
            throw ZooKeeperError(.badArguments, path: path, message: "a trial must last at least a millisecond")
        }
        let client = try await sessions.ask { client throws(ZooKeeperError) in
            try await client.sync(path)
            return client
        }
        let trial = Trial(of: bytes, at: path, for: duration, client)
        defer { trial.end() }
        // A lost connection ends the attempt at once. The replica may have outlasted this session by then.
        let outcome = try await Attempt.run(client, at: path, patience: .once) {
            attempt throws(ZooKeeperError) in
            try await client.awaitCleanup(at: ConfigurationChild.trial.path(below: path))
            guard let stored = try await client.dataIfPresent(at: path), !self.isVacant(stored) else {
                throw ZooKeeperError(.noNode, path: path, message: "a trial needs a stored value, so publish one first")
            }
            guard expectation == .anything || expectation == .version(stored.stat.version) else {
                throw ZooKeeperError(expectation == .nothing ? .nodeExists : .badVersion, path: path)
            }
            let failure = try await trial.run(replacing: stored, on: replica, attempt, onStart: onStart)
            return TrialOutcome(failure: failure, version: stored.stat.version &+ 1)
        }
        if let failure = outcome.failure { throw InvalidConfiguration("the trial has failed: " + failure) }
        return try await publish(.version(outcome.version))
    }
}

private struct TrialOutcome: Sendable {
    let failure: String?
    /// The version that the value has during the trial.
    let version: Int32
}
