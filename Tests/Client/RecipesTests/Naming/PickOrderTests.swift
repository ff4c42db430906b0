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

    @Test("A pick among 100,000 instances looks at few of them", arguments: PickStrategy.allCases)
    func cost(_ strategy: PickStrategy) {
        var (order, random, looks) = (PickOrder(strategy), SplitMix(seed: 1), 0)
        let ids = (100_000..<200_000).lazy.map { number -> NodeName in
            looks += 1
            return NodeName("\(number)")
        }
        order.avoid("100003", until: Self.now.advanced(by: .seconds(1)))
        for _ in 0..<10 { #expect(order.pick(from: ids, now: Self.now, using: &random).map { $0 != 100_003 } == true) }
        #expect(looks < 300)
    }

    @Test("The index of a directory follows joins, changes and departures, also if two nodes store the same id")
    func index() {
        var index = InstanceIndex<String>()
        func update(_ path: NodeName, _ id: String?, isEnabled: Bool = true) {
            index.update(path, to: id.map { .init(service: "s", id: $0, address: path.text, isEnabled: isEnabled) })
        }
        update("c", "1")
        update("a", "2")
        update("b", "1")
        #expect(index.all.values.map(\.address) == ["a", "b", "c"])
        #expect(index.enabled.values.map(\.address) == ["b", "c", "a"])
        update("c", nil)
        update("a", "0")
        update("b", "1", isEnabled: false)
        #expect(index.all.values.map(\.id) == ["0", "1"] && index.enabled.values.map(\.address) == ["a"])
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
