public import ConclaveClient
public import ConclaveCore
import ConclaveSystem
import RecipeLayouts

/// Broadcasts commands from a controller to many clients in order. Every client acknowledges every command.
///
/// ```swift
/// let channel = CommandChannel(client, at: "/control")
/// try await channel.run(as: "host-7") { command in            // at every client
///     try await carryOut(command.text)
///     return CommandOutcome("done")
/// }
///
/// let number = try await channel.publish("reload")            // at the controller
/// for try await status in channel.progress(of: number) { show(status.acknowledged, status.pending) }
/// ```
///
/// - **Guarantee**: all clients get the commands in the same order, at least once. A client executes a command once
///   unless it dies while doing so; a command that was started but not acknowledged is delivered again with
///   ``Command/isRepeated`` set. The writes in ``CommandOutcome/operations`` happen exactly once, because they share a
///   transaction with the acknowledgement. Two processes cannot work under one client name.
/// - **Layout**: a persistent node `path/commands/_c_<uuid>-cmd-<n>` holds each command. Its children are JSON
///   acknowledgements, named after the clients. The persistent node `path/clients/<client>` holds a client's position,
///   and `path/online` is a ``Group`` of the running clients.
/// - **Cancellation**: a client that is cancelled during a command leaves the command unacknowledged, even if its
///   handler returns. A cancelled publication is withdrawn unless a client has acknowledged it.
/// - **Session loss**: ``run(as:startingAt:timeout:until:_:)`` throws `holdLost`. With an `EnsembleClient`, the call
///   instead resumes on the next session, after the last command that it acknowledged.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Source**: ZooKeeper's queue recipe, but every client reads every item. Storing the last applied number with the
///   acknowledgement follows replicated state machines.
public struct CommandChannel: Sendable {
    /// The command with which a new client begins.
    public enum Start: Hashable, Sendable {
        /// Start with the next command that is published.
        case next
        /// Start with the oldest command that is still stored.
        case oldest
    }

    private(set) var sessions: any SessionSource
    let path: String
    let acl: [ACL]
    private let limit: Int
    /// Whether a handler that returns has carried out its command even if it was cancelled. The tool's handler has,
    /// because it never suspends before it has printed the command.
    package var trustsCancelledHandler = false

    var client: ZooKeeperClient { sessions.session }
    var commandsPath: String { path + CommandChannelChild.commands.suffix }
    var clientsPath: String { path + CommandChannelChild.clients.suffix }
    var online: Group { Group(sessions, at: path + CommandChannelChild.online.suffix, acl: acl) }

    /// The number of published commands between two removals of old commands.
    private static let pruningInterval: Int32 = 100

    /// Creates a handle for the channel at a path. The channel's nodes are created on first use.
    ///
    /// - Parameters:
    ///   - client: the connection to the servers.
    ///   - path: the node that contains commands, clients and acknowledgements.
    ///   - limit: how many commands are kept; older ones are removed with their acknowledgements, after every hundredth
    ///     command.
    ///   - acl: the access control list of the nodes that are created.
    public init(_ client: any SessionSource, at path: String, keeping limit: Int = 1_000, acl: [ACL] = .clientDefault) {
        sessions = client
        self.path = path
        self.acl = acl
        self.limit = max(1, limit)
    }

    // MARK: - Publishing

    /// Publishes a command.
    ///
    /// - Returns: the command's sequence number, which is greater than all earlier ones.
    /// - Throws: `sequenceExhausted` after two billion commands at one path.
    /// - Cost: one request.
    @discardableResult
    public func publish(_ data: [UInt8], timeout: Duration? = nil) async throws(ZooKeeperError) -> Int32 {
        let id = AttemptID(drawnBy: sessions)
        let name: ContenderName
        do {
            name = try await Attempt.run(
                sessions, at: path, acl: acl, by: Deadline(after: timeout, on: sessions.runtime)
            ) { attempt throws(ZooKeeperError) in try await make(data, id, attempt) }
        } catch {
            if error.code == .cancelled || error.code == .deadlineExceeded {
                client.cleaner.repair("withdraw a cancelled command", at: path) {
                    [commandsPath] client throws(ZooKeeperError) in
                    try await client.sweep(below: commandsPath, after: id)
                }
            }
            throw error
        }
        if name.sequence % Self.pruningInterval == Self.pruningInterval - 1 {
            client.cleaner.repair("remove old commands", at: path) { [self] _ throws(ZooKeeperError) in
                _ = try await prune(keeping: limit)
            }
        }
        return name.sequence
    }

    /// Publishes a text command, encoded as UTF-8.
    @discardableResult
    public func publish(_ text: String, timeout: Duration? = nil) async throws(ZooKeeperError) -> Int32 {
        try await publish(Array(text.utf8), timeout: timeout)
    }

