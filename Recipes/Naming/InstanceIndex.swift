import ConclaveCore

/// The decoded instances of a service, in the orders in which a directory lists them and a picker chooses among them.
struct InstanceIndex<Metadata: Codable & Sendable>: Sendable {
    /// Another library may store an id that differs from its node's name, so ids need not be unique.
    struct Place: Comparable {
        let id: NodeName
        let path: NodeName

        static func < (left: Place, right: Place) -> Bool { (left.id, left.path) < (right.id, right.path) }
    }

    /// All instances by the paths of their nodes.
    private(set) var all = SortedTable<NodeName, ServiceInstance<Metadata>>()
    private(set) var enabled = SortedTable<Place, ServiceInstance<Metadata>>()
    /// The number of updates so far.
    private(set) var revision = 0

    /// Records the instance that a node holds, or `nil` if the node is gone or cannot be decoded.
    mutating func update(_ path: NodeName, to instance: ServiceInstance<Metadata>?) {
        revision += 1
        if let old = all.update(path, to: instance) { enabled.update(Place(id: NodeName(old.id), path: path), to: nil) }
        if let instance, instance.isEnabled {
            enabled.update(Place(id: NodeName(instance.id), path: path), to: instance)
        }
    }
}
