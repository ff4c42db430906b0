import ConclaveClient
import ConclaveCore
import Testing

@testable import Recipes

/// The changes that a slow consumer of a cache receives.
@Suite("The buffer of unread cache changes")
struct ChangeBufferTests {
    static let one = CacheMachineTests.cached("/a", "1", zxid: 1)
    static let two = CacheMachineTests.cached("/a", "2", zxid: 2)

    @Test(
        "Unread cache changes of one node are merged into their net change",
        arguments: [
            ([CacheChange.added(one), .changed(two)], [CacheChange.added(two)]),
            ([.added(one), .removed(one)], []),
            ([.changed(one), .changed(two)], [.changed(two)]),
            ([.changed(one), .removed(two)], [.removed(two)]),
            ([.removed(one), .added(two)], [.changed(two)]),
            ([.removed(one), .added(two), .removed(two)], [.removed(two)]),
            ([.added(one), .removed(one), .added(two)], [.added(two)]),
            ([.status(.current), .added(one), .status(.filling)], [.added(one), .status(.filling)]),
        ])
    func joined(_ changes: [CacheChange], _ expected: [CacheChange]) {
        var buffer = ChangeBuffer()
        for change in changes { buffer.add(change) }
        var taken: [CacheChange] = []
        while let change = buffer.take() { taken.append(change) }
        #expect(taken == expected)
        #expect(buffer.count == 0)
    }

    @Test("The change buffer holds at most one change per node, in the order of each node's first change")
    func bounded() {
        var buffer = ChangeBuffer()
        for round in 0..<1_000 {
            for name in ["/b", "/a", "/c"] {
                let node = CacheMachineTests.cached(name, "\(round)", zxid: Int64(round))
                buffer.add(round.isMultiple(of: 2) ? .added(node) : .removed(node))
            }
            #expect(buffer.count <= 3)
        }
        for name in ["/b", "/a", "/c"] { buffer.add(.added(CacheMachineTests.cached(name, "", zxid: 0))) }
        var names: [String] = []
        while case .added(let node)? = buffer.take() { names.append(node.path) }
        #expect(names == ["/b", "/a", "/c"])
    }
}
