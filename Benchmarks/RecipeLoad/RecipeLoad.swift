import BenchmarkKit
import ConclaveArguments
import ConclaveClient
import Foundation

/// `recipe-load`: one recipe under load, one line of result.
@main
struct RecipeLoad {
    private static let server = OptionSpecification(
        "--server", value: "HOSTS", repeats: true, help: "the connect string")
    private static let seconds = OptionSpecification(
        "--seconds", value: "S", repeats: true, help: "the measured time (3)")
    private static let rate = OptionSpecification(
        "--rate", value: "N", help: "the requests that arrive each second, for the names arrivals-… (1000)")
    private static let timeout = OptionSpecification(
        "--timeout", value: "MS", help: "the timeout of each request, for the names arrivals-… (200)")
    private static let waiters = OptionSpecification(
        "--waiters", value: "N", help: "the most calls of one session that may wait at a path (no limit)")
    private static let process = OptionSpecification(
        "--pid", value: "PID", repeats: true, help: "a server whose processor time counts, for the names hold-…")
    private static let json = OptionSpecification(
        "--json", help: "print the figure with its details as JSON, and the line `started` at the first arrival")
    private static let recipe = OptionSpecification(
        "--recipe", value: "NAME", repeats: true, help: "a recipe of the soak (all)")
    private static let clients = OptionSpecification("--clients", value: "N", help: "the clients of the soak (4)")
    private static let trust = OptionSpecification(
        "--trust", value: "FILE", help: "connect with TLS, and trust the certificates in this file")
    private static let specification = CommandSpecification(
        "recipe-load", summary: "puts one recipe under load at a server or an ensemble and prints its figure",
        usage: "NAME --server HOSTS [options]",
        options: [server, seconds, rate, timeout, waiters, process, json, recipe, clients, trust],
        arguments: 1...1)

    static let help = """
        recipe-load: \(specification.summary).

          recipe-load \(specification.usage)

        \(HelpText.options(of: specification))
        Names:
        \(RecipeMeasurement.all.map { "  \($0.name.padding(toLength: 28, withPad: " ", startingAt: 0))\($0.text)" }
            .joined(separator: "\n"))

        The name soak is the client of Tests/Interop/run soak, which sends it commands on standard input. Its recipes are:
        \(Soak.names.joined(separator: ", "))

        Prints `NAME VALUE UNIT`. Ends with status 1 if a request failed, 2 if the command line was not understood.
        """

    static func main() async {
        do throws(UsageError) {
            let given = try ArgumentParser(specification).parse(Array(CommandLine.arguments.dropFirst()))
            if given.has(.help) || given.positional == ["help"] { return print(help) }
            let (name, recipes) = (given.positional[0], given.texts(recipe))
            let measurement = RecipeMeasurement.named(name)
            guard measurement != nil || name == "soak" else { throw UsageError("\(name) is not known") }
            if let unknown = recipes.first(where: { !Soak.names.contains($0) }) {
                throw UsageError("the soak has no recipe \(unknown)")
            }
            guard let servers = given.text(server) else { throw UsageError("--server is needed") }
            let folder = "/recipe-load-\(String(UInt64.random(in: 0...UInt64.max), radix: 16))"
            var environment = RecipeEnvironment(
                servers: servers, seconds: try given.number(seconds, in: 0.001...3_600) ?? 3, folder: folder)
            environment.arrivalRate = try given.integer(rate, in: 1...1_000_000) ?? environment.arrivalRate
            if let limit = try given.integer(timeout, in: 1...60_000) {
                environment.arrivalTimeout = .milliseconds(limit)
            }
            environment.waiterLimit = try given.integer(waiters, in: 1...1_000_000)
            environment.tls = given.text(trust).map { ZooKeeperClient.TLS(trustFile: $0) }
            let pids = given.texts(process).compactMap { Int32($0) }
            environment.processes = ServerProcess(pids: pids)
            guard pids.count == given.texts(process).count,
                pids.isEmpty || environment.processes?.processorSeconds() != nil
            else { throw UsageError("--pid needs the id of a running process") }
            if given.has(json) { environment.onFirstArrival = { say("started") } }
            if let measurement { return await run(measurement, in: environment, asJSON: given.has(json)) }
            await soak(recipes, clients: try given.integer(clients, in: 1...100) ?? 4, in: environment)
        } catch {
            FileHandle.standardError.write(Data("recipe-load: \(error)\n\n\(help)\n".utf8))
            exit(2)
        }
    }

    /// Prints a line without buffering, because a script may be waiting for it.
    private static func say(_ line: String) { FileHandle.standardOutput.write(Data((line + "\n").utf8)) }

    /// Waits for commands on the main thread, so that the recipes' tasks keep all threads of the concurrency pool.
    @MainActor
    private static func soak(_ recipes: [String], clients: Int, in environment: RecipeEnvironment) async {
        do {
            let soak = try await Soak(environment, recipes: recipes, clients: clients)
            while let command = readLine() {
                say(String(decoding: try JSONEncoder().encode(try await soak.perform(command)), as: UTF8.self))
            }
        } catch {
            FileHandle.standardError.write(Data("recipe-load: soak: \(error)\n".utf8))
            exit(1)
        }
    }

    private static func run(_ measurement: RecipeMeasurement, in environment: RecipeEnvironment, asJSON: Bool) async {
        do {
            let client = try await ZooKeeperClient.connect(
                to: environment.servers, options: .init(tls: environment.tls))
            try await client.ensurePath(environment.folder)
            let figure = try await measurement.run(environment)
            if asJSON {
                say(String(decoding: try JSONEncoder().encode(figure), as: UTF8.self))
            } else {
                let value = figure.value.formatted(.number.precision(.significantDigits(5)).grouping(.never))
                say("\(measurement.name) \(value) \(figure.unit.rawValue)")
            }
            try await client.deleteSubtree(environment.folder)
            await client.close()
        } catch {
            FileHandle.standardError.write(Data("recipe-load: \(measurement.name): \(error)\n".utf8))
            exit(1)
        }
    }
}
