import BenchmarkKit
import ConclaveArguments
import ConclaveCore
import Foundation

/// `conclave-load`: drives any server that speaks ZooKeeper's client protocol.
@main
enum LoadTool {
    static let usage = """
        Usage: conclave-load run WORKLOAD --server HOST:PORT [--pid PID] [--label NAME] [--seconds S] [--warm-up S]
                         [--rate N]
               conclave-load fill NODES --server HOST:PORT [--pid PID] [--label NAME]
               conclave-load start NAME --server HOST:PORT [--label NAME] -- COMMAND …
               conclave-load table FILE [--base LABEL] [--json FILE]

        Each run prints one line of JSON; `table` shows the medians of such lines. The status is 1 if an operation failed.

        \(HelpText.options(of: LoadArguments.specification))
        Workloads:

        """

    static func main() {
        do {
            try run(Array(CommandLine.arguments.dropFirst()))
        } catch {
            FileHandle.standardError.write(Data("conclave-load: \(error)\n".utf8))
            exit(1)
        }
    }

    private static func run(_ arguments: [String]) throws {
        let arguments = try LoadArguments(arguments)
        switch arguments.action {
        case "run":
            let name = try arguments.second("a workload")
            guard let workload = Catalogue.all.first(where: { $0.name == name }) else {
                throw LoadError("no workload named \(name)")
            }
            let measurement = try workload.run(try arguments.engine())
            let all = measurement.histogram.count + measurement.failures.count
            if let problem = measurement.failures.text(of: all) { throw LoadError("\(name): \(problem)") }
            try ResultLine(server: arguments.label, workload: name, values: measurement.values).print()
        case "fill":
            let text = try arguments.second("a number of nodes")
            guard let nodes = Int(text), nodes >= 0 else { throw LoadError("\(text) is no number of nodes") }
            let measurement = try Fill(engine: try arguments.engine(), nodes: nodes).run()
            try ResultLine(server: arguments.label, workload: "fill-\(nodes)", values: measurement.values).print()
        case "start":
            guard !arguments.command.isEmpty else { throw LoadError("start needs -- COMMAND …") }
            let name = try arguments.second("a name for the result")
            let values = try StartUp(address: try arguments.address(), command: arguments.command).run()
            try ResultLine(server: arguments.label, workload: name, values: values).print()
        case "table":
            let lines = try ResultLine.read(try arguments.second("a file of results"))
            let table = ResultTable(lines: lines, base: arguments.baseLabel)
            if let path = arguments.jsonPath { try table.writeJSON(to: path) }
            print(table.text())
        default:
            print(usage + Catalogue.all.map { "  \($0.name)\t\($0.text)" }.joined(separator: "\n"))
            if arguments.action != "help" { exit(2) }
        }
    }
}
