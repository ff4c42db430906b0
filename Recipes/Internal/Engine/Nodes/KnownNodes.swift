import ConclaveClient
import ConclaveCore
import Synchronization

/// A session's cache of facts about its recipes' nodes. Losing an entry costs extra requests, but is harmless.
final class KnownNodes: SessionLocal {
    /// Why the servers will not delete a node as an empty container; see ``LastingNode``.
    enum Lasting: Equatable {
        /// The node that was created at this zxid is persistent, or has a persistent child that pins it.
        case stays(Zxid)
        /// The node that was created at this zxid has been written and has never had a child.
        case childless(Zxid)

        var creation: Zxid {
            switch self {
            case .stays(let zxid), .childless(let zxid): zxid
            }
        }
    }

    /// A cache by path, which is emptied when it would exceed ``RecipeLimits/knownNodes`` entries.
    final class Table<Fact: Sendable>: Sendable {
        private let facts = Mutex<[NodeName: Fact]>([:])

        subscript(path: String) -> Fact? {
            get { facts.withLock { $0[NodeName(path)] } }
            set {
                facts.withLock { facts in
                    let name = NodeName(path)
                    if facts.count >= RecipeLimits.knownNodes.value, facts[name] == nil { facts = [:] }
                    facts[name] = newValue
                }
            }
        }
    }

    let lasting = Table<Lasting>()
    /// The data version at which a node was found suitable for generating sequential ids. A stored `nil` means that the
    /// client may not read the node.
    let idVersions = Table<Int32?>()
    /// The time until which each parent is assumed to exist; see ``ParentCreator``.
    let parents = Table<Instant>()
}
