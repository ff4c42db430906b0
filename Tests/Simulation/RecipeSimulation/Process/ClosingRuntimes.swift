/// The runtimes of the extra connections on which a process ends a session that no server has ended.
final class ClosingRuntimes {
    private(set) var all: [SimulatedRuntime] = []
    private let process: ClientProcess

    init(_ process: ClientProcess) { self.process = process }

    func make() -> SimulatedRuntime? {
        guard !process.isDead else { return nil }
        let runtime = SimulatedRuntime(process, continuing: WireWitness(), planted: nil)
        runtime.closingRuntimes = self
        all.append(runtime)
        return runtime
    }
}
