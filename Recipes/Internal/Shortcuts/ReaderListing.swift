import ConclaveClient
import ConclaveCore
import Synchronization

/// Lets a reader list a lock's queue without the other readers, so that its cost does not grow with their number.
/// Apache's servers return all children. There, a session's readers share their listings through
/// the ``LocalLine`` instead.
///
/// **Why this is safe.** Readers do not block a reader, and the server omits nothing else. Like a full listing, the
/// result is one state of the queue, and it contains the reader's own node only if that node exists. It cannot show
/// that the reader is the lowest contender or which nodes are adjacent, so it gives no right to write a receipt, and
/// the local line never sees it.
struct ReaderListing {
    /// Remembers the connection on which a server was last seen to omit readers.
    private final class Support: SessionLocal {
        let connection = Mutex<UInt32?>(nil)
    }

    private let client: ZooKeeperClient
    /// The name of the reader's node, or the beginning of that name until the create has been answered.
    var ownName = ""
    /// Whether the last listing has omitted any child.
    private(set) var isPartial = false

    init(of client: ZooKeeperClient) { self.client = client }

    var scope: ListingScope { .withoutReaders(keeping: ownName) }

    /// Whether the current server is known to omit readers.
    var isSupported: Bool { client.locals[Support.self].connection.withLock { $0 } == client.connectionNumber }

    mutating func read(_ children: Children, on connection: UInt32) {
        isPartial = children.names.count < children.stat.numChildren
        if isPartial { client.locals[Support.self].connection.withLock { $0 = connection } }
    }
}
