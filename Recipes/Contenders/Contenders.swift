public import ConclaveClient
public import ConclaveCore

/// The queue of clients that compete for a lock or for leadership, with sequential nodes below one path.
///
/// Every child whose name ends in a sequence number is a contender, whatever comes before the number, so clients of
/// Curator and kazoo count too. This type only reads; ``DistributedLock``, ``ReadWriteLock`` and ``MasterElection``
/// compete.
public struct Contenders: Sendable {
    let sessions: any SessionSource
    let path: String
    private let givenIdentity: String?
    let acl: [ACL]

    /// The default limit of ``list(limit:)``.
    @usableFromInline package static let defaultListLimit = RecipeLimits.listedContenders.value

    /// Creates a view of the contenders below `path`.
    public init(_ client: any SessionSource, at path: String) {
        self.init(client, at: path, identity: "", acl: .clientDefault)
    }

    /// - Parameter identity: the data of a contender's node, or `nil` for the host name and the process id.
    init(_ sessions: any SessionSource, at path: String, identity: String?, acl: [ACL]) {
        self.sessions = sessions
        self.path = path
        givenIdentity = identity
        self.acl = acl
    }

    /// Returns the data of a contender's node.
    func identity(on client: ZooKeeperClient) -> [UInt8] { client.nodeData(forIdentity: givenIdentity) }

    /// Returns the holders and waiters in the order in which they will hold. The list is empty if the path does not
    /// exist.
    ///
    /// The list may be out of date when it arrives. Contenders that leave while it is being read are omitted. During a
    /// lock delay, no contender is a holder.
    ///
    /// - Parameter limit: how many to read, from the front of the queue.
    /// - Cost: one request for the names and one for each hundred contenders.
    public func list(limit: Int = Self.defaultListLimit) async throws(ZooKeeperError) -> [Contender] {
        try await sessions.ask { client throws(ZooKeeperError) in try await list(limit, client) }
    }

    private func list(_ limit: Int, _ client: ZooKeeperClient) async throws(ZooKeeperError) -> [Contender] {
        let children = try await client.childrenIfPresent(of: path)
        let names = HoldRegistry.shared.unfinished(among: children, at: path, of: client).sorted()
        // kazoo, whose names lack this prefix, ignores lock delays.
        let isDelayed = names.first?.text.hasPrefix("_c_") == true && !HoldMarker.orphans(among: children).isEmpty
        var contenders: [Contender] = []
        var onlySharedBefore = true
        var firstSequence: Int32?
        var rest = names[...]
        while !rest.isEmpty, contenders.count < limit {
            let chunk = rest.prefix(min(RecipeLimits.readBatch.value, limit - contenders.count))
            rest = rest.dropFirst(chunk.count)
            let answers = try await client.read(chunk.map { .data(node($0.text)) })
            for (name, answer) in zip(chunk, answers) {
                // A node that is not ephemeral is not a contender, but another recipe's node whose name ends in a
                // number.
                guard case .data(let node) = answer, node.stat.isOfSession else { continue }
                if contenders.isEmpty { firstSequence = name.sequence }
                // When a Curator writer also takes the read lock, both of its nodes have the same sequence number.
                let isHolder = !isDelayed && (name.sequence == firstSequence || name.isShared && onlySharedBefore)
                if !name.isShared { onlySharedBefore = false }
                let token =
                    contenders.isEmpty
                    ? try await Announcement.token(ofNodeAt: self.node(name.text), node.stat, with: client)
                    : FencingToken(node.stat.czxid)
                contenders.append(
                    Contender(
                        identity: String(decoding: node.bytes, as: UTF8.self), position: contenders.count,
                        isShared: name.isShared, isHolder: isHolder, sinceMilliseconds: node.stat.ctime,
                        session: node.stat.ephemeralOwner, token: token,
                        path: self.node(name.text)))
            }
        }
        return contenders
    }

    /// Asks a holder to release its lock or leases. The holder decides whether and when to do so.
    ///
    /// The holder's ``LockGrant/revocationRequested()`` returns, or the listener of Curator's `makeRevocable` is
    /// called. The request overwrites the holder's identity. For a first-come lock it reaches the current holder.
    ///
    /// The leader of an election does not listen for the request. The request is not written to a candidate's node if
    /// Curator's `LeaderLatch` could be watching that node, because the write would stall the latch.
    ///
    /// - Returns: `false` if the contender's node no longer exists, if it was waiting out a lock delay, or if the
    ///   request was not written.
    /// - Cost: one request; three for a candidate of an election.
    @discardableResult
    public func requestRevocation(of contender: Contender) async throws(ZooKeeperError) -> Bool {
        // The first contender holds unless it is waiting out a lock delay.
        guard contender.isHolder || contender.position > 0 else { return false }
        return try await Revocation.request(contender.path, with: sessions.session)
    }

    func node(_ name: String) -> String { NodePath.text(of: name, below: path) }
}
