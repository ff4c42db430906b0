import ConclaveCore

/// Turns changes of the tree into watch events.
///
/// A connection gets one event for each change and path. Recursive watches get no children-changed events
/// (ZOOKEEPER-4475).
/// Source: ClientProtocol.md, section 9.1.
extension WatchTable {
    /// Appends the events that a change brings about, in the order in which they must be sent.
    package mutating func trigger(_ effect: TreeEffects.Effect, into output: inout WatchNotifications) {
        guard !isEmpty else { return }
        switch effect {
        case .created(let path, let acl, let parentACL):
            fireNode(.created, path, acl, notifying: [.onceOnData, .persistent], used: .onceOnData, &output)
            fireChildren(of: path, parentACL, &output)
        case .dataChanged(let path, let acl):
            fireNode(.dataChanged, path, acl, notifying: [.onceOnData, .persistent], used: .onceOnData, &output)
        case .deleted(let path, let acl, let parentACL):
            fireNode(.deleted, path, acl, notifying: [.once, .persistent], used: .once, &output)
            fireChildren(of: path, parentACL, &output)
        case .sessionCreated, .sessionClosed: break
        }
    }

    /// Removes the early watches on a path, and appends their connections to `output` in ascending order.
    package mutating func fireEarly(at path: NodePath, into output: inout [UInt64]) {
        guard !isEmpty else { return }
        fire(at: path.utf8.span, notifying: .early, used: .early, into: &output)
        if output.count > 1 { output.sort() }
    }

    private mutating func fireNode(
        _ kind: WatchEvent.Kind, _ path: NodePath, _ acl: [ACL]?, notifying: WatchModes, used: WatchModes,
        _ output: inout WatchNotifications
    ) {
        let path = path.utf8.isEmpty ? .root : path
        let start = output.watchers.count
        let bytes = path.utf8.span
        fire(at: bytes, notifying: notifying, used: used, into: &output.watchers)
        if recursiveCount > 0 {
            var end = bytes.count
            while end > 1 {
                listRecursive(at: bytes.extracting(0..<end), into: &output.watchers)
                repeat { end -= 1 } while end > 0 && bytes[end] != DataTree.slash
            }
            listRecursive(at: bytes.extracting(0..<1), into: &output.watchers)
        }
        output.close(kind, path, acl, from: start)
    }

    private mutating func fireChildren(of path: NodePath, _ acl: [ACL]?, _ output: inout WatchNotifications) {
        let bytes = path.utf8.span
        let slash = DataTree.nameStart(of: bytes) - 1
        guard slash >= 0 else { return }
        let start = output.watchers.count
        let parent = bytes.extracting(0..<max(slash, 1))
        fire(at: parent, notifying: [.child, .persistent], used: .child, into: &output.watchers)
        // Allocate the parent's path only if the event has a receiver.
        guard output.watchers.count > start else { return }
        output.close(.childrenChanged, path.parent ?? .root, acl, from: start)
    }
}
