import ConclaveClient
import ConclaveCore
import Testing

@testable import Recipes

@Suite("The choice of a worker slot's number")
struct WorkerNumberTests {
    @Test("The lowest worker number without a node is chosen, and malformed node names are ignored")
    func lowest() {
        for (names, number) in [
            ([], 0), (["0_a"], 1), (["1_a", "x", "00_b", "7_c", "-1_d"], 0), (["0_a", "1_b", "3_c"], 2),
            (["0_a", "1_b", "2_c", "3_d"], nil),
        ] {
            #expect(WorkerSlots.lowestFree(among: names, count: 4) == number)
        }
    }
}
