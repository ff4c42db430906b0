import ConclaveArguments

/// What the command line asks for.
struct BenchArguments: Sendable {
    /// The feature whose cost is measured. Only one of two groups of this build's servers has it.
    enum Extra: String {
        case observers
        case backup
    }

    var isQuick = false
    var hosts: String?
    var servers = 3
    var observers = 0
    /// The servers that are compared with this build's. The two groups take turns.
    var rival: ServerGroup.Kind?
    /// The `conclave` that is measured; `nil` for the copy within this program.
    var tool: String?
    var toolBefore: String?
    var costOf: Extra?
    var isLeaderOnly = false
    var doublesWarmUp = false
    /// The number of nodes in the cases fill-N, start-N and restart-N.
    var nodes: Int?
    var withTLS = false
    var comparedWith: String?
    var repetitions: Int?
    var seconds: Double?
    /// The requests per second for the cases with fixed arrival rates. If this is empty, the default rates apply.
    var rates: [Int] = []
    var output = "benchmark-results"
    var names: [String] = []
    var wantsHelp = false
    var wantsList = false

    init(_ words: [String]) throws(UsageError) {
        let given = try ArgumentParser(BenchOption.command).parse(words)
        try Self.refuseConflicts(given)
        names = given.positional
        wantsHelp = given.has(.help) || names.contains("help")
        wantsList = given.has(BenchOption.list)
        isQuick = given.has(BenchOption.quick)
        isLeaderOnly = given.has(BenchOption.leaderOnly)
        doublesWarmUp = given.has(BenchOption.doubleWarmUp)
        withTLS = given.has(BenchOption.tls)
        hosts = given.text(BenchOption.connect)
        tool = given.text(BenchOption.tool)
        toolBefore = given.text(BenchOption.before)
        comparedWith = given.text(BenchOption.compare)
        output = given.text(BenchOption.output) ?? output
        nodes = try given.integer(BenchOption.nodes, in: 1_000...100_000_000)
        repetitions = try given.integer(BenchOption.repetitions, in: 1...100)
        seconds = try given.number(BenchOption.seconds, in: 0.1...600)
        if let text = given.text(BenchOption.rate) { rates = try Self.rates(text) }

        if given.has(BenchOption.apache) { rival = .apache }
        if given.has(BenchOption.redis) { rival = .redis }
        if toolBefore != nil { rival = .before }
        if let text = given.text(BenchOption.costOf) {
            (rival, costOf) = (.without, Extra(rawValue: text))
            if costOf == nil { throw UsageError("--cost-of takes observers or backup") }
        }
        if rival == .redis || costOf == .backup { servers = 1 }
        servers = try given.integer(BenchOption.servers, in: 1...9) ?? servers
        observers = try given.integer(BenchOption.observers, in: 0...9) ?? observers
        if costOf == .backup, servers + observers > 1 { throw UsageError("--cost-of backup measures one server") }
        if costOf == .observers { observers = max(observers, 1) }
        if costOf != nil, names.isEmpty { names = ["set-1x1", "set-64x1", "set-8x64"] }
    }

    private static func refuseConflicts(_ given: Arguments) throws(UsageError) {
        for group in BenchOption.mutuallyExclusive {
            let used = group.filter(given.has)
            if used.count > 1 { throw UsageError("use \(used[0].name) or \(used[1].name), not both") }
        }
    }

    private static func rates(_ text: String) throws(UsageError) -> [Int] {
        var rates: [Int] = []
        for word in text.split(separator: ",", omittingEmptySubsequences: false) {
            guard let rate = Int(word), (1...1_000_000).contains(rate) else {
                throw UsageError("--rate \(text): expected numbers from 1 to 1000000, separated by commas")
            }
            if !rates.contains(rate) { rates.append(rate) }
        }
        return rates.sorted()
    }

    /// The measured time of each run, without its warm-up.
    var measuredSeconds: Double { seconds ?? (isQuick ? 0.4 : 1.5) }
    var warmUpSeconds: Double { isQuick ? 0.2 : 0.5 }
    var treeNodes: Int { nodes ?? (isQuick ? 50_000 : 1_000_000) }
    var rounds: Int { repetitions ?? (isQuick ? 1 : rival == .apache ? 5 : 3) }
    var readRates: [Int] { rates.isEmpty ? [5_000, 20_000, 80_000, 160_000] : rates }
    var writeRates: [Int] { rates.isEmpty ? [1_000, 5_000, 10_000, 20_000, 40_000] : rates }
    var recipeRates: [Int] { rates.isEmpty ? [1_000, 4_000, 8_000, 16_000] : rates }

    static let help = """
        Usage: conclave-bench [--quick] [--apache] [options] [NAME …]

        Starts an ensemble of three servers on this machine, puts it under load, and writes results.json and
        report.html. NAMEs choose cases, by their beginnings; without any the whole suite runs, about ten minutes.

        \(HelpText.options(of: BenchOption.command))
        Ends with status 1 if an operation failed, 2 if the command line was not understood or nobody answers.
        """
}
