import ConclaveClient
import ConclaveCore
import Synchronization

/// The context of one call of a recipe on one session. It handles what all recipes have in common: deadlines, lost
/// connections, waiting for watches, missing parents and cleanup.
///
/// ```swift
/// try await attempt.repeating { () throws(ZooKeeperError) in
///     while try await attempt.watchExists(path) != nil { _ = try await attempt.wait() }
/// }
/// ```
///
/// Recipes must follow two rules:
/// - A write whose reply was lost may have succeeded. So nodes have an ``AttemptID`` in their names, and after
///   ``recover(from:syncs:)`` a recipe looks for its node before it creates the node again.
/// - After a cancellation or a timeout, every request and every wait throws `cancelled`. So on every exit, a recipe
///   hands its leftover nodes to `client.cleaner`. The cleaner's background tasks are not cancelled with the caller,
///   and they retry after each lost connection until the session ends.
final class Attempt {
    let client: ZooKeeperClient
    /// The path of the recipe.
    let path: String
    /// The access control list of the nodes that the attempt creates.
    let acl: [ACL]
    /// Whether the attempt is non-blocking (a *try*), so that it waits neither for other clients nor for a connection.
    let isTry: Bool
    /// Whether the timeout is zero, so that the attempt throws `deadlineExceeded` wherever it would have to wait.
    let isImmediate: Bool
    /// Reports the attempt's events to the client's instruments, if there are any.
    let recipeTrace: RecipeTrace?
    private var hasToldWaiting = false
    /// Whether the reply to one of the attempt's writes was lost. Every error that ends the attempt then says so.
    private var mayHaveWritten = false
    /// The watches that can end a wait, allocated on first use.
    private var watches: ArmedWatches?
    /// The parent that was last created, and how many times in a row since the last wait. This bounds the retries.
    private var parent: (path: String, rounds: Int)?

    /// Creates an attempt without a deadline, for example for an iterator that keeps it between calls. Most recipes use
    /// `Attempt.run` instead.
    init(
        _ client: ZooKeeperClient, _ path: String, _ acl: [ACL] = .clientDefault, isTry: Bool = false,
        isImmediate: Bool = false, recipeTrace: RecipeTrace? = nil
    ) {
        self.client = client
        self.path = path
        self.acl = acl
        self.isTry = isTry
        self.isImmediate = isImmediate
        self.recipeTrace = recipeTrace
    }

    /// What an attempt does when its session is lost.
    enum SessionLossPolicy {
        /// The attempt throws, because it may have made a persistent change that must not be repeated.
        case ends
        /// The attempt restarts on the next session, if there is one. Its ephemeral nodes end with the old session.
        case restarts
        /// The attempt restarts only if it has certainly written nothing that other clients may have acted on.
        case restartsUnlessWritten
    }

    /// Runs `body` in a new attempt. When the deadline passes, `body` is cancelled and `deadlineExceeded` is thrown.
    ///
    /// A call that takes a timeout waits that long for a connected session, even if `afterLoss` is `.ends`.
    ///
    /// - Parameters:
    ///   - patience: with `.once`, as with a timeout of zero, the attempt fails as soon as there is no connection.
    ///   - addsNode: whether the attempt must first wait for any ``PendingCleanup`` at its path.
    static func run<R: Sendable>(
        _ source: any SessionSource, at path: String, acl: [ACL] = .clientDefault, by deadline: Deadline = .never,
        patience: BlockingMode = .wait, afterLoss: SessionLossPolicy = .ends, recipeTrace: RecipeTrace? = nil,
        addsNode: Bool = false, _ body: @escaping @Sendable (Attempt) async throws(ZooKeeperError) -> R
    ) async throws(ZooKeeperError) -> R {
        let waits = patience == .wait && !deadline.isImmediate
        var client =
            waits && afterLoss == .ends && deadline.isAsked
            ? try await source.connectedSession(by: deadline, for: path) : source.session
        var mayHaveWritten = false
        while true {
            do throws(ZooKeeperError) {
                return try await run(client, at: path, acl: acl, by: deadline, patience, recipeTrace, addsNode, body)
            } catch {
                let error = error.afterWrite(if: mayHaveWritten)
                mayHaveWritten = error.mayHaveWritten
                // Report the invalid path that the caller passed, not the internal child path of the failed request.
                if error.code == .badArguments, let violation = NodePath(path).violation {
                    throw ZooKeeperError(.badArguments, path: path, message: "\(violation)")
                }
                guard waits, afterLoss == .restarts || afterLoss == .restartsUnlessWritten && !mayHaveWritten else {
                    throw error
                }
                client = try source.successor(of: client, after: error)
            }
        }
    }

