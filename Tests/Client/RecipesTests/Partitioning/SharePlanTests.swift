import ConclaveClient
import ConclaveCore
import Testing

@testable import Recipes

@Suite("Plans that assign shares to members")
struct SharePlanTests {
    static func names(_ prefix: String, _ count: Int) -> [String] { (0..<count).map { "\(prefix)\($0)" } }

    static func counts(_ plan: [String: String], _ members: [String]) -> [Int] {
        members.map { member in plan.values.count { $0 == member } }
    }

    static func moved(_ before: [String: String], _ after: [String: String]) -> Int {
        after.count { share, member in before[share] != member }
    }

    /// The fewest shares that must move: those without an owner, and what is above the quotas, handed out at best.
    static func fewest(_ shares: [String], _ members: [String], _ before: [String: String]) -> Int {
        let counts = Self.counts(before, members).sorted(by: >)
        let base = shares.count / members.count
        let larger = shares.count % members.count
        let kept = counts.enumerated().reduce(0) { $0 + min($1.element, $1.offset < larger ? base + 1 : base) }
        return shares.count - kept
    }

    @Test("For all small cases, a plan assigns every share, is balanced, and moves as few shares as possible")
    func exhaustive() {
        var cases = 0
        for shareCount in 0...4 {
            let shares = Self.names("s", shareCount)
            for memberCount in 1...3 {
                let members = Self.names("m", memberCount)
                // Owner number `memberCount` has gone, `memberCount + 1` stands for none at all.
                let choices = memberCount + 2
                var number = 0
                var total = 1
                for _ in shares { total *= choices }
                while number < total {
                    var rest = number
                    var before: [String: String] = [:]
                    for share in shares {
                        let owner = rest % choices
                        rest /= choices
                        if owner <= memberCount { before[share] = "m\(owner)" }
                    }
                    let plan = SharePlan.assign(shares, to: members, keeping: before)
                    let counts = Self.counts(plan, members)
                    let isRight =
                        plan.keys.sorted() == shares && (counts.max() ?? 0) - (counts.min() ?? 0) <= 1
                        && Self.moved(before, plan) == Self.fewest(shares, members, before)
                        && SharePlan.assign(shares, to: members.reversed(), keeping: before) == plan
                        // What is right stays.
                        && SharePlan.assign(shares, to: members, keeping: plan) == plan
                    if !isRight { Issue.record("\(members), \(before): \(plan)") }
                    cases += 1
                    number += 1
                }
            }
        }
        #expect(cases == 1_243)
    }

    @Test("A plan stays balanced and moves as few shares as possible while members join and leave at random")
    func random() {
        var random = SplitMix(state: 7)
        let shares = Self.names("s", 30)
        var members = Self.names("m", 5)
        var plan: [String: String] = [:]
        for step in 0..<100 {
            if members.count > 1, random.next() % 2 == 0 {
                members.remove(at: Int(random.next() % UInt64(members.count)))
            } else {
                members.append("n\(step)")
            }
            let next = SharePlan.assign(shares, to: members, keeping: plan)
            #expect(Self.moved(plan, next) == Self.fewest(shares, members, plan))
            let counts = Self.counts(next, members)
            #expect((counts.max() ?? 0) - (counts.min() ?? 0) <= 1)
            plan = next
        }
    }

    @Test("A plan is empty without members, and drops shares that no longer exist")
    func edges() {
        #expect(SharePlan.assign(["a"], to: [], keeping: ["a": "m"]).isEmpty)
        #expect(SharePlan.assign(["a"], to: ["m"], keeping: ["a": "m", "b": "m"]) == ["a": "m"])
    }

    @Test("Only a wrong assignment is corrected, and urgently only if an owner has left")
    func corrections() throws {
        let right = Partitioner.Assignment(generation: 4, owners: ["x": "a", "y": "b"])
        func correction(_ current: Partitioner.Assignment?, _ members: String...) -> (
            new: Partitioner.Assignment, isUrgent: Bool
        )? {
            SharePlan.correction(of: current, ["x", "y"], to: members)
        }
        #expect(correction(right, "a", "b") == nil)
        #expect(correction(right) == nil)
        #expect(correction(nil) == nil)
        let first = try #require(correction(nil, "a", "b"))
        #expect(first == (Partitioner.Assignment(generation: 1, owners: right.owners), false))
        let urgent = try #require(correction(right, "a", "c"))
        #expect(urgent == (Partitioner.Assignment(generation: 5, owners: ["x": "a", "y": "c"]), true))
        let both = Partitioner.Assignment(generation: .max, owners: ["x": "a", "y": "a"])
        #expect(try #require(correction(both, "a", "b")).isUrgent == false)
    }

    struct SplitMix {
        var state: UInt64
        mutating func next() -> UInt64 {
            state &+= 0x9E37_79B9_7F4A_7C15
            var z = state
            z = (z ^ (z >> 30)) &* 0xBF58_476D_1CE4_E5B9
            z = (z ^ (z >> 27)) &* 0x94D0_49BB_1331_11EB
            return z ^ (z >> 31)
        }
    }
}
