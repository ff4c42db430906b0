import ConclaveClient
public import ConclaveCore
import ConclaveSystem

/// This client's membership of a group, as ``Group/join(as:payload:timeout:)`` returns it.
///
/// The membership ends when you call ``leave()``, when it is lost, or when its last reference is released, which leaves
/// in the background. Until then, the member's node is recreated if another client deletes it.
public final class Membership: Sendable {
    let keeper: MembershipKeeper

    init(_ keeper: MembershipKeeper) { self.keeper = keeper }

    deinit { keeper.abandon() }

    /// The name of the node.
    public var name: String { keeper.name }

    /// The path of the node, relative to the client's chroot.
    public var path: String { keeper.path }

    /// The session that the node belongs to.
    public var session: SessionID { keeper.client.sessionID }

    /// The most recent payload passed when joining or updating.
    public var payload: [UInt8] { keeper.payload }

    /// Whether the membership has been neither left nor lost.
    public var isMember: Bool { keeper.ending.value == nil }

    /// Why the membership was lost; `nil` while it lasts and after leaving.
    public var loss: HoldLoss? { keeper.loss }

    /// The zxid that created the member's current node.
    package var incarnation: Zxid? { keeper.incarnation }

    /// How the membership ended; `nil` while it lasts.
    package var end: Hold.Ending? { keeper.ending.value }

    /// Waits until the membership ends, and returns why it was lost, or `nil` after leaving. Throws if the waiting task
    /// is cancelled.
    public func lost() async throws(CancellationError) -> HoldLoss? {
        switch try await keeper.ending.wait() {
        case .released: nil
        case .lost(let loss): loss
        }
    }

    /// Replaces the payload, which notifies the group's subscribers. Like a read, the write is retried after a lost
    /// connection.
    ///
    /// - Throws: `holdLost` if the membership has ended.
    /// - Cost: one request.
    public func update(_ payload: [UInt8]) async throws(ZooKeeperError) { try await keeper.write(payload) }

    /// Sends a heartbeat: writes the payload again, so that the version and the time of the node change.
    ///
    /// A ``HeartbeatMonitor`` notices the heartbeat. The group's subscribers read the node again but report no change.
    /// Like a read, the write is retried after a lost connection.
    ///
    /// - Cost: one request.
    public func beat() async throws(ZooKeeperError) { try await keeper.write(nil) }

    /// Leaves the group. Returns when the member's node has been deleted, or is left to expire with its session.
    ///
    /// - Cost: three requests, because the node is deleted only after checking that this session owns it.
    public func leave() async { await keeper.leave() }
}
