import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// The nodes of a double barrier, in the layout that Curator and kazoo use.
///
/// ```
/// path                   a container; its version counts the rounds that have ended
/// ├─ 1f0e…-…             ephemeral: a member; its data is its identity
/// ├─ 7ac3…-…-late        ephemeral: a latecomer, which has entered a round that was already open
/// └─ ready               persistent: all have entered
/// ```
package struct DoubleBarrierNodes: Hashable, Sendable {
    package let path: String
    /// The name of this member's node, which is a unique id.
    package let member: String

    package init(path: String, member: String) {
        self.path = path
        self.member = member
    }

    package static let readyName = RecipeMarks.readyName
    /// The data of `ready` when a member has left before all members arrived.
    package static let broken = RecipeMarks.broken

    package var ready: String { NodePath.text(of: Self.readyName, below: path) }
    package var own: String { NodePath.text(of: member, below: path) }

    package func node(_ name: String) -> String { NodePath.text(of: name, below: path) }

    private static let lateMark = "-late"

    /// The nodes of this member once it has entered as a latecomer.
    var asLatecomer: DoubleBarrierNodes { DoubleBarrierNodes(path: path, member: member + Self.lateMark) }

    /// Whether a member has entered as a latecomer. It can outlast its round, and is no arrival for any later round.
    static func isLatecomer(_ name: String) -> Bool {
        name.utf8.suffix(lateMark.utf8.count).elementsEqual(lateMark.utf8)
    }

    /// Returns the names of the children that are members.
    package static func members(_ children: [String]) -> [String] {
        children.filter { $0 != readyName && $0 != LastingNode.pinName }
    }

    /// Returns the baseline for detecting departures. Latecomers of earlier rounds may leave without breaking this one.
    static func departures(from children: Children) -> DepartureCount {
        DepartureCount(children, leaving: Set(names: children.names.filter(isLatecomer)))
    }

    /// Filters a listing, dropping non-ephemeral children that belong to other recipes nested below the barrier.
    ///
    /// Members of Conclave, Curator and kazoo are recognised by their names, so only other names cost a request.
    static func withoutForeignNodes(
        _ children: Children, of path: String, _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> Children {
        let unknown = members(children.names.filter { !isID($0) })
        guard !unknown.isEmpty else { return children }
        let nodes = try await client.dataOfMany(unknown.map { NodePath.text(of: $0, below: path) })
        let foreignNodes = Set(names: zip(unknown, nodes).filter { $0.1?.stat.isOfSession != true }.map { $0.0 })
        return Children(names: children.names.filter { !foreignNodes.contains($0) }, stat: children.stat)
    }

    /// Whether a name begins with a UUID, with or without its dashes.
    private static func isID(_ name: String) -> Bool {
        var name = name
        return name.withUTF8 { bytes in
            // The characters of a UUID are random, so a branch for each of them would be mispredicted half of the time.
            var (digits, dashes) = (0, 0)
            for byte in bytes.prefix(bytes.count >= 36 && bytes[8] == UInt8(ascii: "-") ? 36 : 32) {
                digits += (byte &- UInt8(ascii: "0") < 10 ? 1 : 0) + ((byte | 0x20) &- UInt8(ascii: "a") < 6 ? 1 : 0)
                dashes += byte == UInt8(ascii: "-") ? 1 : 0
            }
            return digits == 32 && dashes.isMultiple(of: 4)
        }
    }

    /// What a `ready` node stands for.
    enum Round: Equatable {
        /// The round is running, because the member at this path, for which it opened, is still present.
        case running(original: String)
        case broken
        /// That `ready` node is gone, so the caller has to check again.
        case over
    }

    /// Checks that `ready` is valid: it marks the barrier as broken, or a member for which it opened is still present.
    /// A stale `ready`, such as a failed round leaves behind, is deleted.
    ///
    /// - Parameter found: the `Stat` of `ready` as the caller read it.
    func confirm(_ found: Stat, _ client: ZooKeeperClient) async throws(ZooKeeperError) -> Round {
        do throws(ZooKeeperError) {
            let children = try await client.children(of: path)
            let paths = Self.members(children.names).filter { !Self.isLatecomer($0) }.map(node)
            let members = try await client.dataOfMany(paths)
            let sign = try await client.data(at: ready)
            guard sign.stat.czxid == found.czxid else { return .over }
            if sign.bytes == Self.broken { return .broken }
            // The listing is sorted, and the member with the lowest name leaves last.
            for case (let path, let member?) in zip(paths, members)
            where member.stat.isOfSession && member.stat.czxid < found.czxid {
                return .running(original: path)
            }
            try await remove([ready], endingRoundOf: children.stat, client)
        } catch let error where error.code == .noNode || error.code == .badVersion {
            // Another member has ended the round.
        }
        return .over
    }

    /// Enters a running round by renaming this member's node, provided that the round is still running. Every listing
    /// after the round's end then shows the member as a latecomer.
    ///
    /// - Returns: `false` if the round may have ended, so that the caller has to check again.
    func enterLate(beside original: String, data: [UInt8], _ attempt: Attempt) async throws(ZooKeeperError) -> Bool {
        do throws(ZooKeeperError) {
            try await attempt.client.transaction([
                .check(ready), .check(original), .create(asLatecomer.own, data, mode: .ephemeral, acl: attempt.acl),
                .delete(own),
            ])
            return true
        } catch let error where error.code == .noNode {
            guard error.path == own else { return false }
            throw Self.removed(own)
        }
    }

    /// Returns the error of a member whose node is missing.
    static func removed(_ node: String) -> ZooKeeperError {
        ZooKeeperError(.holdLost, path: node, message: "another client removed the member's node")
    }

    /// Deletes the given nodes, which include `ready`, and increments the parent's version, so that a delayed request
    /// cannot affect the next round.
    ///
    /// - Throws: `badVersion` if the parent has been written since it was listed.
    func remove(_ nodes: [String], endingRoundOf parent: Stat, _ client: ZooKeeperClient) async throws(ZooKeeperError) {
        let deletions = nodes.map { WriteOperation.delete($0) }
        // Write the parent only if it is empty, so that data stored there is not overwritten.
        if parent.dataLength == 0 {
            do throws(ZooKeeperError) {
                try await client.transaction(deletions + [.setData(path, [], version: parent.version)])
                return
            } catch let error where error.code == .noAuth && error.path == path {
                // Without permission to write the parent, delete the nodes without incrementing its version.
            }
        }
        try await client.transaction(deletions)
    }

    /// Starts deleting the member's node, and then `ready` if no member of its round remains. Other libraries would
    /// trust a stale `ready`.
    ///
    /// - Parameter error: why the member leaves. After a definite failure other than a timeout, `ready` is left for the
    ///   next member to check.
    @discardableResult
    func withdraw(with client: ZooKeeperClient, after error: ZooKeeperError? = nil) -> Task<Void, Never> {
        let isRefused = error.map { !$0.isOutcomeUnknown && $0.code != .deadlineExceeded } ?? false
        return client.cleanUp(at: path, to: "withdraw from the barrier") { client throws(ZooKeeperError) in
            try await client.deleteIfPresent(own)
            guard !isRefused, let found = try await client.exists(ready) else { return }
            _ = try await confirm(found, client)
        }
    }
}
