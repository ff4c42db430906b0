import ConclaveArguments

/// The options of `conclave-bench`. If an option is given twice, its last value counts.
enum BenchOption {
    static let quick = OptionSpecification(
        "--quick", repeats: true, help: "measures the main recipes and the servers in about a minute")
    static let servers = OptionSpecification(
        "--servers", value: "N", repeats: true, help: "the number of voting servers (3)")
    static let observers = OptionSpecification(
        "--observers", value: "N", repeats: true, help: "the number of observers (0)")
    static let apache = OptionSpecification(
        "--apache", repeats: true,
        help: "compares with Apache ZooKeeper: 3.9.5 if Tests/Interop/run has fetched it, else Debian's")
    static let doubleWarmUp = OptionSpecification(
        "--double-warm-up", repeats: true, help: "warms Apache's servers up twice as long, to see whether that matters")
    static let redis = OptionSpecification(
        "--redis", repeats: true,
        help: "compares one server with redis-server (appendfsync always): reads, writes and locks")
    static let before = OptionSpecification(
        "--before", value: "TOOL", repeats: true,
        help: "compares with the `conclave` of another build, and says what has changed")
    static let tool = OptionSpecification(
        "--tool", value: "TOOL", repeats: true, help: "measures this `conclave` instead of the copy within this program"
    )
    static let costOf = OptionSpecification(
        "--cost-of", value: "WHAT", repeats: true,
        help: "compares servers with and without `observers` or `backup`; by default on sets")
    static let leaderOnly = OptionSpecification(
        "--leader-only", repeats: true,
        help: "reports the leader's processor time and counts for each request, not those of all servers")
    static let tls = OptionSpecification(
        "--tls", repeats: true, help: "also reads and writes at the secure port, as the cases NAME-tls")
    static let connect = OptionSpecification(
        "--connect", value: "HOSTS", repeats: true,
        help: "measures a running ensemble, Conclave's or another; no server is killed there")
    static let compare = OptionSpecification(
        "--compare", value: "FILE", repeats: true,
        help: "says what has changed since an earlier results.json, and what is within the noise")
    static let repetitions = OptionSpecification(
        "--repetitions", value: "N", repeats: true,
        help: "how often each case runs (3; 5 with --apache; 1 with --quick)")
    static let seconds = OptionSpecification(
        "--seconds", value: "S", repeats: true, help: "the measured time of each run (1.5)")
    static let rate = OptionSpecification(
        "--rate", value: "N,N…", repeats: true,
        help: "requests a second of the cases get-rate-N and set-rate-N, which do not wait for answers")
    static let nodes = OptionSpecification(
        "--nodes", value: "N", repeats: true,
        help: "the size of the tree in the cases fill-N, start-N and restart-N (1000000)")
    static let list = OptionSpecification("--list", repeats: true, help: "names the cases and measures nothing")
    static let output = OptionSpecification(
        "--output", value: "FOLDER", repeats: true, help: "where the results go (./benchmark-results)")

    static let command = CommandSpecification(
        "conclave-bench", summary: "runs the benchmark suite", usage: "[OPTIONS] [NAME …]",
        options: [
            quick, servers, observers, apache, doubleWarmUp, redis, before, tool, costOf, leaderOnly, tls, connect,
            compare, repetitions, seconds, rate, nodes, list, output,
        ], arguments: 0...Int.max)

    /// A command line may have at most one option of each group.
    static let mutuallyExclusive = [
        [connect, apache, redis, before, costOf], [connect, tls], [connect, tool], [connect, leaderOnly],
    ]
}
