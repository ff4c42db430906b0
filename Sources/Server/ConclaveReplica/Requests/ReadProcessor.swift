import ConclaveConsensus
import ConclaveCore
import ConclaveTree
import ConclaveWire

/// Answers reads and watch requests from the local tree, and sends watch events.
struct ReadProcessor: Sendable {
    /// Whether a reply to a ping or write guarantees that the session's timeout has restarted. That holds if this
    /// server expires sessions itself, or its leader confirms its leadership first. An Apache leader may have been
    /// deposed without noticing.
    var confirmsPings = true
    var announcer: ReleaseAnnouncer
    private let options: ServerOptions
    private var childLists: ChildListCache
    private var nonReaders = NonReaderIndex()
    private var freeItems = FreeItemIndex()
    private var notifications = WatchNotifications()

    init(_ options: ServerOptions) {
        self.options = options
        announcer = ReleaseAnnouncer(options)
        childLists = ChildListCache(limitBytes: options.childListCacheBytes)
    }

    /// Clears the caches of child lists after the tree has been replaced.
    mutating func forgetTree() {
        childLists = ChildListCache(limitBytes: options.childListCacheBytes)
        nonReaders = NonReaderIndex()
        freeItems = FreeItemIndex()
    }

    mutating func read(_ request: Request, _ body: ByteReader, in tree: DataTree, _ connections: inout ConnectionTable)
    {
        do throws(Refusal) {
            switch request.operation {
            case .getData, .exists, .getChildren, .getChildren2: try readNode(request, body, tree, &connections)
            case .getACL, .multiRead, .getAllChildrenNumber, .getEphemerals, .whoAmI, .addWatch, .checkWatches,
                .removeWatches, .setWatches, .setWatches2, .sync:
                guard let decoded = request.decode(body) else { throw Refusal(.marshallingError) }
                try read(request, decoded, tree, &connections)
            default:
                // This includes a check outside a multi, which Apache ZooKeeper 3.8.0 logs as an unreadable transaction
                // (ZOOKEEPER-2623).
                connections.reply(to: request, .unimplemented, zxid: Zxid(rawValue: -1))
                guard request.operation != .check else { return }
                connections.close(request.slot, .unknownOperation(request.operation.rawValue))
            }
        } catch {
            connections.fail(request, error.code)
        }
    }

    /// Sends the watch events that a transaction has triggered.
    ///
    /// - Parameter zxid: the transaction's zxid, which the events carry (ZOOKEEPER-4655).
    mutating func notify(of effects: [TreeEffects.Effect], at zxid: Zxid, _ connections: inout ConnectionTable) {
        notifications.removeAll()
        for effect in effects { connections.watches.trigger(effect, into: &notifications) }
        for event in notifications.events {
            for index in event.receivers {
                guard let slot = connections.slot(of: ConnectionID(rawValue: notifications.watchers[index])),
                    maySee(event.acl, connections[slot].credentials.identities)
                else { continue }
                connections.sendEvent(event.kind, event.path, zxid: zxid, slot)
            }
        }
    }

    /// Answers getData, exists and getChildren. These reads are frequent, so this path avoids allocations.
    private mutating func readNode(
        _ request: Request, _ body: ByteReader, _ tree: DataTree, _ connections: inout ConnectionTable
    ) throws(Refusal) {
        var rest = body
        guard let asked = try? PathAndFlag(from: &rest) else { throw Refusal(.marshallingError) }
        let (operation, path) = (request.operation, body.bytes.span.extracting(asked.path))
        if operation == .exists, body.bytes[asked.path].contains(0) { throw Refusal(.badArguments) }
        let node = tree.find(path)
        if let node, operation != .exists || options.existsRequiresRead,
            !allows(.read, node, tree, connections[request.slot].credentials.identities)
        {
            throw Refusal(.noAuth)
        }
        var isEarly = false
        // Only exists can watch a missing node, and that watch fires when the node is created.
        if asked.flag, node != nil || operation == .exists {
            isEarly = operation == .exists && EarlyRelease.readWatchMark(from: &rest)
            let modes: WatchModes = isEarly ? .early : operation == .getData || operation == .exists ? .data : .child
            guard connections.watches.add(path, modes, for: request.connection.rawValue) else {
                throw Refusal(.systemError)
            }
        }
        // A client expects a watch's event only after the reply.
        defer { if isEarly { announcer.watched(body.bytes[asked.path], &connections) } }
        guard let node else {
            let confirms = operation == .exists && confirmsPings && PingConfirmation.asks(body.bytes[asked.path])
            return connections.reply(to: request, .noNode) { if confirms { PingConfirmation.encode(into: &$0) } }
        }
        let start = connections.beginReply(to: request)
        if operation == .getData {
            tree.writeData(of: node, into: &connections[output: request])
        } else if operation == .getChildren2, let hint = ListingHint.read(from: &rest) {
            let identities = connections[request.slot].credentials.identities
            let visited = write(
                childrenOf: node, at: body.bytes[asked.path], hint, for: identities, in: tree,
                into: &connections[output: request])
            connections.budget.spend(visited * TurnBudget.child / 4)
        } else if operation != .exists {
            childLists.write(childrenOf: node, in: tree, into: &connections[output: request])
        }
        if operation != .getChildren { connections[output: request].writeStat(tree.stat(of: node)) }
        connections.endReply(to: request, start)
    }

