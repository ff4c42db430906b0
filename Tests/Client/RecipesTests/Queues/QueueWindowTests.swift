import ConclaveClient
import ConclaveCore
import RecipeLayouts
import TestLanes
import Testing

@testable import Recipes

/// The logic that chooses which items a consumer reads and takes next. It needs no server.
@Suite("The read-ahead window and the search of a queue")
struct QueueWindowTests {
    private static func name(_ number: Int, _ ordering: QueueOrdering = .arrival) throws -> QueueItemName {
        let digits = String(number)
        return try #require(
            QueueItemName("qn-" + String(repeating: "0", count: 10 - digits.count) + digits, ordering: ordering))
    }

    /// A search that has read the first items of a queue.
    private static func search(reading count: Int, of total: Int, bytes: Int = 1) throws -> QueueSearch {
        var search = QueueSearch(names: try (0..<total).map { try name($0) }, size: count, ordering: .arrival)
        read(&search, bytes: bytes)
        return search
    }

    /// Finds data at all names that are next; none if none are known.
    private static func read(_ search: inout QueueSearch, bytes: Int = 1) {
        let names = search.next(now: 0)
        search.learn(names.map { _ in NodeData(data: Array(repeating: 0, count: bytes), stat: .fresh) }, at: names)
    }

    @Test("A queue window hands out each item once and in order, and continues from the names that it knows")
    func window() throws {
        var random = SeededRandom(seed: 1)
        var window = QueueWindow(ordering: .arrival)
        #expect(window.search(using: &random).names.isEmpty)
        window.learn(try Self.search(reading: 4, of: 2_000))
        let first = window.draw(upTo: 3)
        #expect(first.map(\.name.sequence) == [0, 1, 2])
        #expect(window.draw(upTo: 3).map(\.name.sequence) == [3])
        #expect(window.draw(upTo: 3).isEmpty)
        let next = window.search(using: &random)
        #expect(next.names.map(\.sequence) == Array(4..<2_000))
        #expect(next.offset == 0 && next.excluded.count == 4)
        // A listing from before the takes shows them still: they are in flight and are left out.
        window.learn(try Self.search(reading: 6, of: 6))
        #expect(window.draw(upTo: 9).map(\.name.sequence) == [4, 5])
        window.giveBack(first)
        // They are found again by a listing.
        #expect(window.draw(upTo: 9).isEmpty)
        let again = window.search(using: &random)
        #expect(again.names.isEmpty && again.excluded.count == 3)
    }

    @Test("Draining a queue takes at most 3 listings for 1,000 items and 50 listings for a long queue")
    func longQueue() throws {
        var random = SeededRandom(seed: 3)
        var listings: [Int] = []
        for total in [1_000, effort(8_000, full: 65_000)] {
            var names = try (0..<total).map { try Self.name($0) }
            var window = QueueWindow(ordering: .arrival)
            var count = 0
            while !names.isEmpty {
                var search = window.search(using: &random)
                Self.read(&search)
                if search.found.isEmpty {
                    count += 1
                    search.list(QueueHead(names.map(\.text), ordering: .arrival))
                    Self.read(&search)
                }
                window.learn(search)
                let drawn = window.draw(upTo: .max)
                #expect(!drawn.isEmpty && drawn.map(\.name) == Array(names.prefix(drawn.count)))
                for candidate in drawn { window.recordWin(candidate) }
                names.removeFirst(drawn.count)
            }
            listings.append(count)
        }
        #expect(listings[0] <= 3 && listings[1] <= 50)
    }

    @Test("A queue search picks the most urgent items that are due, and skips claimed, excluded and deleted items")
    func searching() throws {
        func chosen(_ names: [String], _ ordering: QueueOrdering, offset: Int = 0, now: Int64 = 0) -> [String] {
            var search = QueueSearch(size: 2, offset: offset, excluded: ["qn-0000000009"], ordering: ordering)
            search.list(QueueHead(names + ["qn-0000000009", "no item"], ordering: ordering))
            return search.next(now: now).map(\.text)
        }
        let urgent = ["entry-007-0000000001", "entry-007-0000000002", "entry-003-0000000003"]
        #expect(chosen(urgent, .priority, offset: 5) == [urgent[2]])
        #expect(chosen(urgent, .arrival, offset: 5) == [urgent[1], urgent[2]])
        let later = ["queue-|00000400|0000000001", "queue-|00000500|0000000002"]
        #expect(chosen(later, .due, now: 1_023) == [])
        #expect(chosen(later, .due, now: 1_024) == [later[0]])

        var search = QueueSearch(names: try (0..<4).map { try Self.name($0) }, size: 3, ordering: .arrival)
        let names = search.next(now: 0)
        let node = NodeData(data: [1], stat: .fresh)
        search.learn([node, nil, node], at: names)
        search.exclude(["qn-0000000000", "qn-0000000003"])
        #expect(search.found.map(\.name.sequence) == [2] && search.unusable == ["qn-0000000001"])
        #expect(search.names.isEmpty)
    }

    @Test("A queue window spreads its reads after lost races and narrows them after wins, within its limits")
    func spreading() throws {
        var random = SeededRandom(seed: 2)
        var window = QueueWindow(ordering: .arrival)
        let item = QueueCandidate(name: try Self.name(1), data: [], version: 0)
        // How large the items are is not known yet: no more are read than are wanted.
        #expect(window.search(using: &random).size == 1 && window.search(for: 5, using: &random).size == 5)
        window.learn(try Self.search(reading: 1, of: 9))
        for _ in 0..<20 { window.recordLoss(item) }
        #expect(window.spread == QueueWindow.spreadLimit)
        #expect(window.search(using: &random).size == 2)
        #expect((0..<100).contains { _ in window.search(using: &random).offset > 2 })
        for _ in 0..<200 { window.recordWin(item) }
        #expect(window.spread == 1)
        #expect(window.search(using: &random).size == QueueWindow.chunkLimit)
        // Large items are not read ahead by the dozen.
        window.learn(try Self.search(reading: 1, of: 9, bytes: QueueWindow.readAheadBytes / 2))
        #expect(window.search(using: &random).size == 2 && window.search(for: 9, using: &random).size == 2)
        var urgent = QueueWindow(ordering: .priority)
        urgent.learn(try Self.search(reading: 1, of: 9))
        #expect(urgent.search(using: &random).names.isEmpty && urgent.search(using: &random).size == 1)
    }
}
