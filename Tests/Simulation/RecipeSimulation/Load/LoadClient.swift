import ClusterSimulation
import ConclaveCore
import ConclaveSimulator

/// Connects a ``LoadProgram`` to the simulation. A ``RecoveryTrial`` drives the run, so the client never finishes.
struct LoadClient: SimulatedClient {
    typealias Model = TreeModel<[UInt8]>

    let program: LoadProgram
    let isFinished = false

    init(_ load: ServiceLoad, world: inout World) {
        program = LoadProgram(load, number: world.process - world.serverCount)
        enter(&world) { _ in program.begin() }
    }

    var record: ClientRecord<Model.Request, Model.Response, TreeWatchKey> { program.runtime.witness.record }
    var answeredWrites: Int { program.runtime.witness.answeredWrites }
    var nextDeadline: Instant { min(program.process.nextDeadline, program.runtime.nextDeadline) }

    func tick(world: inout World) {
        enter(&world) { runtime in
            program.process.tick()
            runtime.tick()
        }
    }

    func dialled(_ link: Link, world: inout World) { enter(&world) { $0.dialled(link) } }
    func dialFailed(_ link: Link, world: inout World) { closed(link, world: &world) }
    func closed(_ link: Link, world: inout World) { enter(&world) { $0.closed(link) } }
    func drained(_ link: Link, world: inout World) { enter(&world) { $0.drained(link) } }
    func finish(world: inout World) {}

    func received(_ bytes: Span<UInt8>, on link: Link, world: inout World) {
        let bytes = bytes.withUnsafeBufferPointer { Array($0) }
        enter(&world) { $0.received(bytes, on: link) }
    }

    private func enter(_ world: inout World, _ event: (SimulatedRuntime) -> Void) {
        program.process.enter(&world, { event(program.runtime) }, afterwards: {})
    }
}