    /// Writes the names that a hint asks for, and returns how many children were visited to find them.
    private mutating func write(
        childrenOf node: NodeIndex, at path: ArraySlice<UInt8>, _ hint: ListingHint, for identities: [Identity],
        in tree: DataTree, into output: inout ByteWriter
    ) -> Int {
        switch hint {
        case .newest(let count):
            tree.writeChildNames(of: node, newest: Int(count), into: &output)
            return tree.childCount(of: node)
        case .withoutReaders(let prefix):
            return nonReaders.write(childrenOf: node, keeping: prefix, in: tree, into: &output)
        case .free(let count, let skip, let suffix):
            let claims = NodePath(utf8: Array(path) + suffix)
            // The omissions would reveal the names of the claims.
            if let folder = tree.find(claims), !allows(.read, folder, tree, identities) {
                childLists.write(childrenOf: node, in: tree, into: &output)
                return 0
            }
            return freeItems.write(Int(count), after: Int(skip), of: node, claims: claims, in: tree, into: &output)
        case .departures(let count):
            return tree.departures.write(oldest: Int(count), childrenOf: node, in: tree, into: &output)
        }
    }

    private mutating func read(
        _ request: Request, _ decoded: ClientRequest, _ tree: DataTree, _ connections: inout ConnectionTable
    ) throws(Refusal) {
        let identities = connections[request.slot].credentials.identities
        switch decoded {
        case .multiRead(let parts): multiRead(request, parts, tree, identities, &connections)
        case .getACL(let path):
            guard let node = tree.find(path) else { throw Refusal(.noNode) }
            let isAdministrator = allows(.admin, node, tree, identities)
            guard isAdministrator || allows(.read, node, tree, identities) else { throw Refusal(.noAuth) }
            connections.reply(to: request) { output in
                output.writeACL(isAdministrator ? tree.acl(of: node) : AccessControl.masked(tree.acl(of: node)))
                output.writeStat(tree.stat(of: node))
            }
        case .getAllChildrenNumber(let path):
            guard let node = tree.find(path) else { throw Refusal(.noNode) }
            guard allows(.read, node, tree, identities) else { throw Refusal(.noAuth) }
            connections.reply(to: request) { $0.writeInt32(Int32(truncatingIfNeeded: tree.descendantCount(of: node))) }
        case .getEphemerals(let prefix):
            var paths = tree.ephemerals(of: request.session)
            connections.budget.spend(paths.count * TurnBudget.ephemeral)
            if let prefix, !Self.matchesAllPaths(prefix) {
                paths = paths.filter { $0.utf8.starts(with: prefix.utf8) }
            }
            connections.reply(to: request) { $0.writePaths(paths) }
        case .whoAmI:
            let shown = identities.map { Identity(scheme: $0.scheme, id: AccessControl.publicName(of: $0)) }
            connections.reply(to: request) { $0.writeIdentities(shown) }
        default: try changeWatches(request, decoded, tree, identities, &connections)
        }
    }

