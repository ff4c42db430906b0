import ConclaveClient
import ConclaveCore
import ConclaveSystem

/// A listing of a node's children that knows whether it is still current. A missing node has no children.
struct WatchedNames: Sendable {
    let names: [String]
    private let watch: Watch
    private let change = OneShot<Void>()

    /// - Parameters:
    ///   - isRare: whether the node is usually missing, which then takes one request to find out instead of two.
    ///   - onChange: is called when the listing becomes stale. It may run on the client's event loop.
    init(
        below path: String, isRare: Bool, _ client: ZooKeeperClient, onChange: @escaping @Sendable () -> Void
    ) async throws(ZooKeeperError) {
        (names, watch) = try await Self.list(path, isRare: isRare, client)
        watch.whenSettled { [change] in
            change.fire(())
            onChange()
        }
    }

    var path: String { watch.path }
    var hasChanged: Bool { change.value != nil }

    private static func list(
        _ path: String, isRare: Bool, _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> ([String], Watch) {
        var mayBeMissing = isRare
        while true {
            if mayBeMissing, case (nil, let creation) = try await client.watchExists(path) { return ([], creation) }
            var pipeline = Pipeline(client)
            let answer = pipeline.watchNames(below: path)
            await pipeline.send()
            if let (children, change) = try await answer.valueIfPresent() { return (children.names, change) }
            mayBeMissing = true
        }
    }
}
