import ConclaveClient
import ConclaveCore
import ConclaveSystem
import RecipeLayouts
import Synchronization

/// What all forms of queues share: one client's window on the head of the queue, and its marks.
final class QueueCore<Item: QueueItem>: Sendable {
    /// What a queue is like; the same for all its users, except for identity and access.
    struct Settings: Sendable {
        let path: String
        let ordering: QueueOrdering
        let layout: QueueLayout
        let limit: Int?
        let deliveryLimit: Int?
        let identity: String
        let acl: [ACL]
    }

    /// A search that is under way.
    struct SharedSearch {
        let number: Int
        /// Whether it has found anything, for all who wait for it.
        let outcome = OneShot<Result<Bool, ZooKeeperError>>()
        var waiters = 0
    }

    struct State: ~Copyable {
        var window: QueueWindow
        /// The node of which the window knows; `nil` before the first search.
        var incarnation: QueueIncarnation?
        var search: SharedSearch?
        /// How many calls have asked the window for items.
        var draws = 0
        var freeMarks: [QueueMark] = []
        var markCount = 0
        /// Whether a listing has shown a pin.
        var hasSeenPin = false
        let random: RuntimeRandom
    }

    /// Marks kept for the next puts and takes; more are deleted when they have been used.
    static var keptMarks: Int { RecipeLimits.marks.value }

    let client: ZooKeeperClient
    let settings: Settings
    let nodes: QueueNodes
    let takers: Contenders
    let putters: Contenders
    let producer: QueueProducer
    let listing: QueueListing
    let state: Mutex<State>
    private let id: AttemptID

    init(_ client: ZooKeeperClient, _ settings: Settings) {
        self.client = client
        self.settings = settings
        nodes = QueueNodes(items: settings.path)
        takers = Contenders(client, at: nodes.takers, identity: settings.identity, acl: settings.acl)
        putters = Contenders(client, at: nodes.putters, identity: settings.identity, acl: settings.acl)
        producer = client.locals[QueueProducer.Table.self].producer(at: settings.path)
        listing = QueueListing(at: settings.path, ordering: settings.ordering)
        state = Mutex(State(window: QueueWindow(ordering: settings.ordering), random: RuntimeRandom(client.runtime)))
        id = AttemptID(drawnBy: client)
    }

    deinit {
        // The session may live on for long; its other queues have marks of their own.
        for mark in state.withLock({ $0.freeMarks }) where mark.exists {
            client.cleaner.start { client throws(ZooKeeperError) in try await client.deleteIfPresent(mark.path) }
        }
    }

    // MARK: - Marks

    func takeMark() -> QueueMark {
        state.withLock { state in
            if let mark = state.freeMarks.popLast() { return mark }
            state.markCount += 1
            return QueueMark(path: NodePath.text(of: "\(id.text)-\(state.markCount)", below: nodes.marks))
        }
    }

    func giveBack(_ mark: QueueMark) {
        let isKept = state.withLock { state in
            guard state.freeMarks.count < Self.keptMarks else { return false }
            state.freeMarks.append(mark)
            return true
        }
        guard !isKept, mark.exists else { return }
        client.cleaner.start { client throws(ZooKeeperError) in try await client.deleteIfPresent(mark.path) }
    }

    /// What this queue has given up handing out.
    func deadLetters(with sessions: any SessionSource) -> DistributedQueue<[UInt8]> {
        DistributedQueue<[UInt8]>(
            sessions, at: nodes.dead, deliveries: nil, identity: settings.identity, acl: settings.acl)
    }

    func waitUntilClean() async {
        await client.cleaner.waitUntilIdle()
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

    /// Items from the head on, with those who have claimed them.
    func list(limit: Int) async throws(ZooKeeperError) -> [QueueEntry] {
        var entries: [QueueEntry] = []
        try await forEach(limit: limit) { entries.append($0) }
        return entries
    }

    /// Shows items from the head on, with those who have claimed them; at any time only some are in memory.
    func forEach(limit: Int, _ body: (QueueEntry) -> Void) async throws(ZooKeeperError) {
        var names: [QueueItemName]
        let claims: Set<NodeName>
        do {
            let ordering = settings.ordering
            names = try await client.children(of: nodes.items).names
                .compactMap { QueueItemName($0, ordering: ordering) }.sorted()
            claims = Set(names: try await client.childrenIfPresent(of: nodes.claims))
        } catch let error where error.code == .noNode {
            return
        }
        names = Array(names.prefix(max(0, limit)))
        var batch = ReadBatch(count: 16)
        var start = 0
        while start < names.count {
            let shown = names[start..<min(start + batch.count, names.count)]
            start = shown.endIndex
            let items = try await client.dataOfMany(shown.map(nodes.item))
            batch.learn(items.lazy.map { $0?.bytes.count ?? 0 }.max())
            let claimed = shown.filter { claims.contains($0.text) }
            let claimers = try await client.dataOfMany(claimed.map(nodes.claim))
            let holders = Dictionary(uniqueKeysWithValues: zip(claimed.map { NodeName($0.text) }, claimers))
            for (name, node) in zip(shown, items) {
                if let node { body(entry(name, node, claim: holders[NodeName(name.text)] ?? nil)) }
            }
        }
    }

    private func entry(_ name: QueueItemName, _ node: NodeData, claim: NodeData?) -> QueueEntry {
        let content = Self.contents(of: node.bytes, in: name)
        return QueueEntry(
            name: name.text, bytes: content.count == 1 ? content[0] : node.bytes,
            deliveries: Int(node.stat.version),
            sinceMilliseconds: node.stat.ctime, rank: settings.ordering == .arrival ? nil : name.rank,
            consumer: claim.map { QueueClaim.identity(in: $0.bytes) })
    }

    /// The items in a node: one, unless Curator put several.
    static func contents(of bytes: [UInt8], in name: QueueItemName) -> [[UInt8]] {
        guard name.text.utf8.starts(with: QueueMarks.curator.utf8) else { return [bytes] }
        return CuratorEnvelope.open(bytes) ?? [bytes]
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
