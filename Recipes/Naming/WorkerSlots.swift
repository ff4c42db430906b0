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
/// - **Guarantee**: a number is held by one worker at a time, like a lock (S1–S9): the body is cancelled when the hold
///   ends early, and tokens grow from holder to holder.
/// - **Layout**: `<path>/slots/<number>_<uuid>`, ephemeral, the identity as data; taken in one transaction that writes
///   `slots` under the version of the listing. Who waits queues in `<path>/queue` as in a ``DistributedLock``.
/// - **Order**: who waits gets a number in turn; a newcomer that finds one free may take it first.
/// - **No herd**: a number that becomes free wakes one waiter.
/// - **Cancellation and deadline** end the wait; nothing stays behind (S7).
/// - **Session loss**: waiters throw, holders are told `lost`, the number is free for others. Ids that were made with
///   it must not repeat: wait out the clock or use ``WorkerSlot/token``.
/// - **Cost**: see `docs/WorkerIDs.md`.
/// - **Source**: worker numbers of snowflake ids; the versioned listing is our own.
public struct WorkerSlots: Sendable {
    /// A worker that holds a number.
    public struct Holder: Hashable, Sendable {
        /// The number.
        public let number: Int
        /// What it says of itself.
        public let identity: String
        /// Its session.
        public let session: SessionID
        /// Since when, in milliseconds since 1970 by the leader's clock.
        public let sinceMilliseconds: Int64
        /// The number that grows from holder to holder.
        public let token: FencingToken
    }

    let sessions: any SessionSource
    private let path: String
    private let count: Int
    private let identity: String
    private let acl: [ACL]
    private let queue: DistributedLock

    /// Numbers from 0 to `count` − 1 at a path, which is created when it is first needed.
    ///
    /// - Parameters:
    ///   - client: the session that holds.
    ///   - path: for nothing else.
    ///   - count: how many numbers there are, at least 1; clients may differ, each takes only numbers below its own.
    ///   - identity: what others see in ``holders()``, such as a host name.
    ///   - acl: the access control list of the nodes that this creates.
    public init(
        _ client: any SessionSource, at path: String, count: Int, identity: String = "", acl: [ACL] = .clientDefault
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
        timeout: Duration? = nil, _ body: (WorkerSlot) async throws -> R
    ) async throws -> R {
        let slot = try await acquire(timeout: timeout)
        return try await slot.hold.scope { try await body(slot) }
    }

    /// Waits for a number.
    ///
    /// - Parameter timeout: how long to wait at most; `nil` waits without a limit, zero tries once.
    /// - Throws: `deadlineExceeded`, `cancelled`, `sessionExpired`, or what a request threw.
    public func acquire(timeout: Duration? = nil) async throws(ZooKeeperError) -> WorkerSlot {
        let isTry = timeout.map { $0 <= .zero } ?? false
        let deadline = Deadline(after: timeout, on: sessions.runtime)
        // Whoever goes on to wait looks first, and waits for a connection too.
        if let slot = try await take(by: deadline, isTry ? .once : .wait, waits: false) { return slot }
        if isTry { throw ZooKeeperError(.deadlineExceeded, path: path) }
        // One waiter at a time watches the numbers, so that one that becomes free wakes nobody else.
        let turn = try await queue.acquire(deadline)
        do {
            guard let slot = try await take(by: deadline, .wait, waits: true) else {
                preconditionFailure("an attempt that waits ended without a number and without an error")
            }
            // In the background: the number counts from now on, and its holder is to know.
            turn.hold.abandon()
            return slot
        } catch {
            await turn.release()
            throw error
        }
    }

    /// Takes a number if one is free and leaves nothing behind if none is: then it returns `nil`.
    public func tryAcquire() async throws(ZooKeeperError) -> WorkerSlot? {
        try await take(by: .never, .once, waits: false)
    }

    /// Who holds which number, in the order of the numbers.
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

    /// The number that a node stands for; `nil` if it stands for none.
    package static func number(of name: String) -> Int? {
        guard let mark = name.utf8.firstIndex(of: UInt8(ascii: "_")) else { return nil }
        let digits = name[..<mark]
        guard let number = Int(digits), number >= 0, String(number) == digits else { return nil }
        return number
    }

    /// The lowest number that none of the nodes stands for.
    static func lowestFree(among names: [String], count: Int) -> Int? {
        let taken = Set(names.compactMap(number))
        return (0..<count).first { !taken.contains($0) }
    }

