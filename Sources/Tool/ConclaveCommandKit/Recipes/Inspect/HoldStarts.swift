import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Recipes

/// When the holders of a lock, an election or a semaphore began to hold, as far as the servers know.
struct HoldStarts: Sendable {
    /// The times in milliseconds since 1970, by the path of the holder's node.
    private var times: [NodeName: Int64] = [:]

    init() {}

    /// Reads the times of the holders in `queue`, with at most one request.
    init(of queue: [Contender], isSemaphore: Bool, _ client: ZooKeeperClient) async throws(ZooKeeperError) {
        let holders = queue.filter(\.isHolder).map { (contender: $0, name: NodeName(ofNodeAt: $0.path).text) }
        guard !isSemaphore else {
            // Conclave creates a lease at the grant. Curator creates it first, and then waits.
            for (lease, name) in holders where LeaseMarks.isGranted(ArraySlice(name.utf8)) {
                times[NodeName(lease.path)] = lease.sinceMilliseconds
            }
            return
        }
        guard let parent = holders.first.flatMap({ NodePath($0.contender.path).parent }) else { return }
        var pipeline = Pipeline(client)
        let request = pipeline.names(below: parent.text, .departures)
        await pipeline.send()
        guard let listing = try await request.valueIfPresent() else { return }
        var departures: [NodeName: Int64] = [:]
        for parts in listing.names.map({ $0.split(separator: "/") }) where parts.count == 2 {
            departures[NodeName(String(parts[0]))] = Int64(parts[1])
        }
        var grants = GrantTimes()
        for (holder, name) in holders {
            // Any server shows that nobody has left if the holder's arrival was the last change of the queue.
            let isLastChange = listing.stat.pzxid == holder.token.zxid
            times[NodeName(holder.path)] = grants.next(
                number: SequentialName(ArraySlice(name.utf8))?.number ?? -1, isShared: holder.isShared,
                created: holder.sinceMilliseconds, departure: departures[NodeName(name)] ?? (isLastChange ? 0 : nil))
        }
    }

    var isEmpty: Bool { times.isEmpty }

    /// Returns `nil` for a waiter, and for a holder whose time is unknown.
    subscript(contender: Contender) -> Int64? { times[NodeName(contender.path)] }
}
