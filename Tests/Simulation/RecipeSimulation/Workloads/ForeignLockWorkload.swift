import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import ConclaveSystem
import Recipes

/// A contender of another library, or of an earlier release. It lists the queue after every event, and leaves without a
/// receipt.
struct ForeignLockWorkload: Sendable {
    let play: SessionWorkload
    let place: Scenario.Place

    private var program: Program { play.program }

    func hold() async {
        let (client, path) = (play.client, place.path)
        let id = AttemptID(high: program.runtime.random(), low: program.runtime.random()).text
        let isShared = place.family == .readWrite && program.chance { $0.chance(perMille: 500) }
        let curator = "_c_\(id)-" + (isShared ? "__READ__" : "lock-")
        let kazoo = id.filter { $0 != "-" } + (isShared ? "__rlock__" : "__lock__")
        let prefix = program.chance { $0.chance(perMille: 500) } ? curator : kazoo
        defer {
            client.cleaner.start { client throws(ZooKeeperError) in
                for name in try await client.children(of: path, consistency: .latest).names where name.hasPrefix(prefix)
                {
                    try await client.delete(path + "/" + name)
                }
            }
        }
        guard let own = await play.withRandomInterruption({ _ in try await contend(as: prefix, client) }), let own
        else { return }
        let released = OneShot<Void>()
        program.journal.count("grants of other libraries")
        let holding = Holding(
            path: path, nodes: [own.path], token: own.stat.czxid, isShared: isShared, resources: [path])
        _ = program.granted(holding, by: client.sessionID) {
            released.value != nil ? .released : client.state.isOver ? .lost(.sessionOver) : nil
        }
        await program.pause(program.chance { 1 + $0.below(play.scenario.holdMilliseconds * 2) })
        released.fire(())
    }

    /// Waits for the lock and returns the contender's node, or `nil` if there is no parent yet or the session is in
    /// doubt.
    private func contend(as prefix: String, _ client: ZooKeeperClient) async throws(ZooKeeperError) -> ZooKeeperClient
        .CreatedNode?
    {
        do {
            let own = try await client.create(place.path + "/" + prefix, mode: .ephemeralSequential)
            while let name = ContenderName(RecipeHistory.name(of: own.path)),
                let queue = ContenderPlace(
                    of: name, isShared: name.isShared, among: try await client.children(of: place.path).names)
            {
                guard let predecessor = queue.predecessor else { return client.isHolding ? own : nil }
                let (stat, change) = try await client.watchExists(place.path + "/" + predecessor.text)
                if stat != nil { _ = try await change.fired() }
            }
            return nil
        } catch let error where error.code == .noNode {
            return nil
        }
    }
}
