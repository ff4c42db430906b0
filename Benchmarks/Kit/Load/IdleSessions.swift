import ConclaveCore
import ConclaveSystem
import ConclaveWire

/// Sessions that only send pings. The engine's rate is the total number of pings per second.
package struct IdleSessions {
    private let engine: Engine
    private let count: Int

    package init(engine: Engine, count: Int) {
        self.engine = engine
        self.count = count
    }

    package func run() throws -> Measurement {
        var workload = PingWorkload(connections: count)
        return try engine.run(&workload)
    }
}