    private func node(_ number: Int, _ id: AttemptID) -> String {
        NodePath.text(of: "\(number)_\(id.text)", below: slotsPath)
    }

    // MARK: - Taking

    private func take(
        by deadline: Deadline, _ patience: AttemptPatience, waits: Bool
    ) async throws(ZooKeeperError) -> WorkerSlot? {
        guard count > 0 else {
            throw ZooKeeperError(.badArguments, path: path, message: "the count of slots must be at least 1")
        }
        return try await Attempt.run(
            sessions, at: slotsPath, acl: acl, by: deadline, patience: patience, afterLoss: .beginsAnew
        ) { attempt throws(ZooKeeperError) -> WorkerSlot? in
            let id = AttemptID(drawnBy: attempt.client)
            guard let (number, czxid) = try await take(id, waits: waits, attempt) else { return nil }
            // Shared with the holders of the other numbers: they exclude nobody but who wants the same one.
            let hold = Hold(
                client: attempt.client, parent: slotsPath, path: node(number, id),
                token: FencingToken(czxid), isShared: true, removal: .byName,
                recipeTrace: RecipeTrace("worker number", at: path, by: attempt.client))
            hold.begin(ownWatch: nil)
            return WorkerSlot(number: number, hold)
        }
    }

    /// Takes the lowest free number; `nil` if none is free and it is not to wait for one.
    ///
    /// The node is made in a transaction that also writes the parent, on the condition that the parent has the version of
    /// the listing: two attempts that saw the same number free cannot both succeed. Names bear the id of the attempt, so a
    /// node is found again after a lost answer and is never taken for somebody else's.
    ///
    /// - Returns: the number, and the transaction that made its node.
    private func take(
        _ id: AttemptID, waits: Bool, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> (number: Int, czxid: Zxid)? {
        // The number that has been asked for, until it is certain that it was not given.
        var asked: Int?
        do throws(ZooKeeperError) {
            while true {
                do throws(ZooKeeperError) {
                    let czxid: Zxid?
                    if let number = asked {
                        let found = try await attempt.client.exists(node(number, id))
                        czxid = found?.ephemeralOwner == attempt.client.sessionID ? found?.czxid : nil
                    } else if let free = try await lowestFree(watches: waits, attempt) {
                        asked = free.number
                        czxid = try await make(node(free.number, id), parentVersion: free.version, attempt)
                    } else {
                        guard waits else { return nil }
                        _ = try await attempt.wait()
                        continue
                    }
                    guard let number = asked, let czxid else {
                        asked = nil
                        continue
                    }
                    if try await attempt.isWindowOpen() { return (number, czxid) }
                } catch {
                    // Somebody has removed this client's watches: it looks again.
                    if error.code != .noWatcher { try await attempt.recover(from: error) }
                }
            }
        } catch {
            if let asked, !error.isSessionOver { attempt.remove(node(asked, id)) }
            throw error
        }
    }

    private func lowestFree(
        watches: Bool, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> (number: Int, version: Int32)? {
        while true {
            do throws(ZooKeeperError) {
                let children =
                    watches
                    ? try await attempt.watchChildren(of: slotsPath) : try await attempt.client.children(of: slotsPath)
                return Self.lowestFree(among: children.names, count: count).map { ($0, children.stat.version) }
            } catch let error where error.code == .noNode {
                // Persistent: its version must not start anew.
                try await attempt.makeParents(slotsPath, .persistent)
            }
        }
    }

    /// Makes the node of a number that was free under this version of the parent; `nil` if somebody else was faster.
    private func make(_ node: String, parentVersion: Int32, _ attempt: Attempt) async throws(ZooKeeperError) -> Zxid? {
        do throws(ZooKeeperError) {
            let results = try await attempt.client.transaction([
                .setData(slotsPath, [], version: parentVersion),
                .create(node, Array(identity.utf8), mode: .ephemeral, acl: acl),
            ])
            guard case .dataSet(let stat)? = results.first else {
                throw ZooKeeperError(.protocolViolation, path: node, message: "the transaction's answer is incomplete")
            }
            // The transaction has one zxid, and so the node was made at the one at which the parent was written.
            return stat.mzxid
        } catch let error where error.code == .badVersion || error.code == .noNode {
            return nil
        }
    }
}
