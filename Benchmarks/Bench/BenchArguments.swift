import BenchmarkKit

/// What the command line asks for.
struct BenchArguments: Sendable {
    /// What only one of two groups of this build's servers has.
    enum Extra: String {
        case observers
        case backup
    }

    var isQuick = false
    var hosts: String?
    var servers = 3
    var observers = 0
    /// The servers that run beside this build's, turn by turn.
    var rival: ServerGroup.Kind?
    /// The `conclave` that is measured; `nil` for the copy within this program.
    var tool: String?
    var toolBefore: String?
    var costOf: Extra?
    var isLeaderOnly = false
    /// Of the cases fill-N, start-N and restart-N.
    var nodes: Int?
    var withTLS = false
    var comparedWith: String?
    var repetitions: Int?
    var seconds: Double?
    /// Requests a second of the cases with fixed arrival rates, instead of the usual ones.
    var rates: [Int] = []
    var output = "benchmark-results"
    var names: [String] = []
    var wantsHelp = false
    var wantsList = false

    init(_ words: [String]) throws(LoadError) {
        var rest = words[...]
        func value(_ name: String) throws(LoadError) -> String {
            guard let value = rest.popFirst() else { throw LoadError("\(name) needs a value") }
            return value
        }
        func number(_ name: String, _ range: ClosedRange<Int>) throws(LoadError) -> Int {
            let text = try value(name)
            guard let number = Int(text), range.contains(number) else {
                throw LoadError("\(name) \(text): expected a number from \(range.lowerBound) to \(range.upperBound)")
            }
            return number
        }
        var choice: String?
        /// The options that say which servers are measured exclude each other.
        func choose(_ name: String) throws(LoadError) {
            if let choice, choice != name { throw LoadError("use \(choice) or \(name), not both") }
            choice = name
        }
        while let word = rest.popFirst() {
            if ["--connect", "--apache", "--redis", "--before", "--cost-of"].contains(word) { try choose(word) }
            switch word {
            case "--help", "-h", "help": wantsHelp = true
            case "--list": wantsList = true
            case "--quick": isQuick = true
            case "--connect": hosts = try value(word)
            case "--servers": servers = try number(word, 1...9)
            case "--observers": observers = try number(word, 0...9)
            case "--apache": rival = .apache
            case "--redis": rival = .redis
            case "--before": (rival, toolBefore) = (.before, try value(word))
            case "--cost-of":
                (rival, costOf) = (.without, Extra(rawValue: try value(word)))
                if costOf == nil { throw LoadError("--cost-of takes observers or backup") }
            case "--tool": tool = try value(word)
            case "--leader-only": isLeaderOnly = true
            case "--nodes": nodes = try number(word, 1_000...100_000_000)
            case "--tls": withTLS = true
            case "--compare": comparedWith = try value(word)
            case "--repetitions": repetitions = try number(word, 1...100)
            case "--seconds":
                let text = try value(word)
                guard let number = Double(text), (0.1...600).contains(number) else {
                    throw LoadError("--seconds \(text): expected a number from 0.1 to 600")
                }
                seconds = number
            case "--rate": rates = try Self.rates(try value(word))
            case "--output": output = try value(word)
            default:
                guard !word.hasPrefix("-") else { throw LoadError("\(word) is not known") }
                names.append(word)
            }
        }
        if rival == .redis || costOf == .backup, !words.contains("--servers") { servers = 1 }
        if costOf == .backup, servers + observers > 1 { throw LoadError("--cost-of backup measures one server") }
        if costOf == .observers { observers = max(observers, 1) }
        if costOf != nil, names.isEmpty { names = ["set-1x1", "set-64x1", "set-8x64"] }
        for option in ["--tls", "--tool", "--leader-only"] where hosts != nil && words.contains(option) {
            throw LoadError("use --connect or \(option), not both")
        }
    }

    private static func rates(_ text: String) throws(LoadError) -> [Int] {
        var rates: [Int] = []
        for word in text.split(separator: ",", omittingEmptySubsequences: false) {
            guard let rate = Int(word), (1...1_000_000).contains(rate) else {
                throw LoadError("--rate \(text): expected numbers from 1 to 1000000, separated by commas")
            }
            if !rates.contains(rate) { rates.append(rate) }
        }
        return rates.sorted()
    }

    /// The time of each run that counts.
    var measuredSeconds: Double { seconds ?? (isQuick ? 0.4 : 1.5) }
    var warmUpSeconds: Double { isQuick ? 0.2 : 0.5 }
    var treeNodes: Int { nodes ?? (isQuick ? 50_000 : 1_000_000) }
    var rounds: Int { repetitions ?? (isQuick ? 1 : 3) }
    var readRates: [Int] { rates.isEmpty ? [5_000, 20_000, 80_000, 160_000] : rates }
    var writeRates: [Int] { rates.isEmpty ? [1_000, 5_000, 10_000, 20_000, 40_000] : rates }

    static let help = """
        Usage: conclave-bench [--quick] [--apache] [options] [NAME …]

        Starts an ensemble of three servers on this machine, puts it under load, and writes results.json and
        report.html. NAMEs choose cases, by their beginnings; without any the whole suite runs, about ten minutes.

          --quick            a short look at everything, within a minute
          --servers N        so many servers instead of three
          --observers N      and so many observers
          --apache           Apache ZooKeeper beside it, turn by turn, with ratios: 3.9.5 if Tests/Interop/run
                             has fetched it, else Debian's
          --redis            one server beside redis-server with appendfsync always: reads, writes and locks
          --before TOOL      the `conclave` of another build beside it, turn by turn; says what has changed
          --tool TOOL        measures this `conclave` instead of the copy within this program
          --cost-of WHAT     observers or backup: servers with it beside servers without; by default on sets
          --leader-only      processor time and counts for each request are the leader's, not those of all servers
          --tls              also reads and writes at the secure port, as the cases NAME-tls
          --connect HOSTS    an ensemble that runs already, Conclave's or another; nothing is killed there
          --compare FILE     says what has changed since an earlier results.json, and what is within the noise
          --repetitions N    how often each case runs (3; 1 with --quick)
          --seconds S        the time of each run that counts (1.5)
          --rate N,N…        requests a second of the cases get-rate-N and set-rate-N, which do not wait for answers
          --nodes N          the size of the tree in the cases fill-N, start-N and restart-N (1000000)
          --list             names the cases and measures nothing
          --output FOLDER    where the results go (./benchmark-results)

        Ends with status 1 if an operation failed, 2 if the command line was not understood or nobody answers.
        """
}
