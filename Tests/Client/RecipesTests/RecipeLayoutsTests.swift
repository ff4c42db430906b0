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

    @Test("A record is read with its escapes, and not at all if it is cut or nested without end")
    func records() {
        let whole = Array(#"{"done": 5, "x": [1.5, null, {}], "text": " é\/\"\n\ud83d\ude00 "}"#.utf8)
        #expect(RecipeRecords.Progress(whole)?.text == " é/\"\n😀 ")
        for length in whole.indices { #expect(RecipeRecords.Progress(Array(whole.prefix(length))) == nil) }
        #expect(RecipeRecords.Progress([UInt8](repeating: UInt8(ascii: "["), count: 65_536)) == nil)
    }

    @Test("A lock delay shows only when the marker's holder has gone")
    func lockDelay() {
        let id = AttemptID(high: 1, low: 2)
        let names = [HoldMarker(of: id, delay: .seconds(1)).text, "_c_\(id.text)-lock-0000000000"]
            .map { Array($0.utf8)[...] }
        #expect(!ContenderMarks.hasLockDelay(among: names) && ContenderMarks.hasLockDelay(among: [names[0]]))
    }

    @Test("A node is a recipe's only if all its children are")
    func children() {
        #expect(
            [["done"], ["runners", "done"], [], ["done", "other"]].map(OnceChild.covers) == [true, true, false, false])
    }
}
