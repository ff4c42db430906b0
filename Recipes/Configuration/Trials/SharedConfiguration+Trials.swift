import ConclaveClient
import ConclaveCore
import RecipeLayouts

extension SharedConfiguration {
    /// Gives a value to one replica first, and publishes it only if that replica still answers after using it.
    ///
    /// The replica is a ``LiveConfiguration`` with a name. It decodes, validates and uses the value, while all others
    /// keep the stored value. If the call fails or is cancelled, or its client loses its connection, the replica
    /// returns to the stored value. A trial begins by writing the stored value again, so it raises the version by one.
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
    ///   children, `badArguments` at once if the stored value and the candidate do not fit into one request together,
    ///   or the errors of ``publish(_:expecting:)``.
    /// - Cost: about 20 requests, and one for each hundred replicas. Every subscriber receives one more revision.
    @discardableResult
    public func publish(
        _ value: Value, afterTrialOf duration: Duration, on replica: String? = nil,
        expecting expectation: Expectation = .anything, onStart: @escaping @Sendable (String) -> Void = { _ in }
    ) async throws -> SharedConfiguration<Value>.Revision {
        try options.validation?(value)
        return try await afterTrial(
            of: { try coding.bytes(publishing: value, over: $0, in: path) }, for: duration, on: replica,
            expecting: expectation, onStart: onStart, publish: { try await publish(value, as: $0, expecting: $1) })
    }

    var trialPath: String { ConfigurationChild.trial.path(below: path) }

    /// Tries the bytes that `candidate` derives from the stored bytes. If the trial succeeds, it calls `publish` with
    /// them and with the state that the node must still be in.
    package func afterTrial<Result>(
        of candidate: ([UInt8]) throws -> [UInt8], for duration: Duration, on replica: String?,
        expecting expectation: Expectation, onStart: @escaping @Sendable (String) -> Void,
        publish: ([UInt8], Expectation) async throws -> Result
    ) async throws -> Result {
        guard duration >= .milliseconds(1) else {
            throw ZooKeeperError(.badArguments, path: path, message: "a trial must last at least a millisecond")
        }
        guard let (stored, client) = try await read(.latest) else {
            throw ZooKeeperError(.noNode, path: path, message: "a trial needs a stored value, so publish one first")
        }
        try expectation.require(of: stored.stat, at: path)
        let bytes = try candidate(stored.bytes)
        let trial = Trial(of: bytes, at: path, for: duration, client)
        defer { trial.end() }
        // A lost connection ends the attempt at once. The replica may have outlasted this session by then.
        let failure = try await Attempt.run(client, at: path, patience: .once) { attempt throws(ZooKeeperError) in
            try await client.awaitCleanup(at: self.trialPath)
            return try await trial.run(replacing: stored, on: replica, attempt, onStart: onStart)
        }
        if let failure { throw InvalidConfiguration("the trial has failed: " + failure) }
        return try await publish(bytes, .version(stored.stat.version &+ 1))
    }
}
