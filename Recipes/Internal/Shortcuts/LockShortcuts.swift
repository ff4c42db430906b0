import ConclaveClient
import ConclaveCore

/// Chooses the optimisations that one contender of a lock may use, and passes the contender's events on to them.
///
/// | Shortcut | Saves |
/// |---|---|
/// | ``Receipts`` | the listing after the predecessor's release, and the wait for its commit |
/// | ``LocalLine`` | listings and notifications between the tasks of one session |
/// | ``ShortListing`` | reading all of a long queue in order to join it |
/// | ``ReaderListing`` | reading the other readers in order to join them |
/// | ``LateReply`` | the listing that finds the node of an abandoned create |
///
/// Each of these types gives its own safety argument. Whenever one is in doubt, the contender lists the whole queue.
struct LockShortcuts {
    private let attempt: Attempt
    /// The contender's role in its session's local line, or `nil` if it does not join that line.
    private let role: LocalLine.Role?
    /// Whether the calling task may already hold this lock. Only a full listing can reveal that deadlock.
    private let mayDeadlock: Bool
    private let handsOverEarly: Bool
    let receipts: Receipts?
    private(set) var waiter: LocalWaiter?
    private var shortListing: ShortListing?
    private var readerListing: ReaderListing?
    private var hasSeenContention = false
    private(set) var lateReply: LateReply?

    /// Returns `nil` if the client's runtime has switched the shortcuts off.
    init?(_ attempt: Attempt, at parent: String, as kind: ContenderKind, isShared: Bool, reportsPosition: Bool) {
        guard attempt.client.runtime.usesLockShortcuts else { return nil }
        self.attempt = attempt
        mayDeadlock = TaskHolds.mayHoldLock(at: parent, of: attempt.client)
        // Positions come from full listings, and a non-blocking attempt decides on its first listing.
        let needsFullListing = reportsPosition || attempt.isTry || attempt.isImmediate
        // A new leader's first look at the election, and a reader's upgrade, must not find the predecessor's node.
        handsOverEarly = kind != .latch
        let isEarly = handsOverEarly && isShared == kind.isShared
        receipts = reportsPosition ? nil : Receipts(client: attempt.client, isEarly: isEarly)
        // Candidates of an election can change places, which the local line cannot follow.
        role = needsFullListing || kind == .latch ? nil : .init(isShared: isShared, hasSharedName: kind.isShared)
        shortListing = needsFullListing || isShared || mayDeadlock ? nil : ShortListing()
        readerListing = kind == .read && !reportsPosition && !mayDeadlock ? ReaderListing(of: attempt.client) : nil
    }

    // MARK: - Joining the queue

    /// Returns the session's line for the queue at `parent`, or `nil` if this contender does not join it. A reader
    /// whose listings are short gains nothing from the line, unless it has to wait for a writer of its own session.
    func localLine(at parent: String) -> LocalWaiter.SharedLine? {
        guard role != nil else { return nil }
        let line = LocalWaiter.SharedLine.at(parent, of: attempt.client)
        return readerListing?.isSupported == true && !line.hasWriter ? nil : line
    }

    /// Whether to send a listing with the create. Behind the first few waiters of its session, a contender usually
    /// learns its place from the local line instead.
    func needsListing(in line: LocalWaiter.SharedLine?) -> Bool {
        mayDeadlock || line?.count ?? 0 < (role?.isShared == true ? 16 : 2)
    }

    /// Returns the children that the listing beside the create of `prefix` needs, or `nil` if it needs all.
    mutating func firstScope(beside prefix: String) -> ListingScope? {
        readerListing?.ownName = NodeName(ofNodeAt: prefix).text
        return shortListing == nil ? readerListing?.scope : .newest(ShortListing.limit)
    }

    /// The children that later listings need. A waiter in the local line lists all, because the line shares them.
    var scope: ListingScope? { waiter == nil ? readerListing?.scope : nil }

    /// Calls `submit`, which queues the create request, and joins the local line in the same atomic step.
    mutating func join(_ line: LocalWaiter.SharedLine?, _ submit: () -> Void) {
        guard let role, let line else { return submit() }
        waiter = LocalWaiter(on: line, of: attempt.client, as: role, wake: attempt.waker, submit: submit)
    }

    /// Waits for the reply to the create. If the task is cancelled first, the request becomes the ``lateReply``.
    /// Without a connection it does not, because the caller can then still prevent the request from being sent.
    mutating func awaitReply(to create: Pending<ZooKeeperClient.CreatedNode>) async throws(ZooKeeperError) {
        guard await !create.arrives(), attempt.client.isConnected else { return }
        lateReply = LateReply(create: create)
        throw ZooKeeperError(.cancelled, path: attempt.path).afterWrite()
    }

    /// Records the contender's new node. Returns `true` if `listing` is incomplete, so that the caller must discard it.
    mutating func created(_ node: ZooKeeperClient.CreatedNode, listing: Pending<Children>?, on connection: UInt32) async
        -> Bool
    {
        guard let name = ContenderName(NodeName(ofNodeAt: node.path).text) else { return false }
        waiter?.named(name, on: connection)
        guard shortListing != nil else { return false }
        // A failed listing stays with the caller, which gets the error when it reads the names.
        guard let tail = try? await listing?.value(), tail.names.count < tail.stat.numChildren else { return false }
        waiter?.listed(tail.names, areAll: false, on: connection)
        found(name, among: tail.names)
        return true
    }

    /// Records names that contain the contender's node. They serve only to choose which predecessor to watch.
    mutating func found(_ name: ContenderName, among names: [String]) {
        shortListing?.read(names, for: name)
        readerListing?.ownName = name.text
    }

    /// Forgets the contender's node. Returns its local waiter, which leaves the line when the caller drops it.
    @discardableResult
    mutating func reset() -> LocalWaiter? {
        _ = shortListing?.takePredecessor()
        return waiter.take()
    }

    // MARK: - Waiting and holding

    /// Records a listing that shows all contenders that can block this one. It supersedes a short listing.
    mutating func listed(_ children: Children, on connection: UInt32) {
        _ = shortListing?.takePredecessor()
        if children.stat.numChildren > 1 { hasSeenContention = true }
        readerListing?.read(children, on: connection)
        if readerListing?.isPartial != true { waiter?.listed(children.names, areAll: true, on: connection) }
    }

    /// Returns the predecessor to watch: `listed`, which comes from a full listing, or else the short listing's.
    mutating func willWait(behind listed: ContenderName?) -> ContenderName? {
        hasSeenContention = true
        return listed ?? shortListing?.takePredecessor()
    }

    /// Records the grant, and returns the notifier with which the holder will tell its successor of the release.
    func granted(_ path: String, isFirst: Bool) -> ReleaseNotifier {
        let isFirst = isFirst && readerListing?.isPartial != true
        waiter?.granted(isFirst: isFirst)
        return ReleaseNotifier(
            path: path, acl: attempt.acl, waiter: waiter, isFirst: isFirst, isContended: hasSeenContention,
            handsOverEarly: handsOverEarly)
    }
}
