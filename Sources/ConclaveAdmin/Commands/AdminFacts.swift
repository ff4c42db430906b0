import ConclaveCore
import ConclaveReplica
import ConclaveSystem

/// Settings, clocks and sizes of files, for answers that may be made off the loop.
struct AdminFacts {
    let configuration: AdminConfiguration
    /// `nil` for a standalone server.
    let ensemble: ReplicaReport?
    let now = SystemClock.now()
    let wall = SystemClock.wallTime()

    /// Bytes of the snapshots and of the logs. Both ask the disk.
    var snapshotBytes: Int64 { directorySize(configuration.snapshotFolder) }
    var logBytes: Int64 { directorySize(configuration.logFolder) }

    /// When a moment of the machine's clock is or was, as Java prints it.
    func date(of moment: Instant) -> String {
        let second = (wall.milliseconds + moment.milliseconds(since: now)).dividedDown(by: 1_000)
        let day = CalendarDay(second: second)
        return day.javaText(secondOfDay: Int(second - day.number * CalendarDay.seconds), zone: "UTC")
    }

    /// The bytes of the files in a folder; what cannot be read counts as nothing.
    private func directorySize(_ directory: String) -> Int64 {
        var disk = FileDisk()
        guard let names = try? disk.list(directory) else { return 0 }
        return names.reduce(0) { sum, name in
            guard let file = try? disk.open(directory + "/" + name) else { return sum }
            defer { disk.close(file) }
            return sum + ((try? disk.size(of: file)) ?? 0)
        }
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
