import ConclaveCore
import ConclaveWire

/// What a measurement sends. The engine keeps `depth` requests in flight on each of `connections` lanes.
protocol Workload: Sendable {
    /// Name on the command line and in results.
    static var name: String { get }
    var connections: Int { get }
    var depth: Int { get }
    /// Creates the nodes that the workload needs. It runs before the measurement, on a separate lane.
    mutating func prepare(_ lane: LoadConnection) throws
    /// Queues the next request of a lane, exactly one.
    mutating func send(on lane: LoadConnection, at now: Int64)
    /// Handles a reply. Returns whether it counts as one operation, and throws if the operation failed.
    mutating func received(_ payload: UnsafeRawBufferPointer, on lane: LoadConnection) throws(LoadError) -> Bool
}

extension Workload {
    mutating func received(_ payload: UnsafeRawBufferPointer, on lane: LoadConnection) throws(LoadError) -> Bool {
        let header = ReplyFields(payload)
        guard header.error == 0 else { throw LoadError("\(Self.name): error \(header.error)") }
        return true
    }
}

/// The nodes under which workloads work.
enum LoadTree {
    static let root = "/conclave-load"

    static func ensure(_ path: String, _ lane: LoadConnection) throws {
        try check(lane.call(Frames.create(path, [])).error, creating: path)
    }

    /// Creates the root and `count` nodes below `name`, and returns the paths of those nodes.
    static func nodes(_ name: String, _ count: Int, _ lane: LoadConnection, bytes: Int = 100) throws -> [String] {
        try ensure(root, lane)
        try ensure("\(root)/\(name)", lane)
        let paths = (0..<count).map { "\(root)/\(name)/n\($0)" }
        // The requests are sent together, because one by one each would wait for a flush of its own.
        let errors = try lane.call(paths.map { Frames.make(Frames.create($0, Frames.value(bytes))) })
        for (path, error) in zip(paths, errors) { try check(error, creating: path) }
        return paths
    }

    private static func check(_ error: Int32, creating path: String) throws {
        // The error `nodeExists` (-110) means that an earlier case has made the node.
        guard error == 0 || error == -110 else { throw LoadError("create \(path): error \(error)") }
    }
}
