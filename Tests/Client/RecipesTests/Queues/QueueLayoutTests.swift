import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Testing

@testable import Recipes

@Suite("Item names and envelopes of queues")
struct QueueLayoutTests {
    @Test("Item names of every queue layout are parsed back into their sequence number and priority or due time")
    func names() throws {
        let places: [ItemPlace] = [
            .atTheEnd, .priority(0), .priority(7), .priority(999), .priority(-1), .priority(.min), .priority(.max),
            .due(milliseconds: 0), .due(milliseconds: 1_700_000_000_000), .due(milliseconds: .max),
        ]
        for layout in QueueLayout.allCases {
            for place in places {
                guard let prefix = layout.prefix(for: place) else { continue }
                for ordering in [QueueOrdering.arrival, .priority, .due] {
                    let name = try #require(QueueItemName(prefix + "0000000042", ordering: ordering), "\(prefix)")
                    #expect(name.sequence == 42)
                    switch (ordering, place) {
                    case (.priority, .priority(let priority)): #expect(name.rank == Int64(priority), "\(prefix)")
                    case (.due, .due(let moment)): #expect(name.rank == moment, "\(prefix)")
                    case (.priority, .atTheEnd) where layout == .kazoo: #expect(name.rank == 100)
                    default: #expect(name.rank == 0, "\(prefix)")
                    }
                }
            }
        }
        // As Java's String.format makes them.
        #expect(QueueLayout.curator.prefix(for: .priority(7)) == "queue-100000007")
        #expect(QueueLayout.curator.prefix(for: .priority(-1)) == "queue-0FFFFFFFF")
        #expect(QueueLayout.curator.prefix(for: .due(milliseconds: 0x18C_5A4B_2C00)) == "queue-|18C5A4B2C00|")
        #expect(QueueLayout.curator.prefix(for: .due(milliseconds: 10)) == "queue-|0000000A|")
        #expect(QueueLayout.kazoo.prefix(for: .priority(5)) == "entry-005-")
        #expect(QueueLayout.kazoo.prefix(for: .priority(1_000)) == nil)
        #expect(QueueLayout.zooKeeper.prefix(for: .priority(1)) == nil)
    }

    @Test(
        "A malformed name is not parsed as a queue item",
        arguments: [
            "", "qn-", "qn-000000001", "qn-00000000001", "qn--000000001", "lock-0000000001", "queue-",
            "entry-0000000001",
            "entry-1000-0000000001", "entry-a00-0000000001", "queue-2000000070000000001", "queue-0000000070000000001",
            "queue-10000000g0000000001", "queue-|18C|0000000001", "queue-|FFFFFFFFFFFFFFFF|0000000001", "qn-9999999999",
            "queue-|000000000000000001|0000000001",
        ])
    func noNames(_ text: String) {
        #expect(QueueItemName(text, ordering: .arrival) == nil)
    }

    @Test("Curator envelopes survive a round trip, and are rejected if truncated, extended or damaged in their framing")
    func envelopes() {
        for items in [[], [[]], [[1, 2, 3]], [[], [2], Array(repeating: 1, count: 300)]] as [[[UInt8]]] {
            let bytes = CuratorEnvelope.seal(items)
            #expect(CuratorEnvelope.open(bytes) == items)
            for length in 0..<bytes.count { #expect(CuratorEnvelope.open(Array(bytes[..<length])) == nil) }
            #expect(CuratorEnvelope.open(bytes + [0]) == nil)
        }
        #expect(CuratorEnvelope.seal([[7]]) == [0, 1, 0, 1, 1, 0, 0, 0, 1, 7, 2])
        let whole = CuratorEnvelope.seal([[5, 6]])
        for place in whole.indices where place < 9 || place == whole.count - 1 {
            var bytes = whole
            bytes[place] ^= 0x40
            #expect(CuratorEnvelope.open(bytes) == nil, "byte \(place)")
        }
    }
}
