import BenchmarkKit
import ConclaveSystem
import Foundation

/// The result of one repetition.
struct Sample: Sendable {
    /// There is usually one value, but several if the case repeats its measurement itself.
    var values: [Double]
    /// Named secondary figures, each of which describes the whole repetition.
    var details: [String: Double] = [:]
    var timeline: Figure.Timeline?
    /// A sentence about the operations that failed, if any did.
    var problem: String?

    init(_ value: Double, details: [String: Double] = [:], timeline: Figure.Timeline? = nil, problem: String? = nil) {
        self.init([value], details: details, timeline: timeline, problem: problem)
    }

    init(_ values: [Double], details: [String: Double] = [:], timeline: Figure.Timeline? = nil, problem: String? = nil)
    {
        self.values = values
        self.details = details
        self.timeline = timeline
        self.problem = problem
    }
}

/// Thrown by a case whose figure this system cannot tell. The figure is left out, and nothing has failed.
struct Unmeasurable: Error {
    let subject: String

    init(_ subject: String) { self.subject = subject }
}

/// The servers and settings with which a case is measured.
// SAFETY: Cases run one after the other, and only the task of the running case uses `group`.
struct Target: @unchecked Sendable {
    let group: ServerGroup
    let arguments: BenchArguments
    let repetition: Int
    /// The folder for servers that a case starts itself.
    let folder: String

    /// Returns the address that gets the load of raw requests: that of the leader, or of the first server in
    /// `--connect`.
    func loadAddress() throws -> SocketAddress {
        guard group.kind == .other else { return .loopback(port: group.members[try group.leader()].clientPort) }
        return try Remote.address(of: group.hosts)
    }

    func engine(seconds: Double? = nil) throws -> Engine {
        var engine = Engine(
            address: try loadAddress(), server: group.processes,
            warmUpMilliseconds: Int64(arguments.warmUpSeconds * 1_000),
            measuredMilliseconds: Int64((seconds ?? arguments.measuredSeconds) * 1_000))
        if arguments.isLeaderOnly {
            engine.server = group.members[try group.leader()].process.map { ServerProcess(pid: $0.processIdentifier) }
        }
        engine.isRedis = group.kind == .redis
        return engine
    }

    /// Runs the body with fresh servers on empty directories. The main servers are idle meanwhile.
    func withFreshServers<R>(_ count: Int, settings: [String] = [], _ body: (Target) async throws -> R) async throws
        -> R
    {
        let place = "\(folder)/fresh-\(group.kind)"
        try? FileManager.default.removeItem(atPath: place)
        let fresh = try ServerGroup(
            group.kind, tool: group.tool, servers: count, observers: 0, folder: place, settings: settings)
        defer {
            fresh.stop()
            try? FileManager.default.removeItem(atPath: place)
        }
        try fresh.start()
        return try await body(
            Target(group: fresh, arguments: arguments, repetition: repetition, folder: place))
    }
}

/// One case of the suite, which produces one line of the results.
struct BenchCase: Sendable {
    enum Section: String, Sendable, CaseIterable {
        case operations = "Operations"
        case ratios = "Reads and writes"
        case rates = "Fixed arrival rates"
        case shapes = "Sizes, depths, connections"
        case watches = "Watches and sessions"
        case recipes = "Recipes"
        case arrivals = "Recipes at fixed arrival rates"
        case floor = "The machine's limit"
        case kernel = "One awaited write"
        case storage = "Storage"
        case recovery = "Recovery"
        case resources = "Resources"
        case failures = "Failures"
    }

    let name: String
    let section: Section
    let text: String
    let unit: String
    let moreIsBetter: Bool
    let isQuick: Bool
    /// Whether the case kills, stops or inspects server processes, so that it runs only on servers that this program
    /// started.
    var needsOwnServers = false
    /// The most rounds in which the case runs, whatever was asked for. A slow case repeats its measurement within one
    /// round.
    var roundsAtMost = Int.max
    let run: @Sendable (Target) async throws -> Sample

    /// Returns the cases that the command line asks for, in the order in which they run. Failures come last, because
    /// they leave servers lagging behind.
    static func all(_ arguments: BenchArguments) -> [BenchCase] {
        let everything = [
            encrypted(arguments), loads(arguments), atFollower(arguments), recipes, arrivals(arguments),
            floors(arguments), kernel(arguments), storage, [fill(arguments)], resources(arguments),
            startUp(arguments), recovery(arguments), failures,
        ].joined()
        return everything.filter { one in
            let suitsRedis = one.section == .kernel || Catalogue.atRedis.contains { $0.name == one.name }
            if arguments.rival == .redis, !suitsRedis { return false }
            // Fresh servers have neither observers nor a backup.
            if arguments.costOf != nil, one.needsOwnServers { return false }
            let isWanted = arguments.names.isEmpty || arguments.names.contains { one.name.hasPrefix($0) }
            let hasTime = !arguments.isQuick || one.isQuick || !arguments.names.isEmpty
            return isWanted && hasTime && (arguments.hosts == nil || !one.needsOwnServers)
        }
    }
}
