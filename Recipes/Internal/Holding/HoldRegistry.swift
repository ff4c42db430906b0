import ConclaveClient
import ConclaveCore
import Synchronization

/// Tracks the live holds of this process, so that a client reports the loss of a lock before it grants that lock again
/// (S9 in `docs/reference/Safety.md`).
///
/// The event for a holder's deleted node and the listing that grants the next contender reach different tasks. Without
/// the registry, the new grant could be returned while the old holder still believes that it holds.
final class HoldRegistry: Sendable {
    private struct Place: Hashable {
        let client: ObjectIdentifier
        let path: NodeName
    }

    /// The holds of one client at one path. Adding or removing a shared hold does not visit the other shared holds.
    private struct Holders {
        var exclusive: [Hold] = []
        var shared: [ObjectIdentifier: Hold] = [:]

        var isEmpty: Bool { exclusive.isEmpty && shared.isEmpty }

        /// Adds a hold, and returns the holds that conflict with it.
        mutating func insert(_ hold: Hold, isShared: Bool) -> [Hold] {
            var conflicting = exclusive.filter { $0 !== hold }
            if isShared {
                shared[ObjectIdentifier(hold)] = hold
            } else {
                exclusive.append(hold)
                // Sorting keeps simulations deterministic.
                conflicting += shared.values.filter { $0 !== hold }.sorted { $0.path < $1.path }
            }
            return conflicting
        }

        mutating func remove(_ hold: Hold) {
            exclusive.removeAll { $0 === hold }
            shared[ObjectIdentifier(hold)] = nil
        }
    }

    static let shared = HoldRegistry()

    private let holds = Mutex<[Place: Holders]>([:])

    /// Registers a hold that is about to be granted. The nodes of conflicting holds must already be gone on the
    /// servers, so those holds are marked as lost.
    func insert(_ hold: Hold) {
        let overtaken = holds.withLock { holds in
            hold.nodes.flatMap {
                holds[place(of: $0, hold), default: Holders()].insert(hold, isShared: hold.shares($0))
            }
        }
        for old in overtaken { old.lose(.nodeRemoved) }
    }

    /// Registers a live shared hold as exclusive, and marks the client's other holds of the lock as lost.
    func upgraded(_ hold: Hold) {
        let overtaken = holds.withLock { holds in
            hold.nodes.flatMap { node -> [Hold] in
                guard let index = holds.index(forKey: place(of: node, hold)) else { return [] }
                guard holds.values[index].shared[ObjectIdentifier(hold)] != nil else { return [] }
                holds.values[index].remove(hold)
                return holds.values[index].insert(hold, isShared: false)
            }
        }
        for old in overtaken { old.lose(.nodeRemoved) }
    }

    /// Whether `client` has a valid hold of the lock or election at `path`.
    func hasValidHold(at path: String, of client: ZooKeeperClient) -> Bool {
        let place = Place(client: ObjectIdentifier(client), path: NodeName(path))
        guard let holders = holds.withLock({ $0[place] }) else { return false }
        return holders.exclusive.contains(where: \.isValid) || holders.shared.values.contains(where: \.isValid)
    }

    /// Returns the contenders in a listing of `path`, without those that a valid hold of `client` proves to have
    /// finished. A listing still contains them while their release is not committed.
    func unfinished(among children: [String], at path: String, of client: ZooKeeperClient) -> [ContenderName] {
        let names = children.compactMap(ContenderName.init)
        let place = Place(client: ObjectIdentifier(client), path: NodeName(path))
        guard let holders = holds.withLock({ $0[place] }) else { return names }
        func nodes(of holds: some Sequence<Hold>) -> Set<NodeName> {
            Set(holds.filter(\.isValid).flatMap(\.nodes).map { NodeName(ofNodeAt: $0.path) })
        }
        let (exclusive, shared) = (nodes(of: holders.exclusive), nodes(of: holders.shared.values))
        // A shared hold that is not a reader's, such as a lease, proves nothing about earlier nodes.
        let held = names.filter { ($0.isShared ? shared : exclusive).contains(NodeName($0.text)) }
        guard let own = held.min(),
            let last = names.filter({ $0.sequence < own.sequence && !($0.isShared && own.isShared) }).max()
        else { return names }
        return names.filter { $0.sequence > last.sequence }
    }

    /// Whether a listing of `path` has a contender for which a new one of `client` would have to wait.
    func isTaken(_ children: [String], at path: String, of client: ZooKeeperClient, shared isShared: Bool) -> Bool {
        guard children.contains(where: { ContenderName($0).map { !(isShared && $0.isShared) } ?? false }) else {
            return false
        }
        return !isShared || !unfinished(among: children, at: path, of: client).allSatisfy(\.isShared)
    }

    private func place(of node: HeldNode, _ hold: Hold) -> Place {
        Place(client: ObjectIdentifier(hold.client), path: NodeName(node.parent))
    }

    func remove(_ hold: Hold) {
        holds.withLock { holds in
            for node in hold.nodes {
                guard let index = holds.index(forKey: place(of: node, hold)) else { continue }
                holds.values[index].remove(hold)
                if holds.values[index].isEmpty { holds.remove(at: index) }
            }
        }
    }
}

/// One running scope of a hold, such as a call of `withLock`.
struct HeldScope: Sendable {
    /// The hold with which the scope began. A downgrade replaces it with another.
    let first: Hold
    var hold: Hold { first.latest }
    /// Lets only one of the scopes that are nested directly in this one run at a time. Sibling tasks share
    /// the hold, and would not exclude each other otherwise.
    let turns = FairMutex()
}

/// The holds of the scopes that enclose the current task, for reentrancy and deadlock detection.
///
/// Child tasks and `Task { }` inherit the list. Only `Task.detached` starts with an empty one.
enum TaskHolds {
    @TaskLocal static var current: [HeldScope] = []

    /// The names of all nodes that the task holds. Names contain random ids, so they are unique without their paths.
    static var names: Set<NodeName> {
        current.isEmpty
            ? [] : Set(current.lazy.map(\.hold).filter(\.isLive).flatMap(\.nodes).map { NodeName(ofNodeAt: $0.path) })
    }

    /// Returns whether the task may hold the lock at `path`. A hold of another client counts too, because that client
    /// may know the same lock by another path.
    static func mayHoldLock(at path: String, of client: ZooKeeperClient) -> Bool {
        current.contains { scope in
            scope.hold.client !== client || scope.hold.nodes.contains { $0.parent.isSameNode(as: path) }
        }
    }

    /// Returns whether the task holds the lock at `path` through `client`.
    static func holdsLock(at path: String, of client: ZooKeeperClient) -> Bool {
        current.contains { scope in
            scope.hold.isLive && scope.hold.client === client
                && scope.hold.nodes.contains { $0.parent.isSameNode(as: path) }
        }
    }

    /// Returns the innermost enclosing scope in which `client` holds the lock at `path` exclusively.
    static func exclusive(under path: String, of client: ZooKeeperClient) -> HeldScope? {
        current.last { scope in
            let hold = scope.hold
            return hold.isLive && hold.client === client && hold.parent.isSameNode(as: path) && hold.nodes.count == 1
                && !hold.isShared
        }
    }
}
