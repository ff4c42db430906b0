import ConclaveClient
import ConclaveCore
import Synchronization

/// The holds of this process, so that loss is told before the next grant of the same client (S9).
///
/// The notification that a node is gone and the listing that shows the next holder first travel to different tasks;
/// without the registry the second could be handed out while the first has not yet been told. Entries leave when a hold
/// ends.
final class HoldRegistry: Sendable {
    private struct Place: Hashable {
        let client: ObjectIdentifier
        let path: NodeName
    }

    static let shared = HoldRegistry()

    private let holds = Mutex<[Place: [Hold]]>([:])

    /// Enters a hold that is about to be granted. Whatever it excludes must have gone in the store: that is told now.
    func insert(_ hold: Hold) {
        let isAlone = holds.withLock { holds in
            hold.nodes.reduce(true) { isAlone, node in
                Self.append(hold, to: &holds[place(of: node, hold), default: []]) && isAlone
            }
        }
        if !isAlone { tellOvertaken(by: hold) }
    }

    /// Returns whether it is the only one.
    private static func append(_ hold: Hold, to holds: inout [Hold]) -> Bool {
        holds.append(hold)
        return holds.count == 1
    }

    /// Tells those that this hold excludes that they are lost.
    func tellOvertaken(by hold: Hold) {
        let overtaken = holds.withLock { holds in
            hold.nodes.flatMap { node in
                holds[place(of: node, hold), default: []].filter { old in
                    old !== hold
                        && !(hold.shares(node)
                            && old.nodes.contains { $0.parent.isSameNode(as: node.parent) && old.shares($0) })
                }
            }
        }
        for old in overtaken { old.lose(.nodeRemoved) }
    }

    private func place(of node: HeldNode, _ hold: Hold) -> Place {
        Place(client: ObjectIdentifier(hold.client), path: NodeName(node.parent))
    }

    /// Takes an ended hold out.
    func remove(_ hold: Hold) {
        holds.withLock { holds in
            for node in hold.nodes {
                guard let index = holds.index(forKey: place(of: node, hold)) else { continue }
                holds.values[index].removeAll { $0 === hold }
                if holds.values[index].isEmpty { holds.remove(at: index) }
            }
        }
    }
}

/// A hold, as the body of one of its scopes sees it.
struct HeldScope: Sendable {
    /// The hold with which the scope began.
    let first: Hold
    var hold: Hold { first.latest }
    /// Whose turn it is among the scopes directly inside of this one.
    let turns = NestedScopeMutex()
}

/// What the scopes around the current task hold.
///
/// Inherited by child tasks, and by `Task { }` too; only `Task.detached` starts without.
enum TaskHolds {
    @TaskLocal static var current: [HeldScope] = []

    /// The names of the nodes held, wherever they are: they bear ids, so that none of them is in another queue.
    static var names: Set<NodeName> {
        current.isEmpty
            ? [] : Set(current.lazy.map(\.hold).filter(\.isLive).flatMap(\.nodes).map { NodeName(ofNodeAt: $0.path) })
    }

    /// The innermost scope around the task that holds exclusively, of this client at this path.
    static func exclusive(under path: String, of client: ZooKeeperClient) -> HeldScope? {
        current.last { scope in
            let hold = scope.hold
            return hold.isLive && hold.client === client && hold.parent.isSameNode(as: path) && hold.nodes.count == 1
                && !hold.isShared
        }
    }
}
