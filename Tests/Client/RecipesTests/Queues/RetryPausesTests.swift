import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Testing

@testable import Recipes

@Suite("Retry pauses of queue consumers")
struct RetryPausesTests {
    @Test("Retry pauses grow fourfold with each delivery of an item, up to a maximum")
    func pauses() {
        let pauses = RetryPauses()
        #expect((1...6).map { pauses.pause(afterDelivery: $0) } == [1, 4, 16, 64, 256, 300].map { .seconds($0) })
        #expect(pauses.pause(afterDelivery: .max) == .seconds(300))
        #expect(RetryPauses.none.pause(afterDelivery: .max) == .zero)
    }

    @Test("An item's record has the documented bytes, keeps any data, and ignores unknown keys")
    func record() {
        let item: [UInt8] = [10, 10, 0, 255]
        let record = ItemRecord(
            name: "qn-0000000041", deliveries: 3, since: 5, due: 7, failure: .init("no\n\nway", at: 6), item: item)
        let text = "conclave-item 1\nname=qn-0000000041\ndeliveries=3\nsince=5\ndue=7\nfailed=6\nerror=no  way\n"
        #expect(record.data == Array((text + "\n").utf8) + item)
        #expect(ItemRecord(record.data) == record)
        #expect(ItemRecord(Array((text + "later=1\n\n").utf8) + item) == record)
        for length in 0...text.utf8.count { #expect(ItemRecord(Array(record.data.prefix(length))) == nil) }
        #expect(ItemRecord(Array((text.replacing("item 1", with: "item 2") + "\n").utf8)) == nil)
    }

    @Test("The text of a failure is cut at its limit, and at a character boundary")
    func failureText() {
        let limit = RecipeLimits.failureText.value
        let fitting = String(repeating: "a", count: limit)
        #expect(ItemRecord.Failure(fitting, at: 0).text == fitting)
        #expect(ItemRecord.Failure(fitting.dropLast() + "é", at: 0).text.utf8.count == limit - 1)
    }

    @Test("The index of due times orders its children as numbers, and ignores foreign and overflowing names")
    func dueChildren() {
        let found = QueueNodes.dueChildren(["10", "9", "_pin", "\(Int64.max)"], from: 1_000_000, span: 1_000)
        #expect(found.map(\.time) == [1_009_000, 1_010_000])
    }
}
