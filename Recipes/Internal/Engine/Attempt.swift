import ConclaveClient
import ConclaveCore

/// One call of a recipe, from its first request to its result: a plain function that asks its ensemble with the client, and
/// has help here for what goes wrong.
///
/// ```swift
/// while true {
///     do throws(ZooKeeperError) {
///         guard try await attempt.watchExists(path) != nil else { return }
///         _ = try await attempt.wait()
///     } catch {
///         try await attempt.recover(from: error)
///     }
/// }
/// ```
///
/// Rules for authors:
/// - a write whose answer was lost may have been performed: nodes bear the id of the attempt (``AttemptID``) and are looked
///   for after ``recover(from:)`` before they are made again;
/// - once a request has thrown `cancelled` no other can be made, also when a deadline passes: what is left behind goes to
///   the client's cleaner, on every way out.
final class Attempt {
    let client: ZooKeeperClient
    /// The path of the recipe.
    let path: String
    /// The access control list of parents that are made.
    let acl: [ACL]
    /// A try does not wait: not for others, and not for a connection.
    let isTry: Bool
    /// The same for a recipe that has no try of its own: it throws `deadlineExceeded` where it would wait.
    let isImmediate: Bool
    /// What instruments hear of it; `nil` for nothing.
    let recipeTrace: RecipeTrace?
    private var hasToldWaiting = false
    /// Made when they are first needed.
    private var watches: ArmedWatches?
    /// The node that was made last for others to be below it, and how often in a row since the attempt last waited.
    private var parent: (path: String, rounds: Int)?

    /// One that goes on from call to call, as the iterator of a sequence does; others are made by
    /// ``run(_:at:acl:by:patience:afterLoss:_:)``.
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

    /// What becomes of an attempt whose session is lost.
    enum AfterLoss {
        /// It throws: it may have changed something that stays.
        case ends
        /// It begins anew with the next session, if there is one: whatever it has made was the session's and goes with it.
        case beginsAnew
    }

    /// Makes an attempt that ends by the deadline.
    ///
    /// A caller who has said how long to wait waits so long for a session, also if a loss would end the attempt.
    ///
    /// - Parameter patience: a try ends at once when there is no connection. So does an attempt with a timeout of zero.
    static func run<R: Sendable>(
        _ source: any SessionSource, at path: String, acl: [ACL] = .clientDefault, by deadline: Deadline = .never,
        patience: AttemptPatience = .wait, afterLoss: AfterLoss = .ends, recipeTrace: RecipeTrace? = nil,
        _ body: @escaping @Sendable (Attempt) async throws(ZooKeeperError) -> R
    ) async throws(ZooKeeperError) -> R {
        let waits = patience == .wait && !deadline.isImmediate
        var client =
            waits && afterLoss == .ends && deadline.isAsked
            ? try await source.connectedSession(by: deadline, for: path) : source.session
        while true {
            do throws(ZooKeeperError) {
                return try await run(client, at: path, acl: acl, by: deadline, patience, recipeTrace, body)
            } catch {
                // The request was for a node below it, whose name the caller has never seen.
                if error.code == .badArguments, let violation = NodePath(path).violation {
                    throw ZooKeeperError(.badArguments, path: path, message: "\(violation)")
                }
                guard afterLoss == .beginsAnew, waits else { throw error }
                client = try source.successor(of: client, after: error)
            }
        }
    }

    private static func run<R: Sendable>(
        _ client: ZooKeeperClient, at path: String, acl: [ACL], by deadline: Deadline, _ patience: AttemptPatience,
        _ recipeTrace: RecipeTrace?, _ body: @escaping @Sendable (Attempt) async throws(ZooKeeperError) -> R
    ) async throws(ZooKeeperError) -> R {
        let isImmediate = deadline.isImmediate
        let deadline = patience == .once || isImmediate ? Deadline(whileConnected: client, path: path) : deadline
        return try await deadline.limit { (expiry: Expiry) async throws(ZooKeeperError) -> R in
            let attempt = Attempt(
                client, path, acl, isTry: patience == .once, isImmediate: isImmediate, recipeTrace: recipeTrace)
            do throws(ZooKeeperError) {
                return try await body(attempt)
            } catch {
                guard error.code == .cancelled else { throw error }
                throw ZooKeeperError(expiry.isSet ? .deadlineExceeded : .cancelled, path: path)
            }
        }
    }

    // MARK: - Lost connections

    /// Waits for a connection if that was lacking, and brings the server up to date: whatever had been sent has then been
    /// performed, or never will be. Throws the error again if it is another one, and in a try.
    func recover(from error: ZooKeeperError) async throws(ZooKeeperError) {
        var error = error
        while true {
            guard error.code.isWorthReconnecting, !isTry, !isImmediate else { throw error }
            try await client.awaitConnection(for: path)
            do throws(ZooKeeperError) {
                return try await client.sync(path)
            } catch let next {
                error = next
            }
        }
    }

    /// Does something that may be done twice, and again after each lost connection.
    @discardableResult
    func repeating<R>(_ work: () async throws(ZooKeeperError) -> R) async throws(ZooKeeperError) -> R {
        while true {
            do throws(ZooKeeperError) {
                return try await work()
            } catch {
                try await recover(from: error)
            }
        }
    }

    /// Waits until an answer opens the window in which nobody else can hold, if it has closed; then everything has to be
    /// looked at again.
    ///
    /// - Returns: whether it was open.
    func isWindowOpen() async throws(ZooKeeperError) -> Bool {
        if client.isHolding { return true }
        try await recover(from: ZooKeeperError(.connectionLoss, path: path))
        return false
    }

