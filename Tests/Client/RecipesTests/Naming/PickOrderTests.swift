import ConclaveClient
import ConclaveCore
import Testing

@testable import Recipes

@Suite("Strategies for picking a service instance")
struct PickOrderTests {
    static let now = ContinuousClock.now

    static func picks(_ strategy: PickStrategy, _ rounds: [[NodeName]]) -> [NodeName?] {
        var order = PickOrder(strategy)
        var random = SplitMix(seed: 1)
        return rounds.map { ids in order.pick(from: ids, now: now, using: &random).map { ids[$0] } }
    }

    @Test("Round robin picks the instances in turn, even as instances come and go")
    func roundRobin() {
        let all: [NodeName] = ["a", "b", "c"]
        #expect(Self.picks(.roundRobin, [all, all, all, all]) == ["a", "b", "c", "a"])
        #expect(Self.picks(.roundRobin, [all, ["a", "c"], ["a", "b", "c", "d"], all]) == ["a", "c", "d", "a"])
        #expect(Self.picks(.roundRobin, [[], ["x"]]) == [nil, "x"])
    }

    @Test("The random strategy reaches every instance, and the sticky strategy keeps its pick while it exists")
    func randomAndSticky() {
        let all: [NodeName] = ["a", "b", "c"]
        #expect(Set(Self.picks(.random, Array(repeating: all, count: 60))) == ["a", "b", "c"])
        let sticky = Self.picks(.sticky, Array(repeating: all, count: 20))
        #expect(Set(sticky).count == 1)
        let without = all.filter { $0 != sticky[0] }
        let moved = Self.picks(.sticky, [all, without, all])
        #expect(moved[1] == moved[2])
    }

    @Test("The least-used strategy picks the instance with the fewest calls in progress, and rotates among ties")
    func leastUsed() {
        var order = PickOrder(.leastUsed)
        var random = SplitMix(seed: 1)
        let ids: [NodeName] = ["a", "b", "c"]
        func next() -> NodeName? { order.pick(from: ids, now: Self.now, using: &random).map { ids[$0] } }
        #expect([next(), next(), next(), next()] == ["a", "b", "c", "a"])
        order.begin("b")
        order.begin("b")
        order.begin("c")
        #expect([next(), next()] == ["a", "a"])
        order.begin("a")
        order.begin("a")
        #expect(next() == "c")
        order.end("b")
        order.end("b")
        order.end("b")
        #expect(next() == "b")
        #expect(order.uses == ["a": 2, "c": 1])
    }

    @Test("A penalized instance is picked only if there is no other, until its penalty expires")
    func avoided() {
        var order = PickOrder(.roundRobin)
        var random = SplitMix(seed: 1)
        let later = Self.now.advanced(by: .seconds(1))
        order.avoid("a", until: later)
        #expect(order.pick(from: ["a", "b"], now: Self.now, using: &random) == 1)
        #expect(order.pick(from: ["a"], now: Self.now, using: &random) == 0)
        #expect(order.pick(from: ["a", "b"], now: later, using: &random) == 1)
        #expect(order.pick(from: ["a", "b"], now: later, using: &random) == 0)
    }
}
