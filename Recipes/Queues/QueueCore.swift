import ConclaveClient
import ConclaveCore
import ConclaveSystem
import RecipeLayouts
import Synchronization

/// A search for free items that is in progress. Concurrent callers share it.
struct SharedSearch {
    let number: Int
    /// Tells all waiting callers whether the search found a free item.
    let outcome = OneShot<Result<Bool, ZooKeeperError>>()
    var waiters = 0
}

/// The implementation of the FIFO, priority and delay queues for one session.
///
/// A put creates sequential nodes. A take deletes an item, and a claim creates an ephemeral node that reserves the item
/// for one consumer; ``QueueNodes`` shows the layout. Takes and claims first *draw* candidates from a ``QueueWindow``
/// of items that were read ahead, and then race other clients with a conditional transaction. Puts and takes also write
/// a *mark* (``QueueMark``), from which the client learns the outcome after a lost reply.
final class QueueCore<Item: QueueItem>: Sendable {
    struct State: ~Copyable {
        var window: QueueWindow
        /// Identifies the queue node from which the window was filled; `nil` before the first search.
        var incarnation: QueueIncarnation?
        var search: SharedSearch?
        /// How many calls have asked the window for items.
        var draws = 0
        /// Whether a listing has shown a pin, a child that is not an item; see ``LastingNode``.
        var hasSeenPin = false
        let random: RuntimeRandom
    }

    let marks: QueueMarkPool
    let client: ZooKeeperClient
    let settings: QueueSettings
    let nodes: QueueNodes
    let takers: Contenders
    let putters: Contenders
    let producer: QueueProducer
    let listing: QueueListing
    let state: Mutex<State>

    init(_ client: ZooKeeperClient, _ settings: QueueSettings) {
        self.client = client
        self.settings = settings
        nodes = QueueNodes(items: settings.path)
        takers = Contenders(client, at: nodes.takers, identity: settings.identity, acl: settings.acl)
        putters = Contenders(client, at: nodes.putters, identity: settings.identity, acl: settings.acl)
        producer = client.locals[QueueProducer.Table.self].producer(at: settings.path)
        listing = QueueListing(at: settings.path, ordering: settings.ordering)
        state = Mutex(State(window: QueueWindow(ordering: settings.ordering), random: RuntimeRandom(client.runtime)))
        marks = QueueMarkPool(client, below: nodes.marks)
    }

    var browser: QueueBrowser { QueueBrowser(client: client, nodes: nodes, ordering: settings.ordering) }

    /// Returns the queue that holds this queue's undeliverable items.
    func deadLetters(with sessions: any SessionSource) -> DistributedQueue<[UInt8]> {
        DistributedQueue<[UInt8]>(
            sessions, at: nodes.dead, deliveries: nil, identity: settings.identity, acl: settings.acl)
    }

    // MARK: - Counting

    /// How many items there are, claimed ones included.
    func count() async throws(ZooKeeperError) -> Int {
        let (queue, pins) = try await look()
        return max(0, Int(queue?.numChildren ?? 0) - pins)
    }

    /// Returns the `Stat` of the queue's node and its number of pins, 0 or 1. A pin is not an item, but a child that
    /// keeps a value stored in the node from being removed; see ``LastingNode``.
    func look() async throws(ZooKeeperError) -> (queue: Stat?, pins: Int) {
        let queue = try await client.exists(nodes.items)
        // Skip the request for the pin if the node was never written and no listing has shown one. Such a node has a
        // pin only if a writer stopped between pinning and writing.
        guard let queue, queue.numChildren > 0, queue.version != 0 || state.withLock({ $0.hasSeenPin }) else {
            return (queue, 0)
        }
        let pin = try await client.exists(NodePath.text(of: LastingNode.pinName, below: nodes.items))
        return (queue, pin == nil ? 0 : 1)
    }
}

/// Encodes the data of a claim node: the attempt id, a space, and the consumer's identity, truncated if it is too long.
enum QueueClaim {
    static func data(_ attempt: AttemptID, identity: String) -> [UInt8] {
        Array("\(attempt.text) \(identity.prefix(bytes: QueueRoom.identityBytes))".utf8)
    }

    static func identity(in data: [UInt8]) -> String {
        String(decoding: QueueMarks.consumer(inClaim: data), as: UTF8.self)
    }
}
