public import ConclaveClient
public import ConclaveCore
import ConclaveSystem
import RecipeLayouts

/// Commands from a controller to many clients, in order, each acknowledged by each client.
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
/// - **Guarantee**: every client gets the commands in one order. A command is carried out once by each client that does
///   not die over it; one that was begun and not acknowledged is given out again, marked
///   ``Command/isRepeated``: at least once. What it changes through ``CommandOutcome/operations`` happens exactly once,
///   for it is one transaction with the acknowledgement. Two processes cannot work under one client's name.
/// - **Layout**: `path/commands/_c_<uuid>-cmd-<n>`, persistent, the command as data; acknowledgements are its children,
///   named by the client, JSON. `path/clients/<client>`, persistent: how far it is. `path/online/<client>`: a ``Group``.
/// - **Cancellation**: a client that is cancelled while it carries out a command leaves it unacknowledged unless its
///   handler returns. A cancelled publication is withdrawn unless somebody has acknowledged it.
/// - **Session loss**: ``run(as:startingAt:timeout:_:)`` throws `holdLost`; with a new session the client goes on after
///   the last command that it acknowledged.
/// - **Cost**: see `docs/CommandChannels.md`.
/// - **Source**: ZooKeeper's queue, read by everybody; the number applied beside the acknowledgement as in replicated
///   state machines.
public struct CommandChannel: Sendable {
    /// The command with which a new client begins.
    public enum Start: Hashable, Sendable {
        /// With the first that is published from now on.
        case next
        /// With the oldest that is still kept.
        case oldest
    }

    private(set) var sessions: any SessionSource
    let path: String
    let acl: [ACL]
    private let limit: Int

    var client: ZooKeeperClient { sessions.session }
    var commandsPath: String { path + CommandChannelChild.commands.suffix }
    var clientsPath: String { path + CommandChannelChild.clients.suffix }
    var online: Group { Group(sessions, at: path + CommandChannelChild.online.suffix, acl: acl) }

    /// After so many commands old ones are removed.
    private static let pruningInterval: Int32 = 100

    /// A channel at a path, which is created when it is first used.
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
    /// - Returns: its number, greater than those of all before.
    /// - Throws: `sequenceExhausted` after two thousand million commands at one path.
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

    /// Publishes a command that is text.
    @discardableResult
    public func publish(_ text: String, timeout: Duration? = nil) async throws(ZooKeeperError) -> Int32 {
        try await publish(Array(text.utf8), timeout: timeout)
    }

    /// Makes the node of a command, once: after a lost answer it is looked for by the id in its name.
    private func make(
        _ data: [UInt8], _ id: AttemptID, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> ContenderName {
        var mayExist = false
        while true {
            do throws(ZooKeeperError) {
                do throws(ZooKeeperError) {
                    if mayExist {
                        let names = try await attempt.client.children(of: commandsPath).names
                        if let own = names.first(where: { $0.contains(id.text) }) { return try accept(own, attempt) }
                    }
                    let node = try await attempt.client.create(
                        NodePath.text(of: "_c_\(id.text)-\(ContenderMarks.command)", below: commandsPath), data,
                        mode: .persistentSequential, acl: acl)
                    return try accept(NodeName(ofNodeAt: node.path).text, attempt)
                } catch let error where error.code == .noNode {
                    mayExist = false
                    try await attempt.makeParents(commandsPath, .persistent)
                }
            } catch {
                try await attempt.recover(from: error)
                mayExist = true
            }
        }
    }

    private func accept(_ text: String, _ attempt: Attempt) throws(ZooKeeperError) -> ContenderName {
        guard let name = ContenderName(text) else { throw ZooKeeperError(.protocolViolation, path: commandsPath) }
        guard (0...ContenderName.lastSequence).contains(name.sequence) else {
            attempt.removePersistent(NodePath.text(of: text, below: commandsPath))
            throw ZooKeeperError(.sequenceExhausted, path: commandsPath)
        }
        return name
    }

    // MARK: - Carrying out

    /// Carries out the commands one by one until the task is cancelled.
    ///
    /// An error that the handler throws is acknowledged as a failure with the error's description, and the next command
    /// follows.
    ///
    /// - Parameters:
    ///   - name: the client's name: a node's name.
    ///   - start: where a new client begins.
    ///   - timeout: how long to wait for another process of that name to go; `nil` waits without a limit, zero does not
    ///     wait.
    ///   - handler: carries out one command. What it returns is acknowledged.
    /// - Throws: `badVersion` if another process has taken over the name, `holdLost` when the session is over; what the
    ///   ensemble says of a handler's operations, whose command stays unacknowledged then.
    public func run(
        as name: String, startingAt start: Start = .next, timeout: Duration? = nil,
        _ handler: (Command) async throws -> CommandOutcome
    ) async throws {
        try await run(as: name, startingAt: start, timeout: timeout, GracefulEnd(), handler)
    }

    /// The same, with a graceful end: when `end` has returned, a command that has begun is carried out and acknowledged, and the
    /// call returns. It also returns when the task is cancelled.
    public func run(
        as name: String, startingAt start: Start = .next, timeout: Duration? = nil,
        until end: @escaping @Sendable () async throws -> Void,
        _ handler: (Command) async throws -> CommandOutcome
    ) async throws {
        try await GracefulEnd.run(at: end) { try await run(as: name, startingAt: start, timeout: timeout, $0, handler) }
    }

    private func run(
        as name: String, startingAt start: Start, timeout: Duration?, _ grace: GracefulEnd,
        _ handler: (Command) async throws -> CommandOutcome
    ) async throws {
        let (runtime, joined) = (sessions.runtime, OneShot<Void>())
        let end = timeout.map { runtime.now.advanced(by: $0) }
        var timeout = timeout
        while true {
            // One session for all that the client does: it is lost as a whole.
            var bound = self
            let client = sessions.session
            bound.sessions = client
            do {
                return try await bound.follow(as: name, startingAt: start, timeout: timeout, joined, grace, handler)
            } catch {
                guard sessions.successor(of: client) != nil else { throw error }
                // The timeout is for the first time. Later the name is that of the own lost session, and comes free.
                timeout = joined.value == nil ? end.map { $0.duration(since: runtime.now) } : nil
                if let timeout, timeout <= .zero { throw ZooKeeperError(.deadlineExceeded, path: path) }
            }
        }
    }

    private func follow(
        as name: String, startingAt start: Start, timeout: Duration?, _ joined: OneShot<Void>, _ grace: GracefulEnd,
        _ handler: (Command) async throws -> CommandOutcome
    ) async throws {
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
                        outcome = CommandOutcome("\(error)", failed: true)
                    }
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

    /// An outcome.
    public init(_ text: String = "", failed: Bool = false, operations: [WriteOperation] = []) {
        self.text = text
        self.failed = failed
        self.operations = operations
    }
}
