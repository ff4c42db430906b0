import ConclaveClient
import ConclaveCore
import ConclaveSystem
import RecipeLayouts
import Synchronization

/// A search that is under way.
struct SharedSearch {
    let number: Int
    /// Whether it has found anything, for all who wait for it.
    let outcome = OneShot<Result<Bool, ZooKeeperError>>()
    var waiters = 0
}

/// What all forms of queues share: one client's window on the head of the queue, and its marks.
final class QueueCore<Item: QueueItem>: Sendable {
    struct State: ~Copyable {
        var window: QueueWindow
        /// The node of which the window knows; `nil` before the first search.
        var incarnation: QueueIncarnation?
        var search: SharedSearch?
        /// How many calls have asked the window for items.
        var draws = 0
        /// Whether a listing has shown a pin.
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

    /// What this queue has given up handing out.
    func deadLetters(with sessions: any SessionSource) -> DistributedQueue<[UInt8]> {
        DistributedQueue<[UInt8]>(
            sessions, at: nodes.dead, deliveries: nil, identity: settings.identity, acl: settings.acl)
    }

    // MARK: - Looking

    /// How many items there are, claimed ones included.
    func count() async throws(ZooKeeperError) -> Int {
        let (queue, pins) = try await look()
        return max(0, Int(queue?.numChildren ?? 0) - pins)
    }

    /// The facts of the queue's node, and whether one of its children is the pin of a value in it; see ``LastingNode``.
    func look() async throws(ZooKeeperError) -> (queue: Stat?, pins: Int) {
        let queue = try await client.exists(nodes.items)
        // A node that was never written has a pin only if its first writer did not get to write.
        guard let queue, queue.numChildren > 0, queue.version != 0 || state.withLock({ $0.hasSeenPin }) else {
            return (queue, 0)
        }
        let pin = try await client.exists(NodePath.text(of: LastingNode.pinName, below: nodes.items))
        return (queue, pin == nil ? 0 : 1)
    }
}

/// The data of a claim: the id of the attempt, a blank, the identity of the consumer as far as there is room for it.
enum QueueClaim {
    static func data(_ attempt: AttemptID, identity: String) -> [UInt8] {
        Array("\(attempt.text) \(identity.prefix(bytes: QueueRoom.identityBytes))".utf8)
    }

    static func identity(in data: [UInt8]) -> String {
        String(decoding: QueueMarks.consumer(inClaim: data), as: UTF8.self)
    }
}
