import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Testing

@testable import Recipes

@Suite("Encoding of counters")
struct CounterNodeTests {
    @Test("A counter survives a round trip in four and in eight bytes, and rejects values and lengths that do not fit")
    func forms() {
        for number in [Int64(0), -1, 77, Int64(Int32.min), Int64(Int32.max)] {
            for form in [CounterForm.four, .eight] {
                let bytes = form.encode(number)
                #expect(bytes.flatMap(CounterForm.decode)?.number == number)
                #expect(bytes.flatMap(CounterForm.decode)?.form == form)
            }
        }
        #expect(CounterForm.four.encode(1 << 31) == nil)
        #expect(CounterForm.decode([1, 2, 3]) == nil)
    }
}
