import BenchmarkKit
import Foundation

/// Recipes whose requests arrive at a fixed rate, below and above their capacity.
extension BenchCase {
    static func arrivals(_ arguments: BenchArguments) -> [BenchCase] {
        ArrivingRecipe.allCases.flatMap { recipe in
            arguments.recipeRates.map { rate in
                let name = "\(recipe.arrivals.name)-\(rate)"
                return BenchCase(
                    name: name, section: .arrivals, text: "\(recipe.text), requested \(rate) times a second",
                    unit: "/s", moreIsBetter: true, isQuick: false
                ) { target in
                    var environment = RecipeEnvironment(
                        servers: target.group.hosts, seconds: target.arguments.measuredSeconds,
                        folder: "/conclave-bench-\(getpid())-\(name)-\(target.repetition)")
                    environment.arrivalRate = rate
                    let figure = try await recipe.arrivals.run(environment)
                    return Sample(figure.value, details: figure.details)
                }
            }
        }
    }
}
