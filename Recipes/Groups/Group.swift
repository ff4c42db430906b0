public import ConclaveClient
public import ConclaveCore
import RecipeLayouts

/// A group of processes, each of which is a member until it leaves or its session ends.
///
/// ```swift
/// let workers = Group(client, at: "/groups/workers")
/// try await workers.withMembership(as: "host-7", payload: Array("10.0.0.7:9000".utf8)) { _ in try await serve() }
///
/// for try await change in workers.changes { balance(over: change.members) }
/// ```
///
/// - **Guarantee**: only one member can use a name at a time. Subscribers see every member that stays, but not a member
///   that joins and leaves between two reads. A member that has left and rejoined is reported as both leaving and
///   joining.
/// - **Layout**: an ephemeral node `path/<name>` holds the payload, as in Curator's `GroupMember`. With
///   ``Naming/party``, `path/<32 hex digits>__party__` holds the name, as in kazoo's `Party`.
/// - **Cancellation and deadline** end an attempt to join at once, and its node is removed in the background.
/// - **Session loss** deletes the node. With an `EnsembleClient` the next session rejoins once the old node is gone.
///   With a `ZooKeeperClient` the membership is lost: its body is cancelled and
///   ``withMembership(as:payload:timeout:beatingEvery:_:)`` throws `holdLost`. A lost connection alone does not end a
///   membership.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Source**: ZooKeeper's recipe for group membership; Curator's and kazoo's layouts.
public struct Group: Sendable {
    /// How the nodes of members are named.
    public enum Naming: Hashable, Sendable {
        /// The node is named after the member and holds the payload, as in Curator.
        case member
        /// The node has a random name and holds the member's name, with no payload, so that kazoo's `Party` can read
        /// the group. Two members may then have the same name.
        case party
    }

    let sessions: any SessionSource
    let path: String
    let naming: Naming
    let acl: [ACL]
    /// Reports a member's body that outlasts its cancellation. A recipe that is built on a group replaces it.
    var overrunWarning: OverrunWarning?

    /// The suffix by which kazoo's `Party` recognises the nodes of its members.
    static let partyMark = RecipeMarks.party

    /// Creates a handle for the group at a path. The first member to join creates the group's node.
    ///
    /// - Parameters:
    ///   - client: the session that joins and follows.
    ///   - path: the parent of the members, which must not be used for anything else.
    ///   - naming: how this handle names the nodes that it creates. It reads members of both kinds.
    ///   - acl: the access control list of new nodes.
    public init(_ client: any SessionSource, at path: String, naming: Naming = .member, acl: [ACL] = .clientDefault) {
        sessions = client
        self.path = path
        self.naming = naming
        self.acl = acl
        overrunWarning = OverrunWarning(recipe: .group, path: path)
    }

    // MARK: - Joining

    /// Joins the group, runs the body, and leaves the group.
    ///
    /// The body runs in a child task that is cancelled when the membership is lost or the caller is cancelled; the call
    /// returns only when the body has ended.
    ///
    /// - Parameters:
    ///   - name: the member's name, which must be a valid node name without `/`.
    ///   - payload: the data that other clients see for this member.
    ///   - timeout: how long to wait for another session to give up this name. `nil` waits indefinitely, and zero does
    ///     not wait.
    ///   - interval: how often to send a heartbeat while the body runs; see ``Group/Group.Membership/beat()``. These
    ///     heartbeats show only that the process is running and can reach the servers. To show that the work is making
    ///     progress, send heartbeats from the work itself.
    ///   - body: runs while this process is a member.
    /// - Throws: the body's error; `holdLost` if the membership ended first, with the body's error as its cause; the
    ///   errors of ``join(as:payload:timeout:)``.
    public func withMembership<R>(
        as name: String, payload: [UInt8] = [], timeout: Duration? = nil, beatingEvery interval: Duration? = nil,
        _ body: (Group.Membership) async throws -> R
    ) async throws -> R {
        let membership = try await join(as: name, payload: payload, timeout: timeout)
        let scope = membership.keeper.openScope()
        defer { scope.leave() }
        let result = await Scope.run {
            try await scope.run {
                guard let overrunWarning else { return try await body(membership) }
                return try await overrunWarning.watch(on: membership.keeper.client) {
                    try await body(membership)
                } cause: {
                    membership.loss == nil ? .caller : .loss
                }
            }
        } until: { () async throws(CancellationError) in
            try await membership.lost() != nil
        } beside: {
            guard let interval else { return }
            // The sleep throws only when the body has ended.
            while (try? await sessions.runtime.wait(for: interval)) != nil {
                do throws(ZooKeeperError) {
                    try await membership.beat()
                } catch {
                    guard !Task.isCancelled, membership.isMember else { continue }
                    membership.keeper.report(error, "a heartbeat is left out")
                }
            }
        }
        membership.confirm()
        await membership.leave()
        guard membership.loss == nil else { throw membership.lostError(underlying: result.cause).afterWrite() }
        return try result.get()
    }