    /// Answers a multiRead, whose operations succeed or fail independently. A short request can ask for a long list
    /// many times, so it is refused once the results exceed ``ServerOptions/multiReadBytes``.
    private mutating func multiRead(
        _ request: Request, _ parts: [ClientRequest], _ tree: DataTree, _ identities: [Identity],
        _ connections: inout ConnectionTable
    ) {
        var unsent = 0
        connections.reply(to: request) { output in
            for part in parts {
                guard unsent <= options.multiReadBytes else { throw Refusal(.marshallingError) }
                let found = part.readPath.flatMap(tree.find)
                guard let node = found, allows(.read, node, tree, identities) else {
                    output.writeMultiFailure(found == nil ? .noNode : .noAuth)
                    continue
                }
                MultiHeader(type: part.operation, isDone: false, error: .ok).encode(into: &output)
                let start = output.count + 4
                if part.operation == .getData {
                    tree.writeData(of: node, into: &output)
                } else {
                    childLists.write(childrenOf: node, in: tree, into: &output)
                }
                unsent += output.count - start
                if part.operation == .getData { output.writeStat(tree.stat(of: node)) }
            }
            output.writeMultiEnd()
            unsent = 0
        }
        connections.budget.spend(unsent * TurnBudget.copiedByte)
    }

    private func changeWatches(
        _ request: Request, _ decoded: ClientRequest, _ tree: DataTree, _ identities: [Identity],
        _ connections: inout ConnectionTable
    ) throws(Refusal) {
        let watcher = request.connection.rawValue
        switch decoded {
        case .addWatch(let path, let mode):
            guard let modes = WatchModes(addWatchMode: mode) else { throw Refusal(.marshallingError) }
            guard path.violation == nil else { throw Refusal(.badArguments) }
            guard connections.watches.add(path, modes, for: watcher) else { throw Refusal(.systemError) }
            return connections.reply(to: request) { $0.writeInt32(0) }
        case .checkWatches(let path, let type):
            guard let modes = WatchModes(watcherType: type) else { throw Refusal(.marshallingError) }
            guard connections.watches.contains(path, modes, for: watcher) else { throw Refusal(.noWatcher) }
        case .removeWatches(let path, let type):
            guard let modes = WatchModes(watcherType: type) else { throw Refusal(.marshallingError) }
            guard connections.watches.remove(path, modes, for: watcher) else { throw Refusal(.noWatcher) }
        case .setWatches(let set):
            // Events that the client missed while it was disconnected are sent before the reply.
            let restoration = WatchRestoration(
                relativeZxid: set.relativeZxid, data: set.data, exist: set.exist, child: set.child,
                persistent: set.persistent, recursive: set.persistentRecursive)
            let (missed, isComplete) = connections.watches.restore(restoration, for: watcher, tree: tree)
            for event in missed where maySee(event.acl, identities) {
                connections.sendEvent(event.kind, event.path, zxid: WatcherEvent.unknownZxid, request.slot)
            }
            guard isComplete else {
                // The Java client, the C client and go-zookeeper would ignore an error, and go on without their
                // watches.
                let peer = connections[request.slot].peer
                connections.log(.warning, "refused \(peer): its watches exceed the limits on watches", .requestRefused)
                connections.fail(request, .systemError)
                return connections.close(request.slot, .badRequest("more watches than the limits allow"))
            }
        default: throw Refusal(.marshallingError)
        }
        connections.reply(to: request)
    }

    @inline(__always)
    private func allows(
        _ permission: Permissions, _ node: NodeIndex, _ tree: DataTree, _ identities: @autoclosure () -> [Identity]
    ) -> Bool {
        options.skipACL || tree.aclKey(of: node) == -1
            || AccessControl.isAllowed(permission, by: tree.acl(of: node), identities: identities())
    }

    /// Whether a watcher may receive an event, which requires read permission on the node (CVE-2024-23944).
    @inline(__always)
    private func maySee(_ acl: [ACL]?, _ identities: @autoclosure () -> [Identity]) -> Bool {
        guard let acl, !options.skipACL, options.checksReadOnEvents else { return true }
        return AccessControl.isAllowed(.read, by: acl, identities: identities())
    }

    /// Whether a prefix of `getEphemerals` is empty or the root. As on Apache's server, this test ignores spaces and
    /// control characters.
    private static func matchesAllPaths(_ prefix: NodePath) -> Bool {
        let visible = prefix.utf8.filter { $0 > UInt8(ascii: " ") }
        return visible.isEmpty || visible.elementsEqual("/".utf8)
    }
}
