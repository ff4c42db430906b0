import ClusterSimulation
import ConclaveCore
import ConclaveSimulator

/// A simulated client that uses recipes as a service does. It runs the product's real code on a simulated clock and
/// network.
package struct RecipeClient: SimulatedClient {
    package typealias Model = RecipeModel

    package struct Setup: Sendable {
        package var families: [RecipeFamily]
        package var planted: RecipeBug?
        /// A scenario to use in place of the one that the seed would draw.
        package var scenario: Scenario?
        /// If this is set, the clients behave like services, and their servers must begin with ``AgedNodes``. Each
        /// variant draws a different scenario from the same seed.
        var serviceVariant: UInt64?
        /// Clients repeat writes that their servers refuse; see `ReplicaServer.Setup.refusesWrites`.
        package var hasRefusals = false
        /// Locks, elections and semaphores run without receipts, the local line and short listings.
        package var hasPlainLocks = false

        package init(
            families: [RecipeFamily] = RecipeFamily.mixed, planted: RecipeBug? = nil, scenario: Scenario? = nil
        ) {
            self.families = families
            self.planted = planted
            self.scenario = scenario
        }
    }

    /// Ends the program when the simulation drops its last reference to the client.
    private final class Lifeline {
        let program: Program

        init(_ program: Program) { self.program = program }

        deinit { program.die() }
    }

    private let lifeline: Lifeline
    private var program: Program { lifeline.program }

    package init(_ setup: Setup, world: inout World) {
        let service = setup.serviceVariant.map {
            Scenario(serviceWith: world.options, variant: $0, families: setup.families)
        }
        var scenario = setup.scenario ?? service ?? Scenario(world.options, families: setup.families)
        if setup.hasRefusals { scenario.addRefusals() }
        scenario.hasPlainLocks = setup.hasPlainLocks
        let program = Program(scenario, planted: setup.planted, process: world.process, servers: world.serverCount)
        lifeline = Lifeline(program)
        program.enter(&world) { program.begin() }
    }

    package var record: ClientRecord<Model.Tree.Request, Model.Tree.Response, TreeWatchKey> {
        program.runtime.witness.record
    }
    package var answeredWrites: Int { program.runtime.witness.answeredWrites }
    package var journal: RecipeJournal {
        var journal = program.journal
        journal.earlyReleases = program.runtime.witness.earlyReleases
        return journal
    }
    /// The number of holds that the client has been granted.
    package var grants: Int { program.journal.holds.count }

    /// The holds of an embedded client end at its death, because its successor may end the session from then on. The
    /// holds of any other client are judged until the end of their window.
    package func journal(killedAt time: Int64) -> RecipeJournal {
        var journal = journal
        guard program.scenario.isEmbedded else { return journal }
        for hold in journal.holds.indices {
            guard let last = journal.holds[hold].validIntervals.indices.last else { continue }
            journal.holds[hold].validIntervals[last].until = min(journal.holds[hold].validIntervals[last].until, time)
        }
        return journal
    }

    package var nextDeadline: Instant { program.nextDeadline }
    package mutating func tick(world: inout World) { program.enter(&world) { program.tick() } }

    package mutating func dialled(_ link: Link, world: inout World) {
        program.enter(&world) { program.forEachRuntime { $0.dialled(link) } }
    }

    package mutating func dialFailed(_ link: Link, world: inout World) { closed(link, world: &world) }

    package mutating func closed(_ link: Link, world: inout World) {
        program.enter(&world) { program.forEachRuntime { $0.closed(link) } }
    }

    package mutating func drained(_ link: Link, world: inout World) {
        program.enter(&world) { program.forEachRuntime { $0.drained(link) } }
    }

    package mutating func received(_ bytes: Span<UInt8>, on link: Link, world: inout World) {
        // Copy the bytes, because the code that runs during the event cannot keep a span.
        let bytes = bytes.withUnsafeBufferPointer { Array($0) }
        program.enter(&world) { program.forEachRuntime { $0.received(bytes, on: link) } }
    }

    package mutating func finish(world: inout World) { program.enter(&world) { program.finish() } }
    package var isFinished: Bool { program.isFinished }
    package var unfinished: String { program.unfinished }
}