    /// The same on the next session, when its own was lost; throws the error if there is none.
    func successor(from sessions: any SessionSource, after error: ZooKeeperError) throws(ZooKeeperError) -> Attempt {
        Attempt(try sessions.successor(of: client, after: error), path, acl, isTry: isTry)
    }

    // MARK: - Watches

    /// The facts of a node or `nil`, and a watch for ``wait(upTo:)`` that sees it made, changed and deleted.
    ///
    /// - Parameter asked: the request, if it has travelled with others.
    func watchExists(
        _ path: String, asked: Pending<(stat: Stat?, change: Watch)>? = nil
    ) async throws(ZooKeeperError) -> Stat? {
        let (stat, watch) = if let asked { try await asked.value() } else { try await client.watchExists(path) }
        arm(watch, .existence)
        return stat
    }

    /// The data of a node, and a watch that sees it changed and deleted; `noNode` if there is none, and no watch.
    func watchData(at path: String) async throws(ZooKeeperError) -> NodeData {
        let (node, watch) = try await client.watchData(at: path)
        arm(watch, .data)
        return node
    }

    /// The same of many nodes, one request for each, sent together; `nil` for those that are missing or must not be read.
    func watchData(of paths: [String]) async throws(ZooKeeperError) -> [NodeData?] {
        var nodes = [NodeData?](repeating: nil, count: paths.count)
        for look in await client.look(at: paths) {
            if let error = look.error { throw error }
            if let watch = look.watch { arm(watch, .data) }
            nodes[look.place] = look.node
        }
        return nodes
    }

    /// The children of a node, and a watch that sees them come and go; `noNode` if it does not exist, and no watch.
    func watchChildren(of path: String) async throws(ZooKeeperError) -> Children {
        let (children, watch) = try await client.watchChildren(of: path)
        arm(watch, .children)
        return children
    }

    /// Keeps a watch for ``wait(upTo:)``.
    func arm(_ watch: Watch, _ kind: ArmedWatches.Kind) {
        if watches == nil { watches = ArmedWatches() }
        watches?.arm(watch, kind)
    }

    /// Ends one ``wait(upTo:)``, now or later, as a watch on the attempt's path would; on any thread.
    var bell: @Sendable () -> Void {
        let armed = watches ?? ArmedWatches()
        watches = armed
        return armed.bell
    }

    /// Waits until a watch fires, also one that has fired before.
    ///
    /// - Returns: its path; `nil` when the time is over.
    /// - Throws: `deadlineExceeded` if the attempt has a timeout of zero.
    func wait(upTo limit: Duration? = nil) async throws(ZooKeeperError) -> String? {
        if isImmediate { throw ZooKeeperError(.deadlineExceeded, path: path) }
        parent = nil
        if let recipeTrace, !hasToldWaiting {
            hasToldWaiting = true
            recipeTrace.record(.waiting, to: client)
        }
        var armed = watches ?? ArmedWatches()
        watches = nil
        defer { watches = armed }
        return try await armed.wait(upTo: limit, on: client.runtime, whenRung: path)
    }

    /// Hands over the watch that is armed on a node's existence, if there is one.
    func takeWatch(onExistenceOf path: String) -> Watch? { watches?.take(path, .existence) }

    // MARK: - Parents

    /// Makes a node and what is missing above it, through lost connections; content if the node exists.
    ///
    /// - Returns: `false` if it was found, which may be by a request whose answer was lost.
    @discardableResult
    func make(
        _ path: String, _ data: [UInt8], _ mode: CreateMode = .persistent
    ) async throws(ZooKeeperError) -> Bool {
        while true {
            do throws(ZooKeeperError) {
                do throws(ZooKeeperError) {
                    try await client.create(path, data, mode: mode, acl: acl)
                    return true
                } catch let error where error.code == .noNode {
                    guard let parent = NodePath(path).parent else { throw error }
                    try await makeParents(parent.text)
                }
            } catch {
                if error.code == .nodeExists { return false }
                try await recover(from: error)
            }
        }
    }

    /// Makes the node and what is missing above it; content if all of it exists.
    func makeParents(_ path: String, _ mode: CreateMode = .container) async throws(ZooKeeperError) {
        let rounds = 1 + (parent.map { $0.path.isSameNode(as: path) ? $0.rounds : 0 } ?? 0)
        parent = (path, rounds)
        guard rounds <= RecipeLimits.attempts.value else {
            throw ZooKeeperError(.noNode, path: path, message: "the node was deleted repeatedly")
        }
        try await Parents.make(path, with: client, mode: mode, acl: acl)
    }

    // MARK: - In the background

    /// Deletes a persistent node whatever becomes of the attempt. Closing the client waits for that.
    func removePersistent(_ path: String) {
        client.cleaner.repair("remove the node", at: path) { client throws(ZooKeeperError) in
            try await client.deleteIfPresent(path)
        }
    }

    /// Deletes an ephemeral node whatever becomes of the attempt.
    func remove(_ path: String) {
        client.cleaner.start { client throws(ZooKeeperError) in try await client.deleteIfPresent(path) }
    }

    /// Deletes in the background every child of `parent` that has `id` in its name.
    func removeNodes(of id: AttemptID, below parent: String) {
        client.cleaner.start { client throws(ZooKeeperError) in try await client.sweep(below: parent, after: id) }
    }
}

/// How long an attempt to hold something waits.
package enum AttemptPatience: Hashable, Sendable {
    /// Until it holds, is cancelled or meets its deadline.
    case wait
    /// Not at all: gives up if anything stands in the way, or if any request fails.
    case once
}
