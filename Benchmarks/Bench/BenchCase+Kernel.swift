import BenchmarkKit

/// The context switches and system calls that one awaited write costs. Linux only.
extension BenchCase {
    static func kernel(_ arguments: BenchArguments) -> [BenchCase] {
        let cases = [
            counting("write-switches", "context switches") { server in
                let before = try KernelCounts.contextSwitches(of: server)
                return {
                    try KernelCounts.contextSwitches(of: server).merging(before.mapValues(-), uniquingKeysWith: +)
                }
            },
            counting("write-syscalls", "system calls") { try KernelCounts.countSystemCalls(of: $0) },
        ]
        // These cases run only if they are named, because perf needs privileges that the rest of the suite does not.
        return arguments.names.isEmpty ? [] : cases
    }

    /// - Parameter start: starts counting, and returns the function that stops it.
    private static func counting(
        _ name: String, _ what: String, start: @escaping @Sendable (ServerProcess) throws -> KernelCounts.Stop
    ) -> BenchCase {
        BenchCase(
            name: name, section: .kernel, text: "\(what) of the servers for each awaited setData", unit: "/write",
            moreIsBetter: false, isQuick: false, needsOwnServers: true
        ) { target in
            let (engine, writes) = (try target.engine(), target.arguments.isQuick ? 500 : 5_000)
            guard let server = engine.server else { throw LoadError("no server runs") }
            let stop = try engine.awaitWrites(writes) { try start(server) }
            let counts = try stop().mapValues { Double($0) / Double(writes) }
            return Sample(counts.values.reduce(0, +), details: counts)
        }
    }
}
