import ConclaveClient
import ConclaveCore
import Synchronization

/// What a session has found out about the nodes of its recipes, so that it need not ask each time. Forgetting costs requests,
/// nothing else.
final class KnownNodes: SessionLocal {
    /// Whether the servers may remove a node; see ``LastingNode``.
    enum Lasting: Equatable {
        /// The node that this transaction has made is persistent or pinned.
        case stays(Zxid)
        /// That node has been written and has never had a child.
        case childless(Zxid)

        var creation: Zxid {
            switch self {
            case .stays(let zxid), .childless(let zxid): zxid
            }
        }
    }

    /// Facts by path, of at most ``RecipeLimits/knownNodes`` nodes.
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
    /// The version at which a node was found fit to give out sequence numbers as ids; `nil` inside if it cannot be read.
    let idVersions = Table<Int32?>()
    /// Until when a parent is taken to exist; see ``ParentGuess``.
    let parents = Table<Instant>()
    /// The revisions in a value's history as this session's last publication has left them.
    let histories = Table<ClosedRange<Int32>>()
    let firstCome = Table<FirstComeParent.Sight>()
}
