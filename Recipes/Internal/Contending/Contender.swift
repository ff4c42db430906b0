import ConclaveClient
public import ConclaveCore

/// A client that holds or waits, as its node shows it.
public struct Contender: Hashable, Sendable {
    /// The name that it has given itself: the text in its node's data; may be empty.
    public let identity: String
    /// Its place among all contenders: 0 is the first. Readers behind other readers hold at places above 0.
    public let position: Int
    /// Whether it shares the lock with others (a reader).
    public let isShared: Bool
    /// Whether it holds now: nobody for whom it must wait is before it.
    public let isHolder: Bool
    /// Since when it has been in the queue: milliseconds since 1970, by the leader's clock.
    public let sinceMilliseconds: Int64
    /// The session that its node belongs to.
    public let session: SessionID
    /// The fencing token of its hold, when it holds or once it will.
    public let token: FencingToken
    /// The path of its node.
    public let path: String

    /// Whether it has been asked to give up what it holds. The request replaces its identity.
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

    /// As an entry of a semaphore, where the place in the folder does not say who holds.
    func asLease(holds: Bool, position: Int) -> Contender {
        Contender(
            identity: identity, position: position, isShared: true, isHolder: holds,
            sinceMilliseconds: sinceMilliseconds, session: session, token: token, path: path)
    }
}
