import BenchmarkKit
import ConclaveCommandKit
import ConclaveSystem
import Foundation
import Synchronization

/// The servers that are measured: either processes that this program starts, or an ensemble that is already running.
final class ServerGroup {
    enum Kind: String, Sendable {
        case conclave
        /// Another build.
        case before
        /// This build without what `--cost-of` names.
        case without
        case apache
        case redis
        case other
    }

    struct Member {
        let id: Int
        let clientPort: UInt16
        let securePort: UInt16?
        let configurationPath: String
        var process: Process?
    }

    /// The first arguments with which this program acts as the `conclave` tool.
    static let serverWord = "server"
    static let backupWord = "backup"
    private static let apacheClasses = "/usr/share/java/zookeeper.jar"

    let kind: Kind
    /// The `conclave` to run; `nil` for this program.
    let tool: String?
    let hosts: String
    private(set) var members: [Member] = []
    /// The TLS keys, or `nil` for servers without a secure port.
    private(set) var keys: LoadKeys?
    private let folder: String
    /// The ports stay reserved, so that no other process takes them while servers are down.
    private var ports: [ReservedPort] = []

    /// Refers to an ensemble that is already running.
    init(hosts: String) {
        kind = .other
        tool = nil
        self.hosts = hosts
        folder = ""
    }

