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
    private static let specification = CommandSpecification(
        "recipe-load", summary: "puts one recipe under load at a server or an ensemble and prints its figure",
        usage: "NAME --server HOSTS [--seconds S]", options: [server, seconds], arguments: 1...1)

    static let help = """
        recipe-load: \(specification.summary).

          recipe-load \(specification.usage)

        \(HelpText.options(of: specification))
        Names:
        \(RecipeMeasurement.all.map { "  \($0.name.padding(toLength: 21, withPad: " ", startingAt: 0))\($0.text)" }
            .joined(separator: "\n"))

        Prints `NAME VALUE UNIT`. Ends with status 1 if a request failed, 2 if the command line was not understood.
        """

    static func main() async {
        do throws(UsageError) {
            let given = try ArgumentParser(specification).parse(Array(CommandLine.arguments.dropFirst()))
            if given.has(.help) || given.positional == ["help"] { return print(help) }
            guard let measurement = RecipeMeasurement.named(given.positional[0]) else {
                throw UsageError("\(given.positional[0]) is not known")
            }
            guard let servers = given.text(server) else { throw UsageError("--server is needed") }
            await run(measurement, at: servers, seconds: try given.number(seconds, in: 0.001...3_600) ?? 3)
        } catch {
            FileHandle.standardError.write(Data("recipe-load: \(error)\n\n\(help)\n".utf8))
            exit(2)
        }
    }

    private static func run(_ measurement: RecipeMeasurement, at servers: String, seconds: Double) async {
        var generator = SystemRandomNumberGenerator()
        let folder = "/recipe-load-\(String(generator.next() as UInt64, radix: 16))"
        let environment = RecipeEnvironment(servers: servers, seconds: seconds, folder: folder)
        do {
            let client = try await ZooKeeperClient.connect(to: servers)
            try await client.ensurePath(folder)
            let figure = try await measurement.run(environment)
            print(
                "\(measurement.name) \(figure.value.formatted(.number.precision(.significantDigits(5)).grouping(.never))) \(figure.unit.rawValue)"
            )
            try await client.deleteSubtree(folder)
            await client.close()
        } catch {
            FileHandle.standardError.write(Data("recipe-load: \(measurement.name): \(error)\n".utf8))
            exit(1)
        }
    }
}