    private static func run<R: Sendable>(
        _ client: ZooKeeperClient, at path: String, acl: [ACL], by deadline: Deadline, _ patience: BlockingMode,
        _ recipeTrace: RecipeTrace?, _ addsNode: Bool,
        _ body: @escaping @Sendable (Attempt) async throws(ZooKeeperError) -> R
    ) async throws(ZooKeeperError) -> R {
        let isImmediate = deadline.isImmediate
        let deadline = patience == .once || isImmediate ? Deadline(whileConnected: client, path: path) : deadline
        // If the body succeeds despite a cancellation or the deadline, its result is still returned. A lock that is
        // granted at that moment therefore reaches the caller, which releases it as usual.
        return try await deadline.limit { (expiry: Expiry) async throws(ZooKeeperError) -> R in
            let attempt = Attempt(
                client, path, acl, isTry: patience == .once, isImmediate: isImmediate, recipeTrace: recipeTrace)
            do throws(ZooKeeperError) {
                if addsNode { try await client.awaitCleanup(at: path) }
                return try await body(attempt)
            } catch {
                let error = error.afterWrite(if: attempt.mayHaveWritten)
                guard error.code == .cancelled else { throw error }
                throw expiry.error(at: path, on: client).afterWrite(if: error.mayHaveWritten)
            }
        }
    }

    // MARK: - Lost connections

    /// Recovers from a lost connection: waits for a new one, and syncs the server with the leader. Afterwards every
    /// earlier request either is visible or will never take effect. The sync waits for the writes that the leader has
    /// already accepted. Once the session has moved, its old connection is closed, and the leader rejects writes that
    /// still arrive from the old server (`sessionMoved`).
    ///
    /// Other errors, including cancellation, are rethrown. A non-blocking attempt rethrows all errors.
    ///
    /// - Parameter syncs: `false` for a recipe that only reads, and can do so from any server.
    func recover(from error: ZooKeeperError, syncs: Bool = true) async throws(ZooKeeperError) {
        if error.mayHaveWritten { mayHaveWritten = true }
        var error = error
        while true {
            guard error.code.isWorthReconnecting, !isTry, !isImmediate else {
                throw error.afterWrite(if: mayHaveWritten)
            }
            do throws(ZooKeeperError) {
                try await client.awaitConnection(for: path, readsSuffice: !syncs)
                return syncs ? try await client.sync(path) : ()
            } catch let next {
                error = next
            }
        }
    }

    /// Runs idempotent work, and retries it after each lost connection.
    @discardableResult
    func repeating<R>(_ work: () async throws(ZooKeeperError) -> R) async throws(ZooKeeperError) -> R {
        try await until { () async throws(ZooKeeperError) -> R? in .some(try await work()) }
    }

    /// Repeats a step until it returns a value. The step is also repeated after a lost connection, and after an error
    /// with one of the `harmless` codes.
    func until<R>(
        despite harmless: [ZooKeeperError.Code] = [], _ step: () async throws(ZooKeeperError) -> R?
    ) async throws(ZooKeeperError) -> R {
        while true {
            do throws(ZooKeeperError) {
                if let result = try await step() { return result }
            } catch {
                if !harmless.contains(error.code) { try await recover(from: error) }
            }
        }
    }

    /// Returns whether the hold window is open, which means that the session cannot have expired yet; see ``Hold``.
    ///
    /// If the window has lapsed, the call waits for a connection, syncs and returns `false`. The caller must then read
    /// its state again before it grants anything.
    func isWindowOpen() async throws(ZooKeeperError) -> Bool {
        if client.isHolding { return true }
        try await recover(from: ZooKeeperError(.connectionLoss, path: path))
        return false
    }

    // MARK: - Watches

    /// Returns a node's `Stat`, or `nil` if it is missing. Its creation, change or deletion then ends ``wait(upTo:)``.
    ///
    /// - Parameter asked: the pending request, if the caller has already sent it in a pipeline.
    func watchExists(
        _ path: String, asked: Pending<(stat: Stat?, change: Watch)>? = nil
    ) async throws(ZooKeeperError) -> Stat? {
        let (stat, watch) = if let asked { try await asked.value() } else { try await client.watchExists(path) }
        arm(watch, .existence)
        return stat
    }

    /// Reads a node and watches for its change or deletion. For a missing node it throws `noNode` and sets no watch.
    func watchData(at path: String) async throws(ZooKeeperError) -> NodeData {
        let (node, watch) = try await client.watchData(at: path)
        arm(watch, .data)
        return node
    }

    /// Reads and watches many nodes with concurrent requests. The result is `nil` for a missing or unreadable node.
    func watchData(of paths: [String]) async throws(ZooKeeperError) -> [NodeData?] {
        var nodes = [NodeData?](repeating: nil, count: paths.count)
        for look in await client.readAndWatch(at: paths) {
            if let error = look.error { throw error }
            if let watch = look.watch { arm(watch, .data) }
            nodes[look.place] = look.node
        }
        return nodes
    }

