import ConclaveClient
public import ConclaveCore
import ConclaveSystem

/// This client's membership of a group, as ``Group/join(as:payload:timeout:)`` returns it.
///
/// It ends once: by ``leave()``, by loss, or when the last reference to it goes, which leaves in the background. While
/// it lasts, a node that somebody removes is made again.
public final class Membership: Sendable {
    let keeper: MembershipKeeper

    init(_ keeper: MembershipKeeper) { self.keeper = keeper }

    deinit { keeper.abandon() }

    /// The name of the node.
    public var name: String { keeper.name }

    /// The path of the node, as the client that joined sees it.
    public var path: String { keeper.path }

    /// The session that the node belongs to.
    public var session: SessionID { keeper.client.sessionID }

    /// The payload that was given last.
    public var payload: [UInt8] { keeper.payload }

    /// Whether it has neither been left nor lost.
    public var isMember: Bool { keeper.ending.value == nil }

    /// Why it was lost; `nil` while it lasts and after leaving.
    public var loss: HoldLoss? { keeper.loss }

    /// The transaction that made the present node.
    package var incarnation: Zxid? { keeper.incarnation }

    /// How it ended, if it has.
    package var end: Hold.Ending? { keeper.ending.value }

    /// Waits for the end: the reason of a loss, or `nil` after leaving. Throws if the waiting task is cancelled.
    public func lost() async throws(CancellationError) -> HoldLoss? {
        switch try await keeper.ending.wait() {
        case .released: nil
        case .lost(let loss): loss
        }
    }

    /// Replaces the payload. Everybody who follows the group gets the new one.
    ///
    /// - Throws: `holdLost` if the membership has ended. It is repeated after a lost connection, as reads are.
    /// - Cost: one request.
    public func update(_ payload: [UInt8]) async throws(ZooKeeperError) { try await keeper.write(payload) }

    /// Sends a heartbeat: writes the payload again, so that the version and the time of the node change.
    ///
    /// Subscribers of the group read the node again and find nothing new; see ``HeartbeatMonitor``. It is repeated after a lost
    /// connection, as reads are.
    ///
    /// - Cost: one request.
    public func beat() async throws(ZooKeeperError) { try await keeper.write(nil) }

    /// Leaves the group. Returns when the node has gone, or goes by itself with the session.
    ///
    /// - Cost: three requests: the node is removed only if it is this session's own.
    public func leave() async { await keeper.leave() }
}
