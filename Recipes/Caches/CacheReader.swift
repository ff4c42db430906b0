import ConclaveClient
import ConclaveCore

/// Reads one batch of nodes for a cache, and sets one-shot watches if the cache uses them.
///
/// Unless the batch is small, the reader first asks for each node's `Stat`. That tells how many nodes fit into the
/// ``CacheBatchLimit``, and which of them have children to list.
struct CacheReader {
    /// Lets the caches of a session take turns with large batches, so that together they stay within one limit.
    private final class Turns: SessionLocal {
        let mutex = FairMutex()
    }

    /// The pending reply to a read, which may set a one-shot watch.
    private enum Reply<Value> {
        case plain(Pending<Value>)
        case watching(CacheInbox.WatchKey, () async throws(ZooKeeperError) -> (Value, Watch))
    }

    private let client: ZooKeeperClient
    /// Tracks which one-shot watches are set; `nil` if the cache uses a persistent watch.
    private let inbox: CacheInbox?
    private let root: String
    private let requests: [CacheMachine.Read]
    private var stats: [Stat?]
    /// The results in the order of the requests.
    private(set) var results: [CacheMachine.ReadResult]
    /// The watches that the reads have set. They must be awaited even if the batch has failed.
    private(set) var armed: [(key: CacheInbox.WatchKey, watch: Watch)] = []
    /// The bytes of data that have been read below the root.
    private(set) var dataBytes = 0
    private var counted: Set<NodeName> = []

    init(_ requests: [CacheMachine.Read], below root: String, _ client: ZooKeeperClient, inbox: CacheInbox?) {
        (self.requests, self.root, self.client, self.inbox) = (requests, root, client, inbox)
        stats = requests.map { _ in nil }
        results = requests.map { _ in .missing }
    }

    /// Reads all nodes, or stops early once ``dataBytes`` exceeds `capacity`.
    ///
    /// - Parameter cachedSizes: the size of each node's data in the cache; `nil` if the node is new.
    mutating func read(
        cachedSizes: [Int?], within limit: inout CacheBatchLimit, capacity: Int
    ) async throws(ZooKeeperError) {
        if requests.count == 1 || !requests.contains(where: \.listsChildren) && limit.admitsUnmeasured(cachedSizes) {
            let began = client.runtime.now
            let bytes = try await fetch(requests.indices)
            limit.transferred(bytes, in: client.runtime.now.duration(since: began))
        } else {
            let headers = requests.map { CacheBatchLimit.overheadBytes + $0.path.utf8.count }
            try await perform(.measure, sizes: headers, &limit, capacity)
            let sizes = requests.indices.map { place in
                let names = requests[place].listsChildren ? Int(stats[place]?.numChildren ?? 0) : 0
                return headers[place] + Int(stats[place]?.dataLength ?? 0) + names * CacheBatchLimit.nameBytes
            }
            try await perform(.fetch, sizes: sizes, &limit, capacity)
        }
        limit.found(
            requests.indices.compactMap { place in
                guard cachedSizes[place] == nil, case .found(let node, nil) = results[place] else { return nil }
                return node.bytes.count
            })
    }

    private enum Step { case measure, fetch }

    /// Takes one step for all nodes, in as many round trips as the limit demands.
    private mutating func perform(
        _ step: Step, sizes: [Int], _ limit: inout CacheBatchLimit, _ capacity: Int
    ) async throws(ZooKeeperError) {
        let turns = requests.count > RecipeLimits.cachedUnmeasured.value ? client.locals[Turns.self].mutex : nil
        var start = 0
        while start < requests.count, dataBytes <= capacity {
            let places = start..<start + limit.count(of: sizes[start...])
            try await turns?.take(by: .never, path: root)
            defer { turns?.pass() }
            let began = client.runtime.now
            let bytes = step == .measure ? try await measure(places) : try await fetch(places)
            limit.transferred(bytes, in: client.runtime.now.duration(since: began))
            start = places.upperBound
        }
    }

    /// Reads the nodes' `Stat`s in one round trip, and returns the bytes received.
    private mutating func measure(_ places: Range<Int>) async throws(ZooKeeperError) -> Int {
        var pipeline = Pipeline(client)
        let replies = places.map { pipeline.exists(requests[$0].path) }
        await pipeline.send()
        var failure: ZooKeeperError?
        for (place, reply) in zip(places, replies) {
            do throws(ZooKeeperError) {
                stats[place] = try await reply.value()
            } catch {
                // The read that follows reports a lack of permission.
                if error.code != .noAuth { failure = failure ?? error }
            }
        }
        if let failure { throw failure }
        return places.count * CacheBatchLimit.overheadBytes
    }