    /// Lists a node's children and watches the list. For a missing node it throws `noNode` and sets no watch.
    func watchChildren(of path: String) async throws(ZooKeeperError) -> Children {
        let (children, watch) = try await client.watchChildren(of: path)
        arm(watch, .children)
        return children
    }

    /// Lists and watches a node's children. If the node is missing, returns none and watches for its creation.
    func watchNames(below path: String) async throws(ZooKeeperError) -> [String] {
        while true {
            do throws(ZooKeeperError) {
                return try await watchChildren(of: path).names
            } catch let error where error.code == .noNode {
                if try await watchExists(path) == nil { return [] }
            }
        }
    }

    /// Adds a watch to those that end ``wait(upTo:)``.
    func arm(_ watch: Watch, _ kind: ArmedWatches.Kind) {
        if watches == nil { watches = ArmedWatches() }
        watches?.arm(watch, kind)
    }

    /// A thread-safe callback that ends the current or the next ``wait(upTo:)``, which then returns the attempt's path.
    var waker: @Sendable () -> Void {
        let armed = watches ?? ArmedWatches()
        watches = armed
        return armed.waker
    }

    /// Waits until one of the attempt's watches fires. A watch that fired before the call ends the wait at once.
    ///
    /// - Returns: the watch's path, or `nil` if `limit` has passed.
    /// - Throws: `deadlineExceeded` if the attempt has a timeout of zero.
    func wait(upTo limit: Duration? = nil) async throws(ZooKeeperError) -> String? {
        if isImmediate { throw .timeout(at: path) }
        parent = nil
        if let recipeTrace, !hasToldWaiting {
            hasToldWaiting = true
            recipeTrace.record(.waiting, to: client)
        }
        var armed = watches ?? ArmedWatches()
        watches = nil
        defer { watches = armed }
        return try await armed.wait(upTo: limit, on: client.runtime, whenWoken: path)
    }

    /// Waits like ``wait(upTo:)``, for an interval after which the recipe reads its state again of its own accord.
    func wait(recheckingAfter interval: Duration?) async throws(ZooKeeperError) -> String? {
        guard let interval else { return try await wait() }
        return try await Upkeep.run { () async throws(ZooKeeperError) in try await wait(upTo: interval) }
    }

    /// Removes and returns the attempt's `exists` watch on `path`, if it has one.
    func takeWatch(onExistenceOf path: String) -> Watch? { watches?.take(path, .existence) }

    // MARK: - Parents

    /// Creates a node and any missing parents, retrying after lost connections.
    ///
    /// - Returns: `false` if the node already existed, possibly from an earlier try whose reply was lost.
    @discardableResult
    func make(
        _ path: String, _ data: [UInt8], _ mode: CreateMode = .persistent
    ) async throws(ZooKeeperError) -> Bool {
        try await until { () throws(ZooKeeperError) in
            do throws(ZooKeeperError) {
                try await client.create(path, data, mode: mode, acl: acl)
                return true
            } catch {
                if error.code == .nodeExists { return false }
                guard error.code == .noNode, let parent = NodePath(path).parent else { throw error }
                try await makeParents(parent.text)
                return nil
            }
        }
    }

    /// Creates the node at `path` and its ancestors, as far as they are missing.
    func makeParents(_ path: String, _ mode: CreateMode = .container, withAncestors: Bool = true)
        async throws(ZooKeeperError)
    {
        let rounds = 1 + (parent.map { $0.path.isSameNode(as: path) ? $0.rounds : 0 } ?? 0)
        parent = (path, rounds)
        guard rounds <= RecipeLimits.attempts.value else {
            throw ZooKeeperError(.noNode, path: path, message: "the node was deleted repeatedly")
        }
        try await Parents.make(path, with: client, mode: mode, acl: acl, withAncestors: withAncestors)
    }

    // MARK: - In the background

    /// Deletes a persistent node in the background, even if the attempt is cancelled. Closing the client waits for it.
    func removePersistent(_ path: String) {
        client.cleaner.repair("remove the node", at: path) { client throws(ZooKeeperError) in
            try await client.deleteIfPresent(path)
        }
    }

    /// Deletes an abandoned ephemeral node in the background, even if the attempt is cancelled.
    func remove(_ node: String) {
        client.cleanUp(at: NodePath(node).parent?.text ?? path) { client throws(ZooKeeperError) in
            try await client.deleteIfPresent(node)
        }
    }

    /// Deletes in the background every child of `parent` that has `id` in its name.
    func removeNodes(of id: AttemptID, below parent: String) {
        client.cleanUp(at: parent) { client throws(ZooKeeperError) in try await client.sweep(below: parent, after: id) }
    }
}

/// Whether an attempt to acquire a lock blocks.
package enum BlockingMode: Hashable, Sendable {
    /// The attempt waits until it holds, is cancelled or reaches its deadline.
    case wait
    /// The attempt gives up if the lock is taken or any request fails.
    case once
}