    /// Joins the group. The membership lasts until you leave, it is lost, or its last reference is released.
    ///
    /// - Throws: `nodeExists` if this client already uses the name, or if another client does and `timeout` is zero;
    ///   `deadlineExceeded`; `cancelled`; `badArguments` for an invalid node name.
    public func join(
        as name: String, payload: [UInt8] = [], timeout: Duration? = nil
    ) async throws(ZooKeeperError) -> Group.Membership {
        try await join(as: name, payload: payload, timeout: timeout, removingLeftover: nil)
    }

    /// - Parameter remove: removes a persistent node that has the name, or returns `false` if that node belongs to
    ///   another recipe. Without the closure, such a node keeps the name taken until another client removes it.
    func join(
        as name: String, payload: [UInt8], timeout: Duration?,
        removingLeftover remove: (@Sendable (ZooKeeperClient) async throws(ZooKeeperError) -> Bool)?
    ) async throws(ZooKeeperError) -> Group.Membership {
        let (node, data) = try nodeName(of: name, payload: payload)
        let deadline = Deadline(after: timeout, on: sessions.runtime)
        let keeper = KeptNode(.member, sessions, at: NodePath.text(of: node, below: path), acl: acl, payload: data)
        try await keeper.begin(by: deadline) { found throws(ZooKeeperError) in
            guard !found.isOfSession, let remove else {
                return deadline.isImmediate ? .refuse("another session is a member under that name") : .wait
            }
            // A wait for a node that is gone already ends at once.
            return try await remove(keeper.client)
                ? .wait : .refuse("another recipe has a persistent node of that name")
        }
        return Group.Membership(keeper)
    }

    private func nodeName(of name: String, payload: [UInt8]) throws(ZooKeeperError) -> (name: String, data: [UInt8]) {
        switch naming {
        case .member:
            try NodeName(name).check(as: "a member", at: path)
            return (name, payload)
        case .party:
            guard payload.isEmpty else {
                throw ZooKeeperError(.badArguments, path: path, message: "members of a party have no payload")
            }
            let random = AttemptID(drawnBy: sessions).text.filter { $0 != "-" }
            return (random + Self.partyMark, Array(name.utf8))
        }
    }

    // MARK: - Inspecting

    /// Returns the current members, sorted by name. The result is empty if the path does not exist.
    ///
    /// Any member may have left by the time the call returns.
    ///
    /// - Cost: one request for the names and one for each hundred members.
    public func members() async throws(ZooKeeperError) -> [GroupMember] {
        try await sessions.ask { client throws(ZooKeeperError) in
            try await members(named: try await client.childrenIfPresent(of: path), client)
        }
    }

    /// Reads the named children, and returns those that still exist and are members.
    func members(named names: [String], _ client: ZooKeeperClient) async throws(ZooKeeperError) -> [GroupMember] {
        let nodes = try await client.dataOfMany(names.map { NodePath.text(of: $0, below: path) })
        return zip(names, nodes).compactMap(GroupMember.named)
    }
}