    static func isInstalled(_ program: String) -> Bool {
        let folders = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":")
        return folders.contains { FileManager.default.isExecutableFile(atPath: "\($0)/\(program)") }
    }

    /// The class path of release 3.9.5 with Debian's libraries, if `Tests/Interop/run` has fetched it, and otherwise
    /// that of Debian's release.
    private static var apacheClassPath: String {
        let folder = ProcessInfo.processInfo.environment["INTEROP_APACHE"] ?? ".build/apache-zookeeper-3.9.5"
        guard FileManager.default.fileExists(atPath: folder + "/zookeeper-3.9.5.jar") else { return apacheClasses }
        let libraries = ["slf4j-api", "snappy-java", "commons-cli", "commons-io"].map { ":/usr/share/java/\($0).jar" }
        return folder + "/*" + libraries.joined()
    }

    /// A sentence that says what this machine lacks for running Apache's servers, or `nil` if it lacks nothing.
    static var missingForApache: String? {
        if !isInstalled("java") {
            return "--apache needs java: apt-get install default-jre-headless zookeeper libzookeeper-java"
        }
        guard FileManager.default.fileExists(atPath: apacheClasses) else {
            return "--apache needs \(apacheClasses): apt-get install zookeeper libzookeeper-java"
        }
        return nil
    }

    /// Configures servers of a kind in a folder that exists; nothing runs yet.
    init(
        _ kind: Kind, tool: String?, servers: Int, observers: Int, folder: String, withTLS: Bool = false,
        settings: [String] = []
    ) throws {
        self.kind = kind
        self.tool = tool
        self.folder = folder
        var ports: [ReservedPort] = []
        func port() throws -> UInt16 {
            let port = try ReservedPort()
            port.lend()
            ports.append(port)
            return port.number
        }
        let count = kind == .redis ? 1 : servers + observers
        var lines = settings
        for id in 1...count where count > 1 {
            let role = id > servers ? ":observer" : ""
            lines.append("server.\(id)=127.0.0.1:\(try port()):\(try port())\(role)")
        }
        for id in 1...count {
            let data = "\(folder)/\(id)/data"
            try FileManager.default.createDirectory(atPath: data, withIntermediateDirectories: true)
            let clientPort = try port()
            var configuration = [
                "dataDir=\(data)", "clientPort=\(clientPort)", "clientPortAddress=127.0.0.1", "tickTime=2000",
                "initLimit=10", "syncLimit=5", "maxClientCnxns=0", "maxCnxns=0",
                "admin.enableServer=false", "4lw.commands.whitelist=*",
            ]
            if id > servers { configuration.append("peerType=observer") }
            let securePort = withTLS ? try port() : nil
            if withTLS, keys == nil { keys = try LoadKeys(in: folder) }
            if let securePort, let keys { configuration += ["secureClientPort=\(securePort)"] + keys.lines }
            let text = (configuration + lines).joined(separator: "\n") + "\n"
            let path = "\(folder)/\(id)/zoo.cfg"
            try text.write(toFile: path, atomically: false, encoding: .utf8)
            if count > 1 { try "\(id)\n".write(toFile: "\(data)/myid", atomically: false, encoding: .utf8) }
            members.append(Member(id: id, clientPort: clientPort, securePort: securePort, configurationPath: path))
        }
        hosts = members.map { "127.0.0.1:\($0.clientPort)" }.joined(separator: ",")
        self.ports = ports
    }

    /// Starts every server and waits until all of them serve.
    func start() throws {
        for index in members.indices where members[index].process == nil { try launch(index) }
        try untilServing()
    }

    func launch(_ index: Int) throws {
        let member = members[index]
        let command: [String]
        switch kind {
        case .conclave, .before, .without: command = try conclave(Self.serverWord, member.configurationPath)
        case .apache:
            command = [
                "/usr/bin/env", "env", "java", "-cp", Self.apacheClassPath,
                "org.apache.zookeeper.server.quorum.QuorumPeerMain", member.configurationPath,
            ]
        case .redis:
            command = [
                "/usr/bin/env", "env", "redis-server", "--bind", "127.0.0.1", "--port", "\(member.clientPort)", "--dir",
                "\(folder)/\(member.id)/data", "--save", "", "--appendonly", "yes", "--appendfsync", "always",
            ]
        case .other: return
        }
        members[index].process = try Self.spawn(command, log: "\(folder)/\(member.id)/output")
    }

    /// Runs the body while `conclave backup --follow` copies the first server's data.
    func withBackup<R>(_ body: () async throws -> R) async throws -> R {
        let command = try conclave(Self.backupWord, "\(folder)/1/data", "\(folder)/backup")
        let log = "\(folder)/1/output"
        // Let the backup catch up first, so that this run does not pay for the writes of the previous one.
        let catchUp = try Self.spawn(command, log: log)
        Self.reap(catchUp)
        guard catchUp.terminationStatus == 0 else { throw LoadError("the backup failed: \(lastWords(0))") }
        let backup = try Self.spawn(command + ["--follow"], log: log)
        defer {
            if backup.isRunning { kill(backup.processIdentifier, SIGKILL) }
            Self.reap(backup)
        }
        let result = try await body()
        guard backup.isRunning else { throw LoadError("the backup has ended early: \(lastWords(0))") }
        return result
    }

    private func conclave(_ arguments: String...) throws -> [String] {
        let program = try tool ?? Self.ownPath()
        return [program, program] + arguments
    }

    private static func ownPath() throws -> String {
        guard let path = ProcessEnvironment.executable else { throw LoadError("where this program lies is unknown") }
        return path
    }

    /// Starts a process that ends with this program, however this program ends.
    /// - Parameter command: the file to execute, then all of `argv`.
    private static func spawn(_ command: [String], log: String) throws -> Process {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: try ownPath())
        process.arguments = [GuardedExec.name, "\(getpid())"] + command
        if !FileManager.default.fileExists(atPath: log) {
            _ = FileManager.default.createFile(atPath: log, contents: nil)
        }
        let output = FileHandle(forWritingAtPath: log)
        _ = try? output?.seekToEnd()
        process.standardInput = FileHandle.nullDevice
        process.standardOutput = output
        process.standardError = output
        try process.run()
        running.withLock { _ = $0.insert(process.processIdentifier) }
        return process
    }

    private static func reap(_ process: Process) {
        process.waitUntilExit()
        running.withLock { _ = $0.remove(process.processIdentifier) }
    }

    func untilServing() throws {
        let deadline = Date(timeIntervalSinceNow: 120)
        for member in members {
            while true {
                if let death = death(of: member) { throw death }
                let (question, answer) = kind == .redis ? ("PING\r\nQUIT\r\n", "+PONG") : ("srvr", "Mode: ")
                if AdminWord.ask(question, port: member.clientPort)?.contains(answer) == true { break }
                guard Date() < deadline else {
                    throw LoadError("server \(member.id) of \(kind) does not serve within 120 s")
                }
                usleep(20_000)
            }
        }
    }

    /// Returns the error for a figure that could not be read. If a server has ended, that is a failure of the case.
    func lack(of subject: String) -> any Error { members.lazy.compactMap(death).first ?? Unmeasurable(subject) }

    private func death(of member: Member) -> LoadError? {
        guard member.process?.isRunning == false else { return nil }
        return LoadError("server \(member.id) of \(kind) ended: \(lastWords(member.id - 1))")
    }

    /// Returns the index of the leader, or of the standalone server.
    func leader() throws -> Int {
        if kind == .redis { return 0 }
        let deadline = Date(timeIntervalSinceNow: 60)
        while Date() < deadline {
            for index in members.indices where members[index].process?.isRunning == true {
                let answer = AdminWord.ask("srvr", port: members[index].clientPort) ?? ""
                if answer.contains("Mode: leader") || answer.contains("Mode: standalone") { return index }
            }
            usleep(20_000)
        }
        throw LoadError("nobody leads the servers of \(kind)")
    }

    func follows(_ index: Int) -> Bool {
        let answer = AdminWord.ask("srvr", port: members[index].clientPort) ?? ""
        return answer.contains("Mode: follower") || answer.contains("Mode: observer")
    }

    func signal(_ number: Int32, _ index: Int) {
        guard let process = members[index].process else { return }
        kill(process.processIdentifier, number)
        if number == SIGKILL { forget(index) }
    }

    func stop() {
        for member in members { member.process?.terminate() }
        for index in members.indices { forget(index) }
    }

    private func forget(_ index: Int) {
        guard let process = members[index].process else { return }
        Self.reap(process)
        members[index].process = nil
    }

    /// The processes of all groups, so that they can be killed at once on an interrupt.
    private static let running = Mutex<Set<Int32>>([])

    static func killAll() {
        for pid in running.withLock({ $0 }) { kill(pid, SIGKILL) }
    }

    /// The running servers, to be measured together, or `nil` if this program did not start them.
    var processes: ServerProcess? {
        let pids = members.compactMap { $0.process?.processIdentifier }
        guard !pids.isEmpty else { return nil }
        var processes = ServerProcess(pids: pids)
        guard kind != .apache, kind != .redis else { return processes }
        processes.reportedResidentBytes = { [ports = members.filter { $0.process != nil }.map(\.clientPort)] in
            let sizes = ports.compactMap { AdminWord.metric("zk_process_resident_memory_bytes", port: $0) }
            return sizes.count == ports.count ? sizes.reduce(0, +) : nil
        }
        return processes
    }

    /// The version that the first server reports, such as "3.9.5".
    var version: String? {
        AdminWord.ask("srvr", port: members[0].clientPort).map { String($0.drop { !$0.isNumber }.prefix { $0 != "-" }) }
    }

    /// Where a server keeps its logs and snapshots.
    func history(_ index: Int) -> String { "\(folder)/\(members[index].id)/data/version-2" }

    /// Returns the end of a server's output.
    func lastWords(_ index: Int) -> String {
        let log = try? String(contentsOfFile: "\(folder)/\(members[index].id)/output", encoding: .utf8)
        return String((log ?? "it said nothing").suffix(400))
    }

    /// The newest transaction that a server knows of; `nil` if it does not serve.
    func zxid(_ index: Int) -> Int64? {
        let answer = AdminWord.ask("srvr", port: members[index].clientPort) ?? ""
        guard answer.contains("Mode: "),
            let line = answer.split(separator: "\n").first(where: { $0.hasPrefix("Zxid: ") })
        else { return nil }
        return Int64(line.dropFirst("Zxid: 0x".count), radix: 16)
    }
}
