import BenchmarkKit
import ConclaveArguments
import ConclaveSystem

/// The command line of `conclave-load`. If an option is given twice, its last value counts.
struct LoadArguments {
    private static let server = OptionSpecification(
        "--server", value: "HOST:PORT", repeats: true, help: "the server's address, with a numeric host")
    private static let pid = OptionSpecification(
        "--pid", value: "PID", repeats: true,
        help: "the server's process id, to measure its processor time and resident memory too")
    private static let label = OptionSpecification(
        "--label", value: "NAME", repeats: true, help: "the server's name in the result (server)")
    private static let seconds = OptionSpecification(
        "--seconds", value: "S", repeats: true, help: "the measured time (3)")
    private static let warmUp = OptionSpecification(
        "--warm-up", value: "S", repeats: true, help: "the time before the measurement begins (1)")
    private static let rate = OptionSpecification(
        "--rate", value: "N", repeats: true,
        help: "sends N requests a second without waiting for answers; latency counts from when each was due")
    private static let base = OptionSpecification(
        "--base", value: "LABEL", repeats: true, help: "the server with which the table compares the others (apache)")
    private static let json = OptionSpecification(
        "--json", value: "FILE", repeats: true, help: "also writes the table to this file, as JSON")

    static let specification = CommandSpecification(
        "conclave-load", summary: "puts a server under load", usage: "ACTION … [OPTIONS]",
        options: [server, pid, label, seconds, warmUp, rate, base, json], arguments: 0...Int.max)

    private let given: Arguments
    /// The words after `--`, which start a server.
    let command: [String]

    init(_ words: [String]) throws(UsageError) {
        let beforeCommand = words.prefix { $0 != "--" }
        given = try ArgumentParser(Self.specification).parse(Array(beforeCommand))
        command = Array(words.dropFirst(beforeCommand.count + 1))
    }

    var action: String? { given.has(.help) ? "help" : given.positional.first }
    var label: String { given.text(Self.label) ?? "server" }
    var baseLabel: String { given.text(Self.base) ?? "apache" }
    var jsonPath: String? { given.text(Self.json) }

    /// The argument after the action. `what` describes it in the error.
    func second(_ what: String) throws(UsageError) -> String {
        guard given.positional.count == 2 else { throw UsageError("\(given.action) needs \(what)") }
        return given.positional[1]
    }

    func address() throws(UsageError) -> SocketAddress {
        guard let text = given.text(Self.server), let address = SocketAddress(text) else {
            throw UsageError("--server needs HOST:PORT with a numeric host")
        }
        return address
    }

    func engine() throws(UsageError) -> Engine {
        var server: ServerProcess?
        if let pid = try given.integer(Self.pid, in: 1...Int(Int32.max)) {
            server = ServerProcess(pid: Int32(pid))
            guard server?.processorSeconds() != nil else { throw UsageError("there is no process \(pid)") }
        }
        let warmUpSeconds = try given.number(Self.warmUp, in: 0...86_400) ?? 1
        let measuredSeconds = try given.number(Self.seconds, in: 0...86_400) ?? 3
        return Engine(
            address: try address(), server: server, warmUpMilliseconds: Int64(warmUpSeconds * 1000),
            measuredMilliseconds: Int64(measuredSeconds * 1000), rate: try given.number(Self.rate, in: 1...10_000_000))
    }
}
