public import ConclaveClient
public import ConclaveCore
import RecipeLayouts

/// Gives each of at most `count` workers a small number of its own: the lowest that is free.
///
/// ```swift
/// let slots = WorkerSlots(client, at: "/workers/numbers", count: 1_024, identity: "host-7")
/// try await slots.withSlot { slot in
///     try await serve(idsWith: slot.number)            // the worker part of snowflake-like ids
/// }
/// ```
///
/// - **Guarantee**: like a lock, a number is held by one worker at a time (S1–S9 in `docs/reference/Safety.md`). The
///   body is cancelled when the hold ends early, and tokens grow from holder to holder.
/// - **Layout**: an ephemeral node `<path>/slots/<number>_<uuid>` holds the worker's identity. The transaction that
///   creates it also writes `slots`, conditional on the version that the worker listed. Waiters queue in
///   `<path>/queue`, as for a ``DistributedLock``.
/// - **Order**: waiters get numbers in order of arrival, but a newcomer that finds a free number may take it first.
/// - **No herd effect**: a number that becomes free wakes one waiter.
/// - **Cancellation and deadline** end the wait and leave no node behind.
/// - **Session loss**: waiters throw. With an `EnsembleClient`, waiters instead keep waiting on the next session.
///   Holders lose their hold, and the number becomes free. To keep ids generated with that number from repeating, wait
///   until the clock has passed the previous holder's timestamps, or use ``WorkerSlots/Slot/token``.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Source**: worker numbers of snowflake ids; the versioned listing is our own.
public struct WorkerSlots: Sendable {
    /// A worker that holds a number.
    public struct Holder: Hashable, Sendable {
        /// The worker number.
        public let number: Int
        /// The identity that the worker gave, or else its host name and process id.
        public let identity: String
        /// The worker's session.
        public let session: SessionID
        /// When the worker took the number, in milliseconds since 1970 by the leader's clock.
        package let sinceMilliseconds: Int64
        /// The holder's fencing token, which grows from holder to holder.
        public let token: FencingToken
    }

    let sessions: any SessionSource
    private let path: String
    private let count: Int
    private let identity: String?
    private let acl: [ACL]
    private let queue: DistributedLock

    /// Creates a handle for the numbers 0 to `count` − 1 at a path. The nodes are created on first use.
    ///
    /// - Parameters:
    ///   - client: the session that holds the number.
    ///   - path: the recipe's node, which must not be used for anything else.
    ///   - count: how many numbers there are, at least 1. Clients may give different counts, and each takes only
    ///     numbers below its own count.
    ///   - identity: the name that ``holders()`` shows for this worker. The default is the host name and the process
    ///     id.
    ///   - acl: the access control list of new nodes.
    public init(
        _ client: any SessionSource, at path: String, count: Int, identity: String? = nil, acl: [ACL] = .clientDefault
    ) {
        sessions = client
        self.path = path
        self.count = count
        self.identity = identity
        self.acl = acl
        queue = DistributedLock(
            client, at: WorkerSlotsChild.queue.path(below: path), identity: identity, acl: acl)
    }

    private var slotsPath: String { WorkerSlotsChild.slots.path(below: path) }

    /// Waits for a number, runs the body, gives the number back.
    ///
    /// The body is cancelled when the hold is lost; see ``DistributedLock/withLock(timeout:onPosition:_:)``.
    public func withSlot<R>(
        timeout: Duration? = nil, _ body: (WorkerSlots.Slot) async throws -> R
    ) async throws -> R {
        let slot = try await acquire(timeout: timeout)
        return try await slot.hold.scope { try await body(slot) }
    }

