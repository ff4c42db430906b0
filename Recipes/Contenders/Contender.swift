import ConclaveClient
public import ConclaveCore

/// A client that holds a lock or waits for it, as described by its node.
public struct Contender: Hashable, Sendable {
    /// The name that the client has given itself, which is the text in its node. It may be empty.
    public let identity: String
    /// The contender's place in the queue, starting at 0. A reader behind other readers can hold at a place above 0.
    public let position: Int
    /// Whether the contender shares the lock with others, as a reader does.
    public let isShared: Bool
    /// Whether the contender holds the lock now, because no earlier contender excludes it.
    public let isHolder: Bool
    /// When the contender joined the queue, in milliseconds since 1970 by the clock of the ensemble's leader.
    package let sinceMilliseconds: Int64
    /// The session that owns the contender's node.
    public let session: SessionID
    /// The fencing token with which the contender holds, or will hold. An observer of an election can see it fall
    /// after a hand-over, so fence with the token of the leader's own term.
    public let token: FencingToken
    /// The path of the contender's node.
    public let path: String

    /// Whether another client has asked this contender to release. The request overwrites ``identity``.
    public var isAskedToGiveUp: Bool { identity.utf8.elementsEqual(Revocation.message) }
}

extension Contender {
    /// Describes the node at `path` as a holder at the front of the queue. The token defaults to the node's `czxid`.
    init(holder node: NodeData, at path: String, token: FencingToken? = nil) {
        self.init(
            identity: String(decoding: node.bytes, as: UTF8.self), position: 0, isShared: false, isHolder: true,
            sinceMilliseconds: node.stat.ctime, session: node.stat.ephemeralOwner,
            token: token ?? FencingToken(node.stat.czxid), path: path)
    }

    /// Returns a copy for a semaphore's list, where the caller supplies the position and whether the contender holds.
    func asLease(holds: Bool, position: Int) -> Contender {
        Contender(
            identity: identity, position: position, isShared: true, isHolder: holds,
            sinceMilliseconds: sinceMilliseconds, session: session, token: token, path: path)
    }
}
