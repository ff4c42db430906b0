import ConclaveCore

/// A fact that a process reports to the judge about itself, at the moment at which the fact becomes true.
///
/// The judge trusts observations, and compares them with each other and with what clients saw. A server reports what it
/// does, not what it intends to do. Its messages to other processes follow from those facts.
package enum Observation: Sendable, Equatable {
    // Servers: history.

    /// The server has recovered from its disk. `through` is the newest transaction, or the zxid of the newest snapshot.
    case recovered(through: Zxid)
    /// The server has appended a transaction to its history. The transaction is not yet durable.
    case logged(LogEntry)
    /// The history up to this zxid survives a crash. The server reports this once storage has confirmed it.
    case durable(through: Zxid)
    /// The server has truncated its history.
    case truncated(to: Zxid)
    /// The server has replaced its history with a snapshot that covers everything up to this zxid.
    case installed(through: Zxid)

    /// The server found its data damaged or missing when it started.
    case forgot
    /// The server considers its data complete again.
    case healed(byLeader: Bool)

    // Servers: roles.

    /// The server has brought a configuration into force. Bit n of `voters` is set if server n votes.
    case adopted(version: Int64, voters: UInt64)
    /// The server has durably promised never to follow the leader of an older epoch.
    case acceptedEpoch(Int64)
    /// The server has durably adopted the history of this epoch's leader.
    case currentEpoch(Int64)
    /// The server has told its leader that everything up to this zxid is durable on its disk.
    case acknowledged(through: Zxid)
    /// A quorum has adopted this leader's history, so the leader may propose and commit.
    case activated(epoch: Int64)
    /// The server shows its state to clients from now on. `through` is the last transaction in that state.
    case serving(through: Zxid, digest: UInt64?)
    /// The server has applied the next transaction while serving.
    case applied(Zxid, digest: UInt64?)
    case stoppedServing

    // Clients.

    /// A write was answered, with success or with an error that took up a zxid.
    case answered(SessionID, cxid: Int32, Zxid)
    /// The client believes that its session is alive until this instant of its own clock.
    case held(SessionID, until: Instant)
    /// The client has given up its session. It reports this before any other process can learn of it.
    case released(SessionID)
}

/// A transaction as far as the judge needs to know it.
package struct LogEntry: Sendable, Equatable {
    package enum Kind: UInt8, Sendable {
        /// A client requested the transaction and is told its outcome.
        case request
        /// The end of a session, whether the client closed it or it expired.
        case closeSession
        /// Any other transaction: a new session, a clean-up by the server, or the first entry of a leader.
        case other
    }

    package var zxid: Zxid
    package var kind: Kind
    package var session: SessionID
    package var cxid: Int32
    /// A hash of the content, which is equal for equal transactions.
    package var fingerprint: UInt64
    /// The path of an empty container that the service removed on its own, without a client's request.
    package var removed: String?

    package init(
        zxid: Zxid, kind: Kind, session: SessionID = .none, cxid: Int32 = 0, fingerprint: UInt64,
        removed: String? = nil
    ) {
        self.zxid = zxid
        self.kind = kind
        self.session = session
        self.cxid = cxid
        self.fingerprint = fingerprint
        self.removed = removed
    }
}

extension LogEntry: CustomStringConvertible {
    package var description: String {
        switch kind {
        case .request: "\(zxid), request \(cxid) of \(session), \(String(fingerprint, radix: 16))"
        case .closeSession: "\(zxid), end of \(session)"
        case .other: "\(zxid), \(String(fingerprint, radix: 16))"
        }
    }
}