    /// Waits for a number.
    ///
    /// - Parameter timeout: how long to wait at most; `nil` waits without a limit, zero tries once.
    /// - Throws: `deadlineExceeded`, `cancelled`, `sessionExpired`, or the error of a failed request.
    public func acquire(timeout: Duration? = nil) async throws(ZooKeeperError) -> WorkerSlots.Slot {
        let isTry = timeout.map { $0 <= .zero } ?? false
        let deadline = Deadline(after: timeout, on: sessions.runtime)
        // Try for a free number before joining the queue. A blocking call waits here for a connection, but not for a
        // number.
        if let slot = try await take(by: deadline, isTry ? .once : .wait, waits: false) { return slot }
        if isTry { throw ZooKeeperError.timeout(at: path) }
        // Only the first waiter in the queue watches the numbers, so that a freed number wakes one client.
        let turn = try await queue.acquire(deadline, isLimited: false)
        do {
            guard let slot = try await take(by: deadline, .wait, waits: true) else {
                preconditionFailure("an attempt that waits ended without a number and without an error")
            }
            // Leave the queue in the background. The number is already held, so the caller should get it without delay.
            turn.hold.abandon()
            return slot
        } catch {
            await turn.release()
            throw error
        }
    }

    /// Takes a number if one is free. Otherwise returns `nil` and leaves no node behind.
    public func tryAcquire() async throws(ZooKeeperError) -> WorkerSlots.Slot? {
        try await take(by: .never, .once, waits: false)
    }

    /// Returns the current holders, sorted by number.
    ///
    /// - Cost: one request, and one for each hundred holders.
    public func holders() async throws(ZooKeeperError) -> [Holder] {
        let (names, nodes) = try await sessions.ask { client throws(ZooKeeperError) in
            let names = try await client.childrenIfPresent(of: slotsPath)
            return (names, try await client.dataOfMany(names.map { NodePath.text(of: $0, below: slotsPath) }))
        }
        let holders = zip(names, nodes).compactMap { name, node -> Holder? in
            guard let node, let number = Self.number(of: name) else { return nil }
            return Holder(
                number: number, identity: String(decoding: node.bytes, as: UTF8.self),
                session: node.stat.ephemeralOwner, sinceMilliseconds: node.stat.ctime,
                token: FencingToken(node.stat.czxid))
        }
        return holders.sorted { $0.number < $1.number }
    }

    // MARK: - Names

    /// Parses the worker number from a node's name; returns `nil` if the name has another format.
    package static func number(of name: String) -> Int? {
        guard let mark = name.utf8.firstIndex(of: UInt8(ascii: "_")) else { return nil }
        let digits = name[..<mark]
        guard let number = Int(digits), number >= 0, String(number) == digits else { return nil }
        return number
    }

    /// Returns the lowest number below `count` that none of the named nodes holds.
    static func lowestFree(among names: [String], count: Int) -> Int? {
        let taken = Set(names.compactMap(number))
        return (0..<count).first { !taken.contains($0) }
    }

    private func node(_ number: Int, _ id: AttemptID) -> String {
        NodePath.text(of: "\(number)_\(id.text)", below: slotsPath)
    }

    // MARK: - Taking

    private func take(by deadline: Deadline, _ patience: BlockingMode, waits: Bool) async throws(ZooKeeperError)
        -> WorkerSlots.Slot?
    {
        guard count > 0 else {
            throw ZooKeeperError(.badArguments, path: path, message: "the count of slots must be at least 1")
        }
        return try await Attempt.run(
            sessions, at: slotsPath, acl: acl, by: deadline, patience: patience,
            afterLoss: .restarts, addsNode: true
        ) { attempt throws(ZooKeeperError) -> WorkerSlots.Slot? in
            let id = AttemptID(drawnBy: attempt.client)
            guard let (number, czxid) = try await take(id, waits: waits, deadline.timeout, attempt) else { return nil }
            // The hold is shared, because workers hold other numbers under the same parent at the same time.
            let hold = Hold(
                client: attempt.client, parent: slotsPath, path: node(number, id),
                token: FencingToken(czxid), isShared: true, removal: .byName,
                recipeTrace: RecipeTrace(.workerNumber, at: path, by: attempt.client))
            hold.begin(ownWatch: nil)
            return WorkerSlots.Slot(number: number, hold)
        }
    }

