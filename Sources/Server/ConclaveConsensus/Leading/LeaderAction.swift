import ConclaveCore
import ConclaveStorage

/// What the driver must do for a leader, in order.
package enum LeaderAction: Equatable, Sendable {
    /// Send bytes on a connection, after everything sent on it before.
    case send(LinkID, [UInt8])
    /// Like `send`, but the bytes are not urgent and may be delayed by some milliseconds for batching.
    case sendLater(LinkID, [UInt8])
    /// End the connection; the machine has forgotten it already.
    case close(LinkID, LinkCloseReason)
    /// Store the epoch, then call ``LeaderMachine/savedAcceptedEpoch(now:)``.
    case saveAcceptedEpoch(Int64)
    /// Store the epoch, then call ``LeaderMachine/savedCurrentEpoch(now:)``.
    case saveCurrentEpoch(Int64)
    /// Store the cluster id and its status before any later write.
    case saveClaim(HistoryClaim)
    /// Install and persist a configuration that is now in force. `leader` is the server that leads under it.
    case adopt(EnsembleConfiguration, leader: ServerID)
    /// A quorum follows, so start serving clients. The first zxid has counter 1 in this epoch.
    case activate(epoch: Int64)
    /// Apply all transactions up to this zxid in order, because a quorum has logged them.
    case commit(through: Zxid)
    /// Begin a snapshot for a learner, call ``LeaderMachine/snapshotReady(_:zxid:now:)``, and then stream the snapshot.
    case needSnapshot(LinkID)
    /// Read the logs and call ``LeaderMachine/historyRead(_:proposals:now:)``.
    ///
    /// The answer begins with the newest transaction at or before `after` and goes up to `through`, or as far as is
    /// convenient: the rest is asked for again, with `isFirst` false. If `isFirst`, the answer is `nil` when there is
    /// no such transaction or the logs are too large beside the newest snapshot, see
    /// ``EnsembleOptions/allowsHistorySync(logBytes:snapshotBytes:)``.
    case needHistory(LinkID, after: Zxid, through: Zxid, isFirst: Bool)
    /// A learner has forwarded a client's write or sync.
    case forwarded(LinkID, ForwardedRequest, [Identity])
    /// A client has reconnected to a learner or pinged it. Check the session, and reply with
    /// ``LeaderMachine/answer(_:on:now:)``.
    case revalidate(LinkID, SessionID, timeoutMilliseconds: Int32, purpose: RevalidationRequest.Purpose = .reconnect)
    /// A learner reports that these sessions were recently active.
    case touched(LinkID, [SessionTouch])
    /// A learner has caught up.
    case synchronised(LinkID, ServerID)
    /// This server may be faulty, so it must not be a candidate in the next election.
    case standAside
    /// This server no longer leads, and the machine ignores further events. Close all connections and start an
    /// election.
    case stepDown(reason: String)
    case log(ServerEvent)
}

/// Why a leader ends a learner's connection.
package enum LinkCloseReason: Equatable, Sendable {
    case badPacket(String)
    /// The protocol does not allow this kind of packet at this stage.
    case unexpected(QuorumPacket.Kind)
    case tooManyLinks(Int)
    /// The learner came back on another connection.
    case replaced
    /// A follower has connected to a server that only relays to observers.
    case onlyObservers
    /// The learner claims this server's id.
    case isMyself
    /// The learner claims the id of a connected follower, using the legacy protocol that has no epoch handshake.
    case numberInUse(ServerID)
    /// The learner has a newer configuration.
    case configurationIsNewer(Int64)
    /// The learner has a newer history, so this server must not lead it.
    case historyIsNewer(epoch: Int64, Zxid)
    case otherHistory(ClusterID)
    /// The learner has no cluster id, and its data ends before the leader's ``HistoryOrigin``.
    case unrelatedData(of: ServerID)
    /// The learner has accepted the highest possible epoch.
    case epochIsUsedUp(Int64)
    case silent(milliseconds: Int64)
    /// A proposal was not acknowledged in time.
    case slow(Zxid)
    /// More than this many bytes wait for the learner.
    case queueLimit(Int)
    /// As many observers as allowed are catching up already.
    case tooManySyncs(Int)
    /// The transactions that the learner needs are no longer available.
    case historyLost(String)
}

extension LinkCloseReason: CustomStringConvertible {
    package var description: String {
        switch self {
        case .badPacket(let detail): "bad packet: " + detail
        case .unexpected(let kind): "a packet of kind \(kind.rawValue) was not expected here"
        case .tooManyLinks(let limit): "the limit of \(limit) connections is reached"
        case .replaced: "the server has another connection"
        case .numberInUse(let server): "server \(server) is already connected with a newer protocol"
        case .onlyObservers: "only observers can follow a follower"
        case .isMyself: "duplicate server id: the peer has the same myid as this server"
        case .configurationIsNewer(let version):
            "the server's configuration, version \(String(UInt64(bitPattern: version), radix: 16)), is newer"
        case .historyIsNewer(let epoch, let zxid): "the server's history, epoch \(epoch) and zxid \(zxid), is newer"
        case .otherHistory(let id): "cluster id mismatch: the server has another history, \(id)"
        case .unrelatedData: "the server has no cluster id, and its data is from before this history began"
        case .epochIsUsedUp(let epoch): "the server has accepted epoch \(epoch), and no higher epoch is left"
        case .silent(let milliseconds): "heartbeat timeout: nothing was heard from the server for \(milliseconds) ms"
        case .slow(let zxid): "the server has not acknowledged \(zxid) in time"
        case .queueLimit(let limit): "the send queue for the server exceeds \(limit) bytes"
        case .tooManySyncs(let limit): "\(limit) observers are catching up already"
        case .historyLost(let detail): "the server cannot be brought up to date now: " + detail
        }
    }
}
