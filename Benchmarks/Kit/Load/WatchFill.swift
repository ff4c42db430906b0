import ConclaveCore
import ConclaveWire

/// Sets many watches per session, each on a different path. The sessions live as long as this object.
package final class WatchFill {
    private static let inFlight = 500
    /// This many of the watched paths are nodes. The others do not exist, but can be watched too.
    private static let nodes = 1_000
    private let engine: Engine
    private let perSession: Int
    private var sessions: [LoadConnection] = []

    package init(engine: Engine, perSession: Int) {
        self.engine = engine
        self.perSession = perSession
    }

    package func run(_ count: Int) throws {
        let paths = try LoadTree.nodes("watched", Self.nodes, try LoadConnection(index: 0, to: engine.address))
        var left = count
        while left > 0 {
            let lane = try LoadConnection(index: sessions.count, to: engine.address)
            sessions.append(lane)
            let wanted = min(perSession, left)
            for start in stride(from: 0, to: wanted, by: Self.inFlight) {
                let frames = (start..<min(start + Self.inFlight, wanted)).map { number in
                    let path = number < paths.count ? paths[number] : "\(LoadTree.root)/watched/m\(number)"
                    return Frames.make(.exists(path: NodePath(path), watch: true))
                }
                let errors = try lane.call(frames)
                // The error `noNode` (-101) is a valid answer too, and still sets a watch.
                if let error = errors.first(where: { $0 != 0 && $0 != -101 }) {
                    throw LoadError("a watch was refused with error \(error)")
                }
            }
            left -= wanted
        }
    }
}
