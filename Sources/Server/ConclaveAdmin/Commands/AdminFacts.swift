import ConclaveCore
import ConclaveReplica
import ConclaveSystem

/// A copy of the settings and the current time, from which a response can be built outside the event loop.
struct AdminFacts {
    let configuration: AdminConfiguration
    /// The state of the ensemble, or `nil` for a standalone server.
    let ensemble: ReplicaReport?
    let now = SystemClock.now()
    let wall = SystemClock.wallTime()

    /// Converts an instant of the monotonic clock to a UTC date in Java's format.
    func date(of moment: Instant) -> String {
        CalendarDay.javaText(second: (wall.milliseconds + moment.milliseconds(since: now)).dividedDown(by: 1_000))
    }

    /// Returns the entries of `envi`. The keys are Apache ZooKeeper's, and the Java-specific ones have placeholder
    /// values.
    static func environment() -> [(key: String, value: String)] {
        let system = HostFacts.current
        return [
            ("zookeeper.version", ServerVersion.text), ("host.name", system.hostName),
            ("java.version", "none (Swift)"), ("java.vendor", "none"), ("java.home", ""), ("java.class.path", ""),
            ("java.library.path", ""), ("java.io.tmpdir", "/tmp"), ("java.compiler", "none"),
            ("os.name", system.operatingSystem), ("os.arch", system.architecture), ("os.version", system.release),
            ("user.name", system.userName), ("user.home", system.homeDirectory), ("user.dir", system.workingDirectory),
            ("os.memory.free", "\(system.freeMemoryBytes >> 20)MB"),
            ("os.memory.max", "\(system.totalMemoryBytes >> 20)MB"),
            ("os.memory.total", "\(system.totalMemoryBytes >> 20)MB"),
        ]
    }
}

/// The version reported to clients and operators. It starts with the Apache ZooKeeper release whose protocol the server
/// speaks, because programs parse that prefix. Conclave's own version follows.
enum ServerVersion {
    static let text = "3.8.0-conclave-\(Release.version), built on \(Release.date) 00:00 UTC"
    /// The version for HTTP responses. It contains `--`, because older Zabbix templates read the version up to two
    /// dashes.
    static let forHTTP = text.replacing("-conclave", with: "--1-conclave")
}
