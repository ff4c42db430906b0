import RecipeLayouts
import Testing

@testable import Recipes

@Suite struct RecipeLayoutsTests {
    private func kind(_ prefix: String, isEphemeral: Bool) -> RecipeKind? {
        RecipeKind(child: Array((prefix + "0000000007").utf8)[...], of: [], isEphemeral: isEphemeral) { [] }
    }

    @Test("Every name that a queue gives an item is recognised", arguments: QueueLayout.allCases)
    func items(layout: QueueLayout) {
        for prefix in [ItemPlace.atTheEnd, .priority(3), .due(milliseconds: 9)].compactMap(layout.prefix) {
            #expect(kind(prefix, isEphemeral: false) == .queue && kind(prefix, isEphemeral: true) == nil)
        }
    }

    @Test(
        "Every contender is recognised, but no persistent node of its name",
        arguments: [ContenderKind.lock, .read, .write, .latch])
    func contenders(contender: ContenderKind) {
        #expect(kind("_c_1-" + contender.mark, isEphemeral: true) == (contender == .latch ? .election : .lock))
        #expect(kind("_c_1-" + contender.mark, isEphemeral: false) == nil)
    }

    @Test("The first item of an envelope is found wherever the data is cut")
    func cutEnvelope() {
        let whole = CuratorEnvelope.seal([[5, 6, 7], [8]])
        for length in 0...whole.count {
            let expected: Range<Int>? = length < 10 ? nil : 9..<min(length, 12)
            #expect(CuratorEnvelope.firstItem(in: Array(whole.prefix(length))) == expected)
        }
    }

    @Test("A node is a recipe's only if all its children are")
    func children() {
        #expect(
            [["done"], ["runners", "done"], [], ["done", "other"]].map(OnceChild.covers) == [true, true, false, false])
    }
}
