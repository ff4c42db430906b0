import ConclaveCore
import ConclaveSimulator
import Testing

@testable import ClusterSimulation

/// The invariants of the model by themselves: in a run a precondition usually fails before they do.
@Suite struct ChronicleTests {
    private static func history(_ zxids: (epoch: UInt32, counter: UInt32)...) -> History {
        zxids.reduce(into: History()) {
            $0.entries.append(.init(Zxid(epoch: $1.epoch, counter: $1.counter), value: [], behind: $0.end))
        }
    }

    /// The epochs 1 and 2 have both begun with an empty history, and have proposed one transaction each.
    private func brokenRule(_ body: (inout GlobalHistory) throws -> Void) throws -> String? {
        var chronicle = GlobalHistory()
        for epoch: UInt32 in 1...2 {
            try chronicle.begin(epoch: Int64(epoch), leader: 0, history: History.Mark())
            chronicle.propose(Self.history((epoch, 1)).entries[0])
        }
        do { try body(&chronicle) } catch let error as Rejection { return error.rule }
        return nil
    }

    @Test("The ZAB model rejects a second leader for an epoch")
    func leadership() throws {
        #expect(try brokenRule { try $0.begin(epoch: 2, leader: 1, history: History.Mark()) } == "Leadership")
    }

    @Test("The ZAB model rejects deliveries that were never proposed, are out of order, or differ between servers")
    func deliveries() throws {
        let cases: [([History], String?)] = [
            ([Self.history((1, 1)), Self.history((1, 1))], nil),
            ([Self.history((1, 1)), Self.history((2, 1))], "PrefixConsistency"),
            ([Self.history((1, 1), (1, 2))], "Integrity"), ([Self.history((1, 2))], "LocalPrimaryOrder"),
            ([Self.history((2, 1), (1, 1))], "GlobalPrimaryOrder"),
        ]
        for (histories, rule) in cases {
            let broken = try brokenRule { for history in histories { try $0.deliver(history.count, of: history) } }
            #expect(broken == rule)
        }
    }

    @Test(
        "The ZAB model rejects an established leader that lacks an earlier epoch's delivery, whichever came first",
        arguments: [true, false])
    func primaryIntegrity(_ isEstablishedFirst: Bool) throws {
        let broken = try brokenRule {
            if isEstablishedFirst { try $0.establish(epoch: 2) }
            try $0.deliver(1, of: Self.history((1, 1)))
            if !isEstablishedFirst { try $0.establish(epoch: 2) }
        }
        #expect(broken == "PrimaryIntegrity")
    }
}
