import ConclaveCore

/// The wait-for graph of sessions across locks and semaphores, used to find deadlocks.
///
/// Nodes identify sessions, not tasks. A session that both holds and waits for the same resource is assumed to run two
/// independent tasks. A reported cycle is a real deadlock only if, in each session, the same task holds and waits.
struct WaitGraph {
    struct Party: Equatable {
        let session: SessionID
        let identity: [UInt8]
    }

    struct Link: Equatable {
        let waiter: Party
        let path: NodePath
        let holder: Party
    }

    /// A chain of waits, in which the holder of each link is the waiter of the next.
    struct Chain {
        let links: [Link]
        /// Whether the chain ends in a cycle that no release can break.
        let isDeadlock: Bool
    }

    private struct Resource {
        let path: NodePath
        let holders, waiters: [Party]
        /// The number of holders that must release before a waiter can acquire the resource.
        let needed: Int
    }

    private var resources: [Resource] = []
    private var wanted: [SessionID: [Int]] = [:]
    private var partyCount = 0
    /// Whether some waits were left out; see ``HTTPLimits/waits``.
    private(set) var isCut = false

    /// - Parameter needsAll: whether all holders have to release, as at a lock, or any one, as at a semaphore.
    mutating func add(_ path: NodePath, holders: [Party], waiters: [Party], needsAll: Bool) {
        let holding = Set(holders.map(\.session))
        let waiters = waiters.filter { !holding.contains($0.session) }
        guard !holders.isEmpty, !waiters.isEmpty else { return }
        guard partyCount + holders.count + waiters.count <= HTTPLimits.waits.value else { return isCut = true }
        partyCount += holders.count + waiters.count
        for waiter in waiters { wanted[waiter.session, default: []].append(resources.count) }
        resources.append(
            Resource(path: path, holders: holders, waiters: waiters, needed: needsAll ? holders.count : 1))
    }

    /// Returns the path of the first lock or semaphore that the session waits for.
    func awaited(by session: SessionID) -> NodePath? { wanted[session]?.first.map { resources[$0].path } }

    /// Returns the chains that span at least two resources, deadlocks first. Each chain costs time linear in the size
    /// of the graph.
    ///
    /// - Parameter isStart: Returns whether a chain may begin at the given path.
    func chains(limit: Int, from isStart: (NodePath) -> Bool) -> [Chain] {
        let stuck = stuckResources()
        let inner = Set(Set(resources.flatMap { $0.holders.map(\.session) }).flatMap { wanted[$0] ?? [] })
        let order = { (index: Int) in (stuck[index] ? 0 : 1, inner.contains(index) ? 1 : 0, index) }
        var (chains, shown) = ([Chain](), Set<Int>())
        for start in resources.indices.sorted(by: { order($0) < order($1) })
        where chains.count < limit && !shown.contains(start) && isStart(resources[start].path) {
            var (steps, visited, next) = ([(index: Int, holder: Party)](), Set<Int>(), Int?.some(start))
            while let index = next, visited.insert(index).inserted {
                let onward = { (party: Party) in wanted[party.session]?.first { stuck[$0] == stuck[index] } }
                let holder = resources[index].holders.first { onward($0) != nil } ?? resources[index].holders[0]
                steps.append((index, holder))
                next = onward(holder)
            }
            guard steps.count > 1, let last = steps.last else { continue }
            shown.formUnion(visited)
            let waiters = [next == start ? last.holder : resources[start].waiters[0]] + steps.map(\.holder)
            let links = zip(waiters, steps).map { Link(waiter: $0, path: resources[$1.index].path, holder: $1.holder) }
            chains.append(Chain(links: links, isDeadlock: stuck[start]))
        }
        return chains
    }

    /// Returns for each resource whether it is deadlocked. This uses graph reduction: every session that waits for
    /// nothing is assumed to release its resources, and resources that never become free are deadlocked.
    private func stuckResources() -> [Bool] {
        var (needed, waits) = (resources.map(\.needed), wanted.mapValues(\.count))
        var held: [SessionID: [Int]] = [:]
        for (index, resource) in resources.enumerated() {
            for holder in resource.holders { held[holder.session, default: []].append(index) }
        }
        var running = held.keys.filter { waits[$0] == nil }
        while let session = running.popLast() {
            for index in held[session] ?? [] {
                needed[index] -= 1
                guard needed[index] == 0 else { continue }
                for waiter in resources[index].waiters {
                    waits[waiter.session, default: 0] -= 1
                    if waits[waiter.session] == 0 { running.append(waiter.session) }
                }
            }
        }
        return needed.map { $0 > 0 }
    }
}
