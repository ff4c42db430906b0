import ConclaveCore
import ConclaveSimulator
import TestLanes
import Testing

@testable import ClusterSimulation

/// The smallest explorations; `simulate --explore` goes further.
@Suite(.aside) struct ExplorationTests {
    private func explore(_ bounds: String, _ bug: PlantedBug? = nil, states: Int = 20_000) throws -> Exploration {
        Exploration(try #require(ExplorationBounds(bounds)), planted: bug) { $0.states < states }
    }

    @Test("No interleaving of one write and one crash on two servers violates the ZAB model")
    func complete() throws {
        let found = try explore("servers=2,writes=1,crashes=1,serving")
        #expect(found.failure?.rejection == nil)
        #expect(found.isComplete)
        #expect(found.epochs == 2 && found.delivered == 1)
        #expect(found.states < found.moves, "different orders meet in one state")
    }

    @Test("An exploration that stops at its state limit is reported as incomplete")
    func stopped() throws { #expect(try !explore("writes=1", states: 5).isComplete) }

    @Test("The exploration finds a planted bug, and reports a shortest trace to it")
    func shortest() throws {
        let failure = try #require(try explore("crashes=1,serving", .forgetsCurrentEpoch).failure)
        #expect(failure.rejection.rule == "NodeStart")
        #expect(failure.trace == ["all servers start and come to serve", "S3 loses power", "S3 starts"])
    }

    @Test(
        "Malformed or out-of-range exploration bounds are refused",
        arguments: ["", "writes", "writes=-1", "servers=1", "votes=1", "x=1"])
    func refused(_ text: String) { #expect(ExplorationBounds(text) == nil) }

    @Test("A state's fingerprint changes with every value, but not with a queue's position in its ring buffer")
    func fingerprints() {
        enum Phase { case idle, done, busy(Int) }
        struct Machine {
            var phases = [1: Phase.idle]
            var queue = RingBuffer<[UInt8]>()
        }
        var (fingerprint, machine) = (Fingerprint(), Machine())
        var seen: Set = [fingerprint.of(machine)]
        for phase in [Phase.done, .busy(1), .busy(2)] {
            machine.phases[1] = phase
            seen.insert(fingerprint.of(machine))
        }
        for byte: UInt8 in [1, 2, 1] {
            _ = machine.queue.popFirst()
            machine.queue.append([byte])
            seen.insert(fingerprint.of(machine))
        }
        #expect(seen.count == 6)
    }
}