    /// Takes the lowest free number. Returns `nil` if none is free and `waits` is false.
    ///
    /// The transaction that creates the node also writes the parent, conditional on the version in the listing, so two
    /// attempts that saw the same number free cannot both succeed. The node's name includes the attempt id, so after a
    /// lost reply the attempt finds its own node and cannot confuse it with another worker's.
    ///
    /// - Returns: the number, and the zxid that created its node.
    private func take(
        _ id: AttemptID, waits: Bool, _ timeout: Duration?, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> (number: Int, czxid: Zxid)? {
        // The number whose node this attempt may have created. It is reset once the create has certainly failed.
        var asked: Int?
        var backoff = ConflictBackoff(on: attempt.client.runtime)
        do throws(ZooKeeperError) {
            return try await attempt.until(despite: [.noWatcher]) {
                () throws(ZooKeeperError) -> (number: Int, czxid: Zxid)?? in
                let czxid: Zxid?
                if let number = asked {
                    let found = try await attempt.client.exists(node(number, id))
                    czxid = found?.ephemeralOwner == attempt.client.sessionID ? found?.czxid : nil
                } else if let free = try await lowestFree(watches: waits, attempt) {
                    asked = free.number
                    // The round that creates the parent has several writes for each rival.
                    if free.version != nil { backoff.willWrite(with: attempt.client) }
                    czxid = try await make(node(free.number, id), parentVersion: free.version, attempt)
                } else {
                    guard waits else { return .some(nil) }
                    _ = try await attempt.wait()
                    backoff = ConflictBackoff(on: attempt.client.runtime)
                    return nil
                }
                guard let number = asked, let czxid else {
                    asked = nil
                    await backoff.conflicted(timeout: timeout)
                    return nil
                }
                guard try await attempt.isWindowOpen() else { return nil }
                return (number, czxid)
            }
        } catch {
            if let asked, !error.isSessionOver { attempt.remove(node(asked, id)) }
            throw error
        }
    }

    /// Returns the lowest free number and the version of the parent, which is `nil` if the parent is missing.
    private func lowestFree(
        watches: Bool, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> (number: Int, version: Int32?)? {
        do throws(ZooKeeperError) {
            let children =
                watches
                ? try await attempt.watchChildren(of: slotsPath)
                : try await attempt.client.unsortedChildren(of: slotsPath)
            return Self.lowestFree(among: children.names, count: count).map { ($0, children.stat.version) }
        } catch let error where error.code == .noNode {
            return (0, nil)
        }
    }

    /// Creates a number's node if the parent still has this version or is still missing, and returns its zxid; `nil` if
    /// the parent has changed.
    private func make(_ node: String, parentVersion: Int32?, _ attempt: Attempt) async throws(ZooKeeperError) -> Zxid? {
        var pipeline = Pipeline(attempt.client)
        var operations: [WriteOperation] = [
            .setData(slotsPath, [], version: parentVersion),
            .create(node, attempt.client.nodeData(forIdentity: identity), mode: .ephemeral, acl: acl),
        ]
        if parentVersion == nil {
            // The parent is persistent, because its version must never restart.
            Parents.provide(
                path, levels: RecipeLimits.providedParents.value, in: &pipeline, mode: .persistent, acl: acl)
            operations.insert(.create(slotsPath, [], acl: acl), at: 0)
        }
        let answer = pipeline.transaction(operations)
        await pipeline.send()
        do throws(ZooKeeperError) {
            // A transaction has one zxid, so the parent's `mzxid` is also the new node's `czxid`.
            for case .dataSet(let stat) in try await answer.value() { return stat.mzxid }
            throw ZooKeeperError(.protocolViolation, path: node, message: "the transaction's answer is incomplete")
        } catch let error where [.badVersion, .nodeExists, .noNode].contains(error.code) {
            // An ancestor could not be provided. This either creates it, or throws the reason.
            if parentVersion == nil, error.code == .noNode { try await attempt.makeParents(slotsPath, .persistent) }
            return nil
        }
    }
}
