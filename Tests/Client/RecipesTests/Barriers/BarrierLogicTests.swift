import ConclaveClient
import ConclaveCore
import Testing

@testable import Recipes

/// The conclusions that a barrier's members draw from the listings and values that they read.
@Suite("The logic of barriers, without a server")
struct BarrierLogicTests {
    private func children(_ names: [String], czxid: Int64 = 1, cversion: Int32) -> Children {
        Children(
            names: names,
            stat: Stat(
                czxid: Zxid(rawValue: czxid), mzxid: .zero, ctime: 0, mtime: 0, version: 0, cversion: cversion,
                aversion: 0, ephemeralOwner: .none, dataLength: 0, numChildren: Int32(names.count), pzxid: .zero))
    }

    @Test("A barrier detects departed members from the child version, even if it wraps or the parent is recreated")
    func departures() {
        // Four made, three there; then one more made; then one of them, or one nobody saw, deleted.
        let count = DepartureCount(children(["a", "b", "c"], cversion: 5))
        #expect(!count.hasLost(children(["a", "b", "c"], cversion: 5)))
        #expect(!count.hasLost(children(["a", "b", "c", "d"], cversion: 6)))
        #expect(count.hasLost(children(["a", "b", "c"], cversion: 7)))
        #expect(count.hasLost(children(["a", "b", "c", "d", "e"], cversion: 9)))
        // Two who may go, one who may not.
        let round = DepartureCount(children(["a", "b", "c"], cversion: 5), leaving: ["a", "b"])
        #expect(!round.hasLost(children(["a", "c"], cversion: 6)))
        #expect(!round.hasLost(children(["c"], cversion: 7)))
        #expect(round.hasLost(children(["a"], cversion: 7)))
        #expect(round.hasLost(children(["c"], cversion: 9)))
        // Another parent at the same path.
        #expect(!count.hasLost(children(["x"], czxid: 2, cversion: 1)))
        #expect(count.hasLost(children(["x"], czxid: 2, cversion: 3)))
        #expect(!DepartureCount(nil).hasLost(children(["x"], czxid: 2, cversion: 1)))
        // 2³¹ − 1 deleted, then one more.
        let many = DepartureCount(children([], cversion: -2))
        #expect(!many.hasLost(children(["x"], cversion: -1)))
        #expect(many.hasLost(children([], cversion: 0)))
    }

    @Test("A barrier's listing shows whether the round is incomplete, complete, open or broken by a departure")
    func arrivalTracker() throws {
        func judge(
            _ names: [String], cversion: Int32, breaks: Bool = true, since before: Children? = nil
        ) throws -> ArrivalTracker.Finding {
            try ArrivalTracker(
                of: 3, at: "/b", as: "1-b", prefix: "1-", sign: "ready", breaks: breaks, DepartureCount(before)
            ).judge(children(names, cversion: cversion))
        }
        // Members of another round do not count.
        #expect(try judge(["0-x", "1-c", "1-b"], cversion: 3) == .incomplete(first: "1-b"))
        #expect(try judge(["1-a", "1-b", "1-c"], cversion: 3) == .complete)
        #expect(try judge(["1-b", "ready"], cversion: 8) == .open)
        // One was there and is not any more, or never in any list.
        #expect(try judge(["1-a", "1-b"], cversion: 4) == .broken)
        #expect(try judge(["1-a", "1-b", "1-c"], cversion: 5) == .broken)
        #expect(try judge(["1-a", "1-b"], cversion: 4, breaks: false) == .incomplete(first: "1-a"))
        #expect(try judge(["1-a", "1-b"], cversion: 4, since: children([], cversion: 2)) == .incomplete(first: "1-a"))
        #expect(throws: ZooKeeperError(.holdLost, path: "/b/1-b")) { try judge(["1-a"], cversion: 1) }
    }

    @Test("An arrival tracker without a baseline counts departures only from its first listing")
    func lateArrivalTracker() throws {
        let members = ArrivalTracker(of: 3, at: "/b", as: "b", breaks: true, nil)
        #expect(try members.judge(children(["b"], cversion: 9)) == .incomplete(first: "b"))
        #expect(try members.judge(children(["a", "b"], cversion: 10)) == .incomplete(first: "a"))
        #expect(try members.judge(children(["b"], cversion: 11)) == .broken)
    }

    @Test("The lowest member leaves a double barrier last, the others wait for it, and newcomers are ignored")
    func leaving() {
        let first = DoubleBarrierNodes(path: "/b", member: "b")
        var known: Set<NodeName>?
        #expect(first.leaving(among: ["b", "c", "d", "ready"], of: &known) == .wait(for: "d"))
        #expect(first.leaving(among: ["a", "b", "c", "ready"], of: &known) == .wait(for: "c"))
        #expect(first.leaving(among: ["a", "b", "ready"], of: &known) == .end(["/b/b", "/b/ready"]))
        #expect(first.leaving(among: ["a", "b"], of: &known) == .end(["/b/b"]))

        let other = DoubleBarrierNodes(path: "/b", member: "c")
        known = nil
        #expect(other.leaving(among: ["b", "c", "d", "ready"], of: &known) == .remove)
        #expect(other.leaving(among: ["a", "b", "ready"], of: &known) == .wait(for: "b"))
        #expect(other.leaving(among: ["a", "ready"], of: &known) == .end([]))
        // The first has died, and has left the sign behind.
        #expect(other.leaving(among: ["ready"], of: &known) == .end(["/b/ready"]))
    }

    @Test("A count barrier's value survives a round trip, keeps the last 16 broken rounds and rejects malformed text")
    func values() {
        for text in ["", "0", "-1", "x", "3\nfoo", "3 "] {
            #expect(CountBarrierValue(Array(text.utf8)) == nil, "\(text)")
        }
        var value = CountBarrierValue(count: 3)
        #expect(value.bytes == Array("3".utf8))
        for round in 0..<20 as Range<Int32> { value.markBroken(round) }
        #expect(value.brokenRounds == Array(4..<20))
        #expect(CountBarrierValue(value.bytes) == value)
    }
}
