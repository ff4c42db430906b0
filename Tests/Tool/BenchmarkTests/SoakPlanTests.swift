import BenchmarkKit
import Testing

@Suite("The plan of the soak's calls")
struct SoakPlanTests {
    @Test(
        "The soak test makes every kind of call for every recipe on every client, whatever the number of recipes",
        arguments: [1, 4, 9])
    func combinations(recipes: Int) {
        let plans = Set((0..<recipes * 4 * 288).map { SoakPlan(call: $0, recipes: recipes, clients: 4) })
        let limits = Set(plans.map(\.limits))
        #expect(plans.count == recipes * 4 * 2 * limits.count)
        #expect(limits.contains { $0.timeout == .microseconds(50) })
        #expect(limits.contains { $0.timeout == .seconds(3_600) })
        #expect(limits.contains { $0.cancellation == .microseconds(50) })
    }
}
