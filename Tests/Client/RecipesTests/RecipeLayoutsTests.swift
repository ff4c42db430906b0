import RecipeLayouts
import Testing

@testable import Recipes

@Suite("Recognising recipes from their nodes")
struct RecipeLayoutsTests {
    private func kind(_ prefix: String, isEphemeral: Bool) -> RecipeKind? {
        RecipeKind(child: Array((prefix + "0000000007").utf8)[...], of: [], isEphemeral: isEphemeral) { [] }
    }

    @Test(
        "The item names of every queue layout are recognised as a queue's, but only on persistent nodes",
        arguments: QueueLayout.allCases)
    func items(layout: QueueLayout) {
        for prefix in [ItemPlace.atTheEnd, .priority(3), .due(milliseconds: 9)].compactMap(layout.prefix) {
            #expect(kind(prefix, isEphemeral: false) == .queue && kind(prefix, isEphemeral: true) == nil)
        }
    }

    @Test(
        "Contender names are recognised as a lock's or an election's, but only on ephemeral nodes",
        arguments: [ContenderKind.lock, .read, .write, .latch])
    func contenders(contender: ContenderKind) {
        #expect(kind("_c_1-" + contender.mark, isEphemeral: true) == (contender == .latch ? .election : .lock))
        #expect(kind("_c_1-" + contender.mark, isEphemeral: false) == nil)
    }

    @Test("The first item of a Curator envelope is located in data that is truncated at any length")
    func cutEnvelope() {
        let whole = CuratorEnvelope.seal([[5, 6, 7], [8]])
        for length in 0...whole.count {
            let expected: Range<Int>? = length < 10 ? nil : 9..<min(length, 12)
            #expect(CuratorEnvelope.firstItem(in: Array(whole.prefix(length))) == expected)
        }
    }

    @Test("A progress record is parsed with its JSON escapes, and rejected if it is truncated or nested too deeply")
    func records() {
        let whole = Array(#"{"done": 5, "x": [1.5, null, {}], "text": " é\/\"\n\ud83d\ude00 "}"#.utf8)
        #expect(RecipeRecords.Progress(whole)?.text == " é/\"\n😀 ")
        for length in whole.indices { #expect(RecipeRecords.Progress(Array(whole.prefix(length))) == nil) }
        #expect(RecipeRecords.Progress([UInt8](repeating: UInt8(ascii: "["), count: 65_536)) == nil)
    }

    @Test("A lock delay is detected only when the marker's holder is gone")
    func lockDelay() {
        let id = AttemptID(high: 1, low: 2)
        let names = [HoldMarker(of: id, delay: .seconds(1)).text, "_c_\(id.text)-lock-0000000000"]
            .map { Array($0.utf8)[...] }
        #expect(!ContenderMarks.hasLockDelay(among: names) && ContenderMarks.hasLockDelay(among: [names[0]]))
    }

    @Test("A node matches a recipe's layout only if it has children and all of them belong to that layout")
    func children() {
        #expect(
            [["done"], ["runners", "done"], [], ["done", "other"]].map(OnceChild.covers) == [true, true, false, false])
    }
}
