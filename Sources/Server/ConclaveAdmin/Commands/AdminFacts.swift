import ConclaveCore
import ConclaveReplica
import ConclaveSystem

/// Settings and clocks, for answers that may be made off the loop.
struct AdminFacts {
    let configuration: AdminConfiguration
    /// `nil` for a standalone server.
    let ensemble: ReplicaReport?
    let now = SystemClock.now()
    let wall = SystemClock.wallTime()

    /// When a moment of the machine's clock is or was, as Java prints it.
    func date(of moment: Instant) -> String {
        let second = (wall.milliseconds + moment.milliseconds(since: now)).dividedDown(by: 1_000)
        let day = CalendarDay(second: second)
        return day.javaText(secondOfDay: Int(second - day.number * CalendarDay.seconds), zone: "UTC")
    }

    /// The keys of the reference's `envi`; what is about Java there tells of Swift here.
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

/// The version that clients and operators are told: first the release of Apache ZooKeeper whose protocol is spoken, because
/// programs read it from there, then that of this server.
enum ServerVersion {
    static let text = "3.8.0-conclave-\(Release.version), built on \(Release.date) 00:00 UTC"
    /// Older templates of Zabbix cut the version at two dashes.
    static let forHTTP = text.replacing("-conclave", with: "--1-conclave")
}
