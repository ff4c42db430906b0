import ConclaveClient
import ConclaveCore

/// Chooses the optimisations that one contender of a lock may use, and passes the contender's events on to them.
///
/// | Shortcut | Saves |
/// |---|---|
/// | ``Receipts`` | the listing after the predecessor's release |
/// | ``LocalLine`` | listings and notifications between the tasks of one session |
/// | ``ShortListing`` | reading all of a long queue in order to join it |
///
/// Each of these types gives its own safety argument. Whenever one is in doubt, the contender lists the whole queue.
struct LockShortcuts {
    private let attempt: Attempt
    /// The contender's role in its session's local line, or `nil` if it does not join that line.
    private let role: LocalLine.Role?
    /// Whether the calling task may already hold this lock. Only a full listing can reveal that deadlock.
    private let mayDeadlock: Bool
    let receipts: Receipts?
    private(set) var waiter: LocalWaiter?
    private var shortListing: ShortListing?
    private var hasSeenContention = false

    /// Returns `nil` if the client's runtime has switched the shortcuts off.
    init?(_ attempt: Attempt, at parent: String, as kind: ContenderKind, isShared: Bool, reportsPosition: Bool) {
        guard attempt.client.runtime.usesLockShortcuts else { return nil }
        self.attempt = attempt
        // A hold of another client counts too, because that client may know the same queue by another path.
        mayDeadlock = TaskHolds.current.contains { scope in
            scope.hold.client !== attempt.client || scope.hold.nodes.contains { $0.parent.isSameNode(as: parent) }
        }
        // Positions come from full listings, and a non-blocking attempt decides on its first listing.
        let needsFullListing = reportsPosition || attempt.isTry || attempt.isImmediate
        receipts = reportsPosition ? nil : Receipts(client: attempt.client)
        // Candidates of an election can change places, which the local line cannot follow.
        role = needsFullListing || kind == .latch ? nil : .init(isShared: isShared, hasSharedName: kind.isShared)
        shortListing = needsFullListing || isShared || mayDeadlock ? nil : ShortListing()
    }

    // MARK: - Joining the queue

    /// Returns the session's line for the queue at `parent`, or `nil` if this contender does not join it.
    func localLine(at parent: String) -> LocalWaiter.SharedLine? { role == nil ? nil : .at(parent, of: attempt.client) }

    /// Whether to send a listing with the create. Behind the first few waiters of its session, a contender usually
    /// learns its place from the local line instead.
    func needsListing(in line: LocalWaiter.SharedLine?) -> Bool {
        mayDeadlock || line?.count ?? 0 < (role?.isShared == true ? 16 : 2)
    }

    /// How many of the newest children the first listing needs, or `nil` if it needs all.
    var listingLimit: Int32? { shortListing == nil ? nil : ShortListing.limit }

    /// Calls `submit`, which queues the create request, and joins the local line in the same atomic step.
    mutating func join(_ line: LocalWaiter.SharedLine?, _ submit: () -> Void) {
        guard let role, let line else { return submit() }
        waiter = LocalWaiter(on: line, of: attempt.client, as: role, wake: attempt.waker, submit: submit)
    }

    /// Records the contender's new node. Returns `true` if `listing` is incomplete, so that the caller must discard it.
    mutating func created(_ node: CreatedNode, listing: Pending<Children>?, on connection: UInt32) async -> Bool {
        guard let name = ContenderName(NodeName(ofNodeAt: node.path).text) else { return false }
        waiter?.named(name, on: connection)
        // A failed listing stays with the caller, which gets the error when it reads the names.
        guard let tail = try? await listing?.value(), tail.names.count < tail.stat.numChildren else { return false }
        waiter?.listed(tail.names, areAll: false, on: connection)
        found(name, among: tail.names)
        return true
    }

    /// Records names that contain the contender's node. They serve only to choose which predecessor to watch.
    mutating func found(_ name: ContenderName, among names: [String]) { shortListing?.read(names, for: name) }

    /// Forgets the contender's node. Returns its local waiter, which leaves the line when the caller drops it.
    @discardableResult
    mutating func reset() -> LocalWaiter? {
        _ = shortListing?.takePredecessor()
        return waiter.take()
    }

    // MARK: - Waiting and holding

    /// Records a full listing, which supersedes a short one.
    mutating func listed(_ names: [String], on connection: UInt32) {
        _ = shortListing?.takePredecessor()
        if names.count > 1 { hasSeenContention = true }
        waiter?.listed(names, areAll: true, on: connection)
    }

    /// Returns the predecessor to watch: `listed`, which comes from a full listing, or else the short listing's.
    mutating func willWait(behind listed: ContenderName?) -> ContenderName? {
        hasSeenContention = true
        return listed ?? shortListing?.takePredecessor()
    }

    /// Records the grant, and returns the notifier with which the holder will tell its successor of the release.
    func granted(_ path: String, isFirst: Bool) -> ReleaseNotifier {
        waiter?.granted(isFirst: isFirst)
        return .init(path: path, acl: attempt.acl, waiter: waiter, isFirst: isFirst, isContended: hasSeenContention)
    }
}
