import BenchmarkKit
import ConclaveClient
import Foundation

/// Recipes, as applications use them.
extension BenchCase {
    private static let quickRecipes: Set<String> = [
        "lock", "handoff-32", "rw-mixed-32", "queue-take-8", "barrier-64", "election", "fanout-1000", "ids",
    ]

    static var recipes: [BenchCase] {
        RecipeMeasurement.suite.map { recipe in
            let isTime = recipe.unit == .milliseconds
            let name = recipe.name == "fanout-1000" ? "configuration-1000" : recipe.name
            return BenchCase(
                name: name, section: .recipes, text: recipe.text, unit: recipe.unit.rawValue, moreIsBetter: !isTime,
                isQuick: quickRecipes.contains(recipe.name)
            ) { target in
                let folder = "/conclave-bench-\(getpid())-\(name)-\(target.repetition)"
                let before = (target.group.processes?.processorSeconds(), Generator.processorSeconds())
                // Beside Apache, chance must not decide which side writes through a follower.
                let servers = target.arguments.rival == .apache ? "\(try target.loadAddress())" : target.group.hosts
                let figure = try await recipe.run(
                    RecipeEnvironment(
                        servers: servers, seconds: target.arguments.measuredSeconds, folder: folder))
                var details = figure.details
                // These processor times cover the whole case, including its setup. They show what share of the work the
                // clients do.
                if let servers = before.0, let after = target.group.processes?.processorSeconds() {
                    details["servers_cpu_s"] = after - servers
                    details["clients_cpu_s"] = Generator.processorSeconds() - before.1
                }
                return Sample(figure.value, details: details)
            }
        }
    }
}