    /// Creates a command's node exactly once. After a lost reply, it looks for the attempt id in the existing names
    /// before it retries.
    private func make(
        _ data: [UInt8], _ id: AttemptID, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> ContenderName {
        var write = UnconfirmedWrite()
        let prefix = NodePath.text(of: "_c_\(id.text)-\(ContenderMarks.command)", below: commandsPath)
        let name = try await attempt.until { () throws(ZooKeeperError) -> String? in
            let found = try await write.find { () throws(ZooKeeperError) in
                try await attempt.client.childrenIfPresent(of: commandsPath).first { $0.contains(id.text) }
            }
            if let found { return found }
            do throws(ZooKeeperError) {
                return try await write.send { () throws(ZooKeeperError) in
                    let node = try await attempt.client.create(prefix, data, mode: .persistentSequential, acl: acl)
                    return NodeName(ofNodeAt: node.path).text
                }
            } catch let error where error.code == .noNode {
                try await attempt.makeParents(commandsPath, .persistent)
                return nil
            }
        }
        return try accept(name, attempt)
    }

    private func accept(_ text: String, _ attempt: Attempt) throws(ZooKeeperError) -> ContenderName {
        guard let name = ContenderName(text) else { throw ZooKeeperError(.protocolViolation, path: commandsPath) }
        guard (0...ContenderName.lastSequence).contains(name.sequence) else {
            attempt.removePersistent(NodePath.text(of: text, below: commandsPath))
            throw ZooKeeperError(.sequenceExhausted, path: commandsPath)
        }
        SequenceWarning.check(name.sequence, below: commandsPath, of: .commandChannel, attempt.client)
        return name
    }

    // MARK: - Executing

    /// Carries out the commands one by one until the task is cancelled.
    ///
    /// An error that the handler throws is acknowledged as a failure with the error's description, and the next command
    /// follows. If the handler is cancelled, its command stays unacknowledged even if the handler returns, and is
    /// delivered again with ``Command/isRepeated``.
    ///
    /// - Parameters:
    ///   - name: the client's name, which must be a valid node name.
    ///   - start: where a new client begins.
    ///   - timeout: how long to wait for another process with this name to leave. `nil` waits indefinitely, and zero
    ///     does not wait.
    ///   - end: requests a graceful shutdown by returning or throwing. A command in progress is then finished and
    ///     acknowledged, and the call returns.
    ///   - handler: executes one command. Its result is stored in the acknowledgement.
    /// - Throws: `badVersion` if another process has taken over the name; `holdLost` when the session is over; the
    ///   servers' error if they reject a handler's operations, in which case the command stays unacknowledged.
    public func run(
        as name: String, startingAt start: Start = .next, timeout: Duration? = nil,
        until end: (@Sendable () async throws -> Void)? = nil,
        _ handler: (Command) async throws -> CommandOutcome
    ) async throws {
        try await RepeatedBody.track { runs in
            try await GracefulShutdown.run(at: end) { grace in
                try await run(as: name, startingAt: start, timeout: timeout, grace) { command in
                    try await runs.run { try await handler(command) }
                }
            }
        }
    }

    private func run(
        as name: String, startingAt start: Start, timeout: Duration?, _ grace: GracefulShutdown,
        _ handler: (Command) async throws -> CommandOutcome
    ) async throws {
        let (runtime, joined) = (sessions.runtime, OneShot<Void>())
        let end = timeout.map { runtime.now.advanced(by: $0) }
        var timeout = timeout
        while true {
            // Bind a copy of the channel to one session, so that the membership and all requests fail together when
            // that session is lost.
            var bound = self
            let client = sessions.session
            bound.sessions = client
            do {
                return try await bound.follow(as: name, startingAt: start, timeout: timeout, joined, grace, handler)
            } catch {
                guard sessions.successor(of: client, for: path) != nil else { throw error }
                // The timeout applies only to the first join. After that, the name is held by this client's own lost
                // session, which will expire.
                timeout = joined.value == nil ? end.map { $0.duration(since: runtime.now) } : nil
                if let timeout, timeout <= .zero { throw ZooKeeperError.timeout(at: path, after: (client, timeout)) }
            }
        }
    }

    private func follow(
        as name: String, startingAt start: Start, timeout: Duration?, _ joined: OneShot<Void>,
        _ grace: GracefulShutdown,
        _ handler: (Command) async throws -> CommandOutcome
    ) async throws {
        var online = online
        online.overrunWarning = OverrunWarning(recipe: .commandChannel, path: path)
        try await online.withMembership(as: name, timeout: timeout) { _ in
            joined.fire(())
            let follower = CommandFollower(name, on: self)
            try await follower.enrol(startingAt: start)
            while true {
                let (command, node) = try await follower.next()
                try await grace.during(on: client) {
                    let outcome: CommandOutcome
                    do {
                        outcome = try await handler(command)
                    } catch {
                        if await grace.isStop(error, on: client) { throw CancellationError() }
                        client.report(
                            error, of: .commandChannel, at: path, "command \(command.number) is acknowledged as failed")
                        outcome = CommandOutcome(error.descriptionForEvents, failed: true)
                    }
                    // A cancelled handler may have left out a part of its work.
                    if Task.isCancelled, !trustsCancelledHandler { throw ZooKeeperError(.cancelled, path: path) }
                    try await follower.acknowledge(command.number, at: node, with: outcome)
                }
            }
        }
    }
}

/// What a client's handler returns for a command.
public struct CommandOutcome: Sendable {
    /// The text for the controller.
    public var text: String
    /// Whether the command failed.
    public var failed: Bool
    /// Operations in the same transaction as the acknowledgement. They happen exactly once, or not at all.
    public var operations: [WriteOperation]

    /// Creates an outcome.
    public init(_ text: String = "", failed: Bool = false, operations: [WriteOperation] = []) {
        self.text = text
        self.failed = failed
        self.operations = operations
    }
}
