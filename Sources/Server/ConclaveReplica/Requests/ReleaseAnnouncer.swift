import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree

/// Tells the waiters of a lock about a release that is proposed and not yet committed; see ``EarlyRelease``.
///
/// **Why this is safe.** A holder that has sent its release has finished, even if the release is lost. The next holder
/// must only read what it would read after the commit. The leader's barrier covers every transaction that was committed
/// before the release was sent, and every earlier write of the holder's session. An announcement waits until this
/// server has applied the barrier, and carries the last applied zxid, so that the client cannot move to a server that
/// is behind.
struct ReleaseAnnouncer: Sendable {
    private let checksRead: Bool
    /// The releases in flight in the order of their zxids. The limit on outstanding requests bounds their number.
    private var releases: [(release: ProposedRelease, isAnnounced: Bool)] = []
    /// Reused between announcements to avoid allocations.
    private var watchers: [UInt64] = []

    init(_ options: ServerOptions) { checksRead = !options.skipACL && options.checksReadOnEvents }

    var isEmpty: Bool { releases.isEmpty }

    mutating func proposed(_ proposal: Proposal, _ connections: inout ConnectionTable) {
        guard let release = ProposedRelease(proposal) else { return }
        releases.append((release, false))
        announceIfDue(releases.count - 1, &connections)
    }

    /// Forgets the committed releases, and announces those whose barriers have been applied.
    mutating func applied(_ connections: inout ConnectionTable) {
        let applied = connections.lastApplied
        releases.removeFirst(releases.prefix { $0.release.zxid <= applied }.count)
        for index in releases.indices where !releases[index].isAnnounced { announceIfDue(index, &connections) }
    }

    /// Repeats an announcement for a watch that was set after it. Cost: O(n) in the releases in flight.
    mutating func watched(_ path: ArraySlice<UInt8>, _ connections: inout ConnectionTable) {
        for (release, isAnnounced) in releases where isAnnounced && release.zxid > connections.lastApplied {
            // The paths of one lock differ at their ends.
            func isWatched(_ other: NodePath) -> Bool {
                other.utf8.count == path.count && other.utf8.reversed().elementsEqual(path.reversed())
            }
            if isWatched(release.receipt) || isWatched(release.node) { return announce(release, &connections) }
        }
    }

    /// Forgets all releases, because the server's role has ended and they may never be committed.
    mutating func removeAll() { releases = [] }

    private mutating func announceIfDue(_ index: Int, _ connections: inout ConnectionTable) {
        guard releases[index].release.barrier <= connections.lastApplied else { return }
        releases[index].isAnnounced = true
        announce(releases[index].release, &connections)
    }

    /// Sends the receipt's event first, so that the waiter has it by the time the deletion wakes it.
    private mutating func announce(_ release: ProposedRelease, _ connections: inout ConnectionTable) {
        let acl = checksRead && release.acl != .open ? release.acl : nil
        send(.created, release.receipt, readableBy: acl, &connections)
        send(.deleted, release.node, readableBy: acl, &connections)
    }

    private mutating func send(
        _ kind: WatchEvent.Kind, _ path: NodePath, readableBy acl: [ACL]?, _ connections: inout ConnectionTable
    ) {
        watchers.removeAll(keepingCapacity: true)
        connections.watches.fireEarly(at: path, into: &watchers)
        for watcher in watchers {
            guard let slot = connections.slot(of: ConnectionID(rawValue: watcher)) else { continue }
            if let acl, !AccessControl.isAllowed(.read, by: acl, identities: connections[slot].credentials.identities) {
                // The committed change decides what this client may see, as for any other watch. The watch fitted
                // before.
                _ = connections.watches.add(path, .data, for: watcher)
            } else {
                connections.sendEvent(kind, path, zxid: connections.lastApplied, isEarly: true, slot)
            }
        }
    }
}
