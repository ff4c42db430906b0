public import ConclaveClient
public import ConclaveCore
import RecipeLayouts

/// A group whose members come and go with their sessions.
///
/// ```swift
/// let workers = Group(client, at: "/groups/workers")
/// try await workers.withMembership(as: "host-7", payload: Array("10.0.0.7:9000".utf8)) { _ in try await serve() }
///
/// for try await change in workers.changes { balance(over: change.members) }
/// ```
///
/// - **Guarantee**: only one member can use a name at a time, however many sessions want it. Subscribers see every member
///   that stays. A member that comes and goes between two looks is not reported. One that has left and joined again is
///   reported as both.
/// - **Layout**: `path/<name>`, ephemeral, the payload as data: that of Curator's `GroupMember`. With
///   ``Naming/party`` that of kazoo's `Party`: `path/<32 hex digits>__party__`, the name as data.
/// - **Cancellation and deadline** end an attempt to join at once; a node that was made is removed in the background.
/// - **Session loss**: the node goes. With an `EnsembleClient` the next session joins anew, when the old node has gone.
///   With a `ZooKeeperClient` the membership is lost: its body is cancelled and
///   ``withMembership(as:payload:timeout:beatingEvery:_:)`` throws `holdLost`. A lost connection alone ends nothing.
/// - **Cost**: see `docs/GroupMembership.md`.
/// - **Source**: ZooKeeper's recipe for group membership; Curator's and kazoo's layouts.
public struct Group: Sendable {
    /// How the nodes of members are named.
    public enum Naming: Hashable, Sendable {
        /// By the member: one node of that name, the payload as data. Curator's way.
        case member
        /// At random, with the member's name as data and no payload: kazoo's way, for groups that kazoo's `Party` reads.
        /// Two members may have the same name then.
        case party
    }

    let sessions: any SessionSource
    let path: String
    let naming: Naming
    let acl: [ACL]

    /// What kazoo's `Party` puts behind the random part of a name, and by which it tells its nodes from others.
    static let partyMark = RecipeMarks.party

    /// A group at a path, which is created when it is first joined.
    ///
    /// - Parameters:
    ///   - client: the session that joins and follows.
    ///   - path: the node below which members are; for nothing else.
    ///   - naming: how the nodes that this value makes are named. It reads those of either kind.
    ///   - acl: the access control list of the nodes that this value creates.
    public init(_ client: any SessionSource, at path: String, naming: Naming = .member, acl: [ACL] = .clientDefault) {
        sessions = client
        self.path = path
        self.naming = naming
        self.acl = acl
    }

    // MARK: - Joining

    /// Joins, runs the body, leaves.
    ///
    /// The body runs in a child task that is cancelled when the membership is lost or the caller is cancelled; the call
    /// returns only when the body has ended.
    ///
    /// - Parameters:
    ///   - name: the member's name: a node's name, so without `/`.
    ///   - payload: what others see of it.
    ///   - timeout: how long to wait for another session of the same name to go; `nil` waits without a limit, zero does
    ///     not wait.
    ///   - interval: how often to send a heartbeat meanwhile; see ``Membership/beat()``. It shows that the process runs
    ///     and reaches the servers. Only a heartbeat from the work itself shows that the work goes on.
    ///   - body: runs while this process is a member.
    /// - Throws: what the body throws; `holdLost` if the membership ended first, with the body's error as its cause;
    ///   else as ``join(as:payload:timeout:)``.
    public func withMembership<R>(
        as name: String, payload: [UInt8] = [], timeout: Duration? = nil, beatingEvery interval: Duration? = nil,
        _ body: (Membership) async throws -> R
    ) async throws -> R {
        let membership = try await join(as: name, payload: payload, timeout: timeout)
        let scope = membership.keeper.openScope()
        defer { scope.leave() }
        let result = await Scope.run {
            try await scope.run { try await body(membership) }
        } until: { () async throws(CancellationError) in
            try await membership.lost() != nil
        } beside: {
            guard let interval else { return }
            while (try? await sessions.runtime.sleep(for: interval)) != nil {
                // A beat that does not get through is a beat less, which is what it tells.
                try? await membership.beat()
            }
        }
        membership.keeper.confirm()
        await membership.leave()
        guard membership.loss == nil else { throw membership.keeper.lostError(underlying: result.cause) }
        return try result.get()
    }

    /// Joins; the membership lasts until it is left, lost or dropped.
    ///
    /// - Throws: `nodeExists` if this client is a member of that name already, or with a `timeout` of zero another one
    ///   is; `deadlineExceeded`, `cancelled`; `badArguments` for a name that no node can have.
    public func join(
        as name: String, payload: [UInt8] = [], timeout: Duration? = nil
    ) async throws(ZooKeeperError) -> Membership {
        try await join(as: name, payload: payload, timeout: timeout, leftovers: .respect)
    }

    func join(
        as name: String, payload: [UInt8], timeout: Duration?, leftovers: MembershipKeeper.Leftovers
    ) async throws(ZooKeeperError) -> Membership {
        let (node, data) = try nodeName(of: name, payload: payload)
        let deadline = Deadline(after: timeout, on: sessions.runtime)
        let isTry = timeout.map { $0 <= .zero } ?? false
        var client = sessions.session
        while true {
            let keeper = MembershipKeeper(sessions, client, parent: path, name: node, acl: acl, payload: data)
            do throws(ZooKeeperError) {
                return try await join(keeper, on: client, by: deadline, isTry ? .once : .wait, leftovers)
            } catch {
                guard !isTry else { throw error }
                client = try sessions.successor(of: client, after: error)
            }
        }
    }

    private func join(
        _ keeper: MembershipKeeper, on client: ZooKeeperClient, by deadline: Deadline, _ patience: AttemptPatience,
        _ leftovers: MembershipKeeper.Leftovers
    ) async throws(ZooKeeperError) -> Membership {
        guard MembershipRegistry.shared.insert(keeper.path, of: client) else {
            throw ZooKeeperError(
                .nodeExists, path: keeper.path, message: "this client is a member under that name already")
        }
        do throws(ZooKeeperError) {
            let made = try await Attempt.run(client, at: keeper.path, acl: acl, by: deadline, patience: patience) {
                attempt throws(ZooKeeperError) in
                try await keeper.join(attempt, waitingFor: attempt.isTry ? .nobody : .everybody, leftovers)
            }
            keeper.begin(made)
            return Membership(keeper)
        } catch {
            MembershipRegistry.shared.remove(keeper.path, of: client)
            throw error
        }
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

    // MARK: - Looking on

    /// Who is a member now, sorted by name; empty if the path does not exist.
    ///
    /// The list is already old when it arrives: any of them may have gone.
    ///
    /// - Cost: one request for the names and one for each hundred members.
    public func members() async throws(ZooKeeperError) -> [GroupMember] {
        try await sessions.ask { client throws(ZooKeeperError) in
            try await members(named: try await client.childrenIfPresent(of: path), client)
        }
    }

    /// Those of the names that are members.
    func members(named names: [String], _ client: ZooKeeperClient) async throws(ZooKeeperError) -> [GroupMember] {
        let nodes = try await client.dataOfMany(names.map { NodePath.text(of: $0, below: path) })
        return zip(names, nodes).compactMap(GroupMember.named)
    }
}
