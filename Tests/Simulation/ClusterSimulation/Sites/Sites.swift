import ConclaveConsensus
import ConclaveCore
import ConclaveSession
import ConclaveSimulator
import ConclaveStorage
import ConclaveWire

/// An ensemble of real servers spread over sites, with one client at each site. The model of ZAB checks every step.
///
/// A client uses the servers of its site, or all servers if its site has none.
package struct Sites {
    private let servers: [[Int]]
    private var simulation: Simulation<ReplicaServer, SiteClient>

    /// - Parameters:
    ///   - servers: the ids at each site. Together they must be 1, 2, 3 and so on.
    ///   - observers: how many servers, those with the highest ids, do not vote.
    ///   - weights: the weight of each id. An id that is not listed has the weight 1.
    package init(
        _ servers: [[Int]], observers: Int = 0, groups: [[Int]] = [], weights: [Int: Int64] = [:],
        readOnlyMode: Bool = false
    ) {
        self.servers = servers
        let all = servers.flatMap(\.self)
        var options = SimulationOptions(seed: 1)
        (options.servers, options.observers, options.clients) = (all.count, observers, servers.count)
        options.safetyMilliseconds = 3_600_000
        // The judges know only majority quorums, so they are turned off if there are groups.
        options.hasJudges = groups.isEmpty
        var setup = ReplicaServer.Setup()
        setup.checksSpecification = true
        setup.adjust = { cluster in
            func id(_ number: Int) -> ServerID { ServerID(rawValue: Int64(number)) }
            cluster.groups = groups.enumerated().map { .init(id: Int64($0 + 1), members: $1.map(id)) }
            cluster.weights = weights.sorted(by: <).map { .init(server: id($0), weight: $1) }
            cluster.readOnlyMode = readOnlyMode
            (cluster.leaderTimeoutMilliseconds, cluster.leaseMilliseconds) = (800, 20)
        }
        let clients = servers.map { SiteClient.Settings(servers: $0.isEmpty ? all : $0, allowsReadOnly: readOnlyMode) }
        simulation = Simulation(options, plan: .none, servers: setup, clients: clients)
        pass(milliseconds: 2_000)
    }

    package var violation: Violation? { simulation.world.violation }

    package mutating func pass(milliseconds: Int64) { simulation.advance(milliseconds: milliseconds) }

    /// Partitions a site, with its servers and its client, from the other sites.
    package mutating func cutOff(_ site: Int) {
        simulation.cutOff(servers[site].map { $0 - 1 } + [simulation.options.servers + site])
    }

    package mutating func mend() { simulation.mendCuts() }

    /// The session on which the client of a site may rely at this moment, as the holder of a lock does.
    package mutating func heldSession(at site: Int) -> SessionID? {
        var held: SessionID?
        simulation.direct(client: site) { client, world in
            if world.now < client.machine.validUntil { held = client.machine.identity.session }
        }
        return held
    }

    // This method and the next two return whether their request succeeded within half a second.

    package mutating func create(_ path: NodePath, _ mode: CreateMode = .persistent, at site: Int) -> Bool {
        succeeds(.create(CreateRequest(path: path, data: [], acl: .open, mode: mode, wantsStat: false)), at: site)
    }

    package mutating func read(_ path: NodePath, at site: Int) -> Bool {
        succeeds(.getData(path: path, watch: false), at: site)
    }

    package mutating func sync(at site: Int) -> Bool { succeeds(.sync(path: "/"), at: site) }

    private mutating func succeeds(_ request: ClientRequest, at site: Int) -> Bool {
        simulation.direct(client: site) { $0.ask(request, &$1) }
        let end = simulation.world.time + 500_000_000
        while simulation.clients[site]?.outcome == nil, simulation.world.time < end, violation == nil {
            pass(milliseconds: 2)
        }
        if case .reply = simulation.clients[site]?.outcome { return true }
        return false
    }
}