    /// Reads the nodes' data and children in one round trip, and returns the bytes received.
    private mutating func fetch(_ places: Range<Int>) async throws(ZooKeeperError) -> Int {
        var pipeline = Pipeline(client)
        var replies: [(children: Reply<Children>?, data: Reply<NodeData>)] = []
        for place in places {
            // A persistent watch reports the first child of a node that had none.
            let lists = requests[place].listsChildren && (inbox != nil || stats[place]?.numChildren != 0)
            let children = lists ? list(requests[place].path, in: &pipeline) : nil
            replies.append((children, read(requests[place].path, in: &pipeline)))
        }
        await pipeline.send()
        var (bytes, failure) = (places.count * CacheBatchLimit.overheadBytes, ZooKeeperError?.none)
        var missingRoot: (place: Int, isPartly: Bool)?
        for (place, reply) in zip(places, replies) {
            let path = requests[place].path
            var error: ZooKeeperError?
            var names: [String]? = requests[place].listsChildren ? [] : nil
            if let children = reply.children { names = await take(children, &error)?.names }
            let node = await take(reply.data, &error)
            bytes += (node?.bytes.count ?? 0) + (names?.reduce(0) { $0 + $1.utf8.count } ?? 0)
            let isRoot = path.isSameNode(as: root)
            if let node, error == nil {
                results[place] = .found(node, children: names?.inByteOrder())
                // A batch can have a node twice, with and without its children.
                if !isRoot, counted.insert(NodeName(path)).inserted { dataBytes += node.bytes.count }
            } else if error?.code == .noNode {
                if isRoot { missingRoot = (place, node != nil) }
            } else if let error, error.code == .noAuth, !isRoot {
                client.report(error, of: .cache, at: root, "a node that this client may not read is left out")
            } else {
                failure = failure ?? error
            }
        }
        if let failure { throw failure }
        // Only a missing root needs a watch for its creation. Any other node shows up in its parent's listing.
        guard let inbox, let (place, isPartly) = missingRoot else { return bytes }
        if !isPartly, try await watchForRoot(inbox) { return bytes }
        return bytes + (try await fetch(place..<place + 1))
    }

    private func read(_ path: String, in pipeline: inout Pipeline) -> Reply<NodeData> {
        let key = CacheInbox.WatchKey(path: NodeName(path), isForChildren: false)
        guard inbox?.arm(key) == true else { return .plain(pipeline.data(at: path)) }
        let reply = pipeline.watchData(at: path)
        return .watching(key) { () async throws(ZooKeeperError) in try await reply.value() }
    }

    private func list(_ path: String, in pipeline: inout Pipeline) -> Reply<Children> {
        let key = CacheInbox.WatchKey(path: NodeName(path), isForChildren: true)
        guard inbox?.arm(key) == true else { return .plain(pipeline.names(below: path)) }
        let reply = pipeline.watchNames(below: path)
        return .watching(key) { () async throws(ZooKeeperError) in try await reply.value() }
    }

    /// Waits for a reply and keeps its watch. If the request has failed, stores the error and returns `nil`.
    private mutating func take<Value>(_ reply: Reply<Value>, _ failure: inout ZooKeeperError?) async -> Value? {
        do throws(ZooKeeperError) {
            switch reply {
            case .plain(let pending): return try await pending.value()
            case .watching(let key, let wait):
                let (value, watch) = try await wait()
                armed.append((key, watch))
                return value
            }
        } catch {
            if case .watching(let key, _) = reply { inbox?.disarm(key) }
            failure = failure ?? error
            return nil
        }
    }

    /// Watches for the creation of the root, and returns whether the root is still missing.
    private mutating func watchForRoot(_ inbox: CacheInbox) async throws(ZooKeeperError) -> Bool {
        let key = CacheInbox.WatchKey(path: NodeName(root), isForChildren: false)
        guard inbox.arm(key) else { return true }
        do throws(ZooKeeperError) {
            let (stat, watch) = try await client.watchExists(root)
            // Keep the watch even if the root exists by now, because it also reports the root's next change.
            armed.append((key, watch))
            return stat == nil
        } catch {
            inbox.disarm(key)
            throw error
        }
    }
}
