import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Testing

@testable import Recipes

@Suite("Encoding and retries of counters")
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

    @Test("A counter retries its first conflict at once, and later ones after random pauses that grow to a limit")
    func pauses() throws {
        #expect(CounterNode.pause(afterConflicts: 1, random: 7) == nil)
        for (count, longest) in [(2, 500), (3, 1_000), (8, 32_000), (9, 50_000), (1_000, 50_000)] {
            let last = UInt64(longest - 1)
            #expect(CounterNode.pause(afterConflicts: count, random: last) == .microseconds(longest))
            #expect(CounterNode.pause(afterConflicts: count, random: last + 1) == .microseconds(1))
        }
    }
}
