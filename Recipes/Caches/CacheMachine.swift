import ConclaveClient
import ConclaveCore

/// The state machine that keeps a cache in step with the server. It takes watch events and read results, and returns
/// the nodes to read and the changes to publish.
///
/// A watch event only says which node to read, and the read supplies the content, so lost, duplicated or reordered
/// events cannot put wrong data into the cache. One batch of reads is in flight at a time, and a server's replies never
/// go back in time, so a reply is at least as new as every event received before its request was sent.
///
/// ```
/// armed ──▶ read the root, what is below it, … ──nothing left──▶ current ──noticed──▶ read ──▶ current
///   ▲                                                               │
///   └─────────────────────────── disconnected: stale ◀──────────────┘
/// ```
package struct CacheMachine: Sendable {
    /// The nodes that the cache holds, relative to its root.
    package enum Scope: Hashable, Sendable {
        /// The node itself.
        case node
        /// The children, without the node itself.
        case children
        /// The node and everything below it.
        case subtree
    }

    /// A request to read one node.
    package struct Read: Hashable, Sendable {
        private let node: NodeName
        /// Whether the node's children are listed too.
        package let listsChildren: Bool

        package var path: String { node.text }

        package init(path: String, listsChildren: Bool) {
            node = NodeName(path)
            self.listsChildren = listsChildren
        }
    }

    package enum ReadResult: Hashable, Sendable {
        /// The node exists. `children` is `nil` if no listing was requested.
        case found(NodeData, children: [String]?)
        /// The node does not exist, or this client may not read it.
        case missing
    }

    package enum Event: Hashable, Sendable {
        /// Watches report changes from now on. Earlier changes are unknown, so everything must be read.
        case armed
        /// Watches have reported events at these paths.
        case noticed([String])
        /// The results of the last batch of reads, in the order of the batch.
        case read([ReadResult])
        case disconnected
    }

    package enum Action: Equatable, Sendable {
        /// Perform these reads, and report the results with ``Event/read(_:)``.
        case read([Read])
        case added(CachedNode)
        case changed(CachedNode)
        case removed(CachedNode)
        case becameCurrent
        case becameStale
        /// The cache has exceeded its limit of nodes or bytes.
        case overflowed
    }

    private struct Known {
        var node: CachedNode?
        var children: Set<NodeName> = []
    }

    /// How many nodes are read at once.
    package static var batchLimit: Int { RecipeLimits.cachedAtOnce.value }

    private let root: String
    private let scope: Scope
    private let limits: CacheLimits
    /// Whether the watches are one-shot. If so, every read lists the children again in order to renew the child watch.
    var isOneShot: Bool
    private var nodes: [NodeName: Known] = [:]
    private var nodeCount = 0
    private var byteCount = 0
    private var queue: [Read] = []
    private var queued: Set<Read> = []
    private var inFlight: [Read] = []
    private var isArmed = false
    private var isCurrent = false
    private var hasOverflowed = false

    package init(root: String, scope: Scope, limits: CacheLimits, isOneShot: Bool) {
        self.root = root
        self.scope = scope
        self.limits = limits
        self.isOneShot = isOneShot
    }

    /// Handles one event, and returns the actions to perform in order.
    package mutating func handle(_ event: Event) -> [Action] {
        guard !hasOverflowed else { return [] }
        var actions: [Action] = []
        switch event {
        case .armed:
            isArmed = true
            inFlight = []
            restart()
        case .noticed(let paths):
            guard isArmed else { return [] }
            for path in paths { notice(path) }
        case .read(let results):
            guard results.count == inFlight.count else { return [] }
            let requests = inFlight
            inFlight = []
            // A missing node has no one-shot watch. It is forgotten first, so that it is read again if a listing of
            // the same batch shows that it is back.
            for (request, result) in zip(requests, results) where isOneShot && result == .missing {
                forget(request.path, into: &actions)
            }
            for (request, result) in zip(requests, results) { take(result, of: request, into: &actions) }
        case .disconnected:
            isArmed = false
            inFlight = []
            forgetQueue()
            guard isCurrent else { return [] }
            isCurrent = false
            return [.becameStale]
        }
        if nodeCount > limits.nodes || byteCount > limits.bytes {
            hasOverflowed = true
            return [.overflowed]
        }
        startNextBatch(into: &actions)
        return actions
    }

    /// The size of a cached node's data; `nil` if the node is not cached.
    func dataBytes(at path: String) -> Int? { nodes[NodeName(path)]?.node?.bytes.count }

    // MARK: - Scheduling reads

    private mutating func restart() {
        forgetQueue()
        isCurrent = false
        enqueue(Read(path: root, listsChildren: scope != .node))
    }

    private mutating func forgetQueue() {
        queue = []
        queued = []
    }

    private mutating func notice(_ path: String) {
        guard let depth = depth(of: path) else { return }
        let isListed = depth == 0 ? scope != .node : scope == .subtree
        let isKnown = nodes[NodeName(path)] != nil
        let listsChildren = isListed && (isOneShot || !isKnown || depth == 0 && scope == .children)
        enqueue(Read(path: path, listsChildren: listsChildren))
        // More reads are queued than the cache may hold nodes, so a full reload is cheaper.
        if queue.count > limits.nodes { restart() }
    }

    /// Returns the depth of a path below the root; `nil` if the path is outside the cache's scope.
    private func depth(of path: String) -> Int? {
        if path.isSameNode(as: root) { return 0 }
        let prefix = root == "/" ? "/" : root + "/"
        guard path.utf8.starts(with: prefix.utf8) else { return nil }
        let depth = 1 + path.utf8.dropFirst(prefix.utf8.count).count(where: { $0 == UInt8(ascii: "/") })
        switch scope {
        case .node: return nil
        case .children: return depth == 1 ? 1 : nil
        case .subtree: return depth
        }
    }

    private mutating func enqueue(_ request: Read) {
        // Skip pin nodes, which hold no user data and only keep a container from being removed.
        guard request.path.isSameNode(as: root) || Self.split(request.path).name.text != LastingNode.pinName else {
            return
        }
        if queued.insert(request).inserted { queue.append(request) }
    }

    private mutating func startNextBatch(into actions: inout [Action]) {
        guard isArmed, inFlight.isEmpty else { return }
        guard !queue.isEmpty else {
            if !isCurrent {
                isCurrent = true
                actions.append(.becameCurrent)
            }
            return
        }
        inFlight = Array(queue.prefix(Self.batchLimit))
        queue.removeFirst(inFlight.count)
        for request in inFlight { queued.remove(request) }
        actions.append(.read(inFlight))
    }

    // MARK: - Applying results

    private mutating func take(_ result: ReadResult, of request: Read, into actions: inout [Action]) {
        switch result {
        case .missing:
            forget(request.path, into: &actions)
        case .found(let data, let children):
            guard request.path.isSameNode(as: root) || link(request.path) else { return }
            keep(request.path, data, into: &actions)
            if let children { compare(children, below: request.path, into: &actions) }
        }
    }

    /// Adds a node to its parent's set of children. If the parent is not cached, returns `false` and schedules a
    /// listing of the parent, which finds the node again.
    private mutating func link(_ path: String) -> Bool {
        let (parent, name) = Self.split(path)
        guard nodes[parent] != nil else {
            enqueue(Read(path: parent.text, listsChildren: true))
            return false
        }
        nodes[parent]?.children.insert(name)
        return true
    }

    private mutating func keep(_ path: String, _ data: NodeData, into actions: inout [Action]) {
        var known = nodes[NodeName(path)] ?? Known()
        defer { nodes[NodeName(path)] = known }
        guard !path.isSameNode(as: root) || scope != .children else { return }
        let node = CachedNode(path: path, bytes: data.bytes, stat: data.stat)
        guard let old = known.node else {
            known.node = node
            nodeCount += 1
            byteCount += Self.size(of: node)
            actions.append(.added(node))
            return
        }
        // Compare the modification time too, because a rebuilt ensemble reuses zxids.
        guard
            old.stat.mzxid != node.stat.mzxid || old.stat.czxid != node.stat.czxid || old.stat.mtime != node.stat.mtime
        else { return }
        known.node = node
        byteCount += Self.size(of: node) - Self.size(of: old)
        actions.append(.changed(node))
    }

    /// Schedules reads of the listed children, and forgets cached children that are no longer listed.
    private mutating func compare(_ names: [String], below path: String, into actions: inout [Action]) {
        let isListed = scope == .subtree
        for name in names {
            let child = NodePath.text(of: name, below: path)
            // With one-shot watches, each cached child has its own watch and is read only when that watch fires.
            if isOneShot, isCurrent, nodes[NodeName(child)] != nil { continue }
            enqueue(Read(path: child, listsChildren: isListed))
        }
        guard let known = nodes[NodeName(path)]?.children, !known.isEmpty else { return }
        for name in known.subtracting(names.lazy.map { NodeName($0) }).sorted() {
            forget(NodePath.text(of: name.text, below: path), into: &actions)
        }
    }

    /// Forgets a node and everything below it, the deepest first.
    private mutating func forget(_ path: String, into actions: inout [Action]) {
        var stack = [path]
        var order: [NodeName] = []
        while let next = stack.popLast() {
            guard let known = nodes[NodeName(next)] else { continue }
            order.append(NodeName(next))
            for name in known.children.sorted(by: >) { stack.append(NodePath.text(of: name.text, below: next)) }
        }
        for gone in order.reversed() {
            guard let node = nodes.removeValue(forKey: gone)?.node else { continue }
            nodeCount -= 1
            byteCount -= Self.size(of: node)
            actions.append(.removed(node))
        }
        guard !path.isSameNode(as: root) else { return }
        let (parent, name) = Self.split(path)
        nodes[parent]?.children.remove(name)
    }

    // MARK: - Helpers

    private static func size(of node: CachedNode) -> Int { node.path.utf8.count + node.bytes.count }

    private static func split(_ path: String) -> (parent: NodeName, name: NodeName) {
        guard let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")) else { return (NodeName("/"), NodeName(path)) }
        let name = String(path[path.utf8.index(after: slash)...])
        return (NodeName(slash == path.startIndex ? "/" : String(path[..<slash])), NodeName(name))
    }
}
