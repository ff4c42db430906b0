import ConclaveClient
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Foundation
import TestFixtures
import TestLanes
import Testing

/// `conclave data` refuses a decision while any process has a log open for writing, and a child that another test starts
/// can inherit such a descriptor. Tests that record a decision for a stopped server therefore run in their own process.
@Suite("conclave data", .live, .blocking)
final class DataToolTests {
    private let folder: TemporaryDirectory
    private let tool = ToolFixture()

    init() throws { folder = try TemporaryDirectory(prefix: "conclave-test") }

    deinit { folder.remove() }

    /// Runs a standalone server on a data directory while the body runs, and returns the children of its root.
    @discardableResult
    private func serve(
        _ directory: String, logs: String? = nil, _ body: (ZooKeeperClient) async throws -> Void = { _ in }
    ) async throws
        -> Set<String>
    {
        var configuration = ServerConfiguration(dataDirectory: directory)
        configuration.clientPort = 0
        configuration.separateLogDirectory = logs
        let server = try await ZooKeeperServer.start(configuration)
        let client = try await ZooKeeperClient.connect(to: server.connectString)
        try await body(client)
        let names = try await client.children(of: "/").names
        await client.close()
        await server.stop()
        return Set(names).subtracting(["zookeeper"])
    }

    private func firstLog(in subfolder: String) throws -> URL {
        let names = try FileManager.default.contentsOfDirectory(atPath: folder.path + subfolder)
        return URL(
            filePath: folder.path + subfolder + "/" + (try #require(names.filter { $0.hasPrefix("log.") }.min())))
    }

    @Test("`data` shows a running server's directory, and records a decision there only with --while-running")
    func running() async throws {
        try await serve(folder.path) { client in
            _ = try await client.create("/a")
            let shown = await tool.run("data", "show", folder.path).output
            #expect(
                shown.contains(/cluster id +[0-9a-f]{16}\n.*last zxid +0x[0-9a-f]+00000002\n.*its time +2\d{3}-/),
                "\(shown)")
            #expect(await tool.run("data", "give-up", folder.path).status == 1)
            #expect(await tool.run("data", "give-up", "--while-running", folder.path).status == 0)
            #expect(await tool.run("data", "continue-alone", "--while-running", folder.path).status == 1)
            #expect(await tool.run("data", "cancel", folder.path).status == 0)
        }
        #expect(try await serve(folder.path) == ["a"])
    }

    @Test("After `data give-up`, the next start sets the old data aside, and later starts keep the new data")
    func giveUp() async {
        await #expect(processExitsWith: .success) { try await DataToolTests().checkGiveUp() }
    }

    private func checkGiveUp() async throws {
        try await serve(folder.path) { _ = try await $0.create("/old") }
        #expect(await tool.run("data", "give-up", folder.path).status == 0)
        try await serve(folder.path) { _ = try await $0.create("/new") }
        #expect(try await serve(folder.path) == ["new"])
        #expect(throws: Never.self) { try self.firstLog(in: "/version-2/conclave.replaced/1") }
    }

    @Test("`data accept-loss` and `continue-alone` name recover for a corrupt log, and record nothing")
    func acceptLoss() async {
        await #expect(processExitsWith: .success) { try await DataToolTests().checkAcceptLoss() }
    }

    private func checkAcceptLoss() async throws {
        try await serve(folder.path) { for name in ["/kept", "/spoilt", "/later"] { _ = try await $0.create(name) } }
        let log = try firstLog(in: "/version-2")
        var bytes = try Data(contentsOf: log)
        let place = try #require(bytes.range(of: Data("/spoilt".utf8)))
        bytes[place.lowerBound] ^= 1
        try bytes.write(to: log)
        await #expect(throws: ZooKeeperError.self) { try await self.serve(self.folder.path) }
        for action in ["accept-loss", "continue-alone"] {
            let result = await tool.run("data", action, folder.path)
            #expect(result.status == 1 && result.errors.contains(/run(: conclave data)? recover/), "\(result)")
        }
        #expect(await tool.run("data", "show", folder.path).output.contains("no decision is pending"))
        #expect(await tool.run("data", "recover", folder.path).status == 0)
        #expect(try await serve(folder.path) == ["kept"])
    }

    @Test("After `data accept-loss`, a standalone server without an intact snapshot begins with an empty tree")
    func acceptTotalLoss() async {
        await #expect(processExitsWith: .success) { try await DataToolTests().checkAcceptTotalLoss() }
    }

    private func checkAcceptTotalLoss() async throws {
        try await serve(folder.path) { _ = try await $0.create("/lost") }
        try FileManager.default.removeItem(atPath: folder.path + "/version-2/snapshot.0")
        await #expect(throws: ZooKeeperError.self) { try await self.serve(self.folder.path) }
        #expect(await tool.run("data", "accept-loss", folder.path).status == 0)
        let names = try await serve(folder.path) { _ = try await $0.create("/new") }
        #expect(names == ["new"])
        #expect(!FileManager.default.fileExists(atPath: folder.path + "/conclave.accept-loss"))
        #expect(throws: Never.self) { try self.firstLog(in: "/version-2/conclave.replaced/1") }
    }

    @Test("An ensemble member starts as a standalone server only after `data continue-alone`")
    func continueAlone() async {
        await #expect(processExitsWith: .success) { try await DataToolTests().checkContinueAlone() }
    }

    private func checkContinueAlone() async throws {
        try await withQuorum(servers: 2, dataDirectory: folder.path) { quorum in
            let client = try await ZooKeeperClient.connect(to: quorum.connectString)
            _ = try await client.create("/shared")
            await client.close()
        }
        let member =
            folder.path + "/" + (try #require(FileManager.default.contentsOfDirectory(atPath: folder.path).min()))
        await #expect(throws: ZooKeeperError.self) { try await self.serve(member) }
        #expect(await tool.run("data", "continue-alone", member).status == 0)
        #expect(try await serve(member) == ["shared"])
        #expect(await tool.run("data", "show", member).output.contains(/replaces +[0-9a-f]{16}/))
    }

    @Test("`data recover` asks which counters issue ids, and the next start advances those counters and the epoch")
    func recover() async {
        await #expect(processExitsWith: .success) { try await DataToolTests().checkRecover() }
    }

    private func checkRecover() async throws {
        var token = Zxid.zero
        try await serve(folder.path) { client in
            for path in ["/ids", "/stock"] {
                token = try await client.create(path, [0, 0, 0, 0, 0, 0, 0, 5]).stat.czxid
            }
        }
        let refused = await tool.run("data", "recover", folder.path)
        #expect(refused.status == 1 && refused.errors.contains("/ids, /stock"), "\(refused)")
        #expect(await tool.run("data", "recover", "--dry-run", folder.path).output.contains("no decision is pending"))
        #expect(await tool.run("data", "give-up", "--ids", "/ids", folder.path).status != 0)
        let recorded = await tool.run("data", "recover", "--ids", "/ids", folder.path)
        #expect(recorded.status == 0 && recorded.output.contains("may be lost"), "\(recorded)")
        try await serve(folder.path) { client in
            let (ids, stock) = (try await client.data(at: "/ids").data, try await client.data(at: "/stock").data)
            #expect(ids?.reduce(0) { $0 << 8 | Int($1) } == 1_000_000_005 && stock?.last == 5)
            #expect(try await client.create("/next").stat.czxid.epoch > token.epoch)
        }
    }

    @Test(
        "Without the directory of the logs, `data show` prints the snapshot's zxid, and `data recover` alone suffices")
    func lostLogs() async {
        await #expect(processExitsWith: .success) { try await DataToolTests().checkLostLogs() }
    }

    private func checkLostLogs() async throws {
        let (data, logs) = (folder.path + "/data", folder.path + "/logs")
        try await serve(data, logs: logs) { _ = try await $0.create("/a") }
        // A recovery writes a snapshot.
        #expect(await tool.run("data", "recover", data).status == 0)
        try await serve(data, logs: logs)
        try FileManager.default.removeItem(atPath: logs)
        let shown = await tool.run("data", "show", data).output
        #expect(
            shown.contains(/last zxid +0x[0-9a-f]{9,} in a snapshot/) && shown.contains("no log is here"), "\(shown)")
        #expect(await tool.run("data", "recover", data).status == 0)
        #expect(try await serve(data, logs: logs) == ["a"])
    }

    @Test("A backup continues after `data recover` but refuses an emptied server; a pending decision blocks a restore")
    func backup() async {
        await #expect(processExitsWith: .success) { try await DataToolTests().checkBackup() }
    }

    private func checkBackup() async throws {
        let (data, backup) = (folder.path + "/data", folder.path + "/backup")
        try await serve(data) { _ = try await $0.create("/a") }
        #expect(await tool.run("backup", data, backup).status == 0)
        #expect(await tool.run("data", "recover", data).status == 0)
        try await serve(data) { _ = try await $0.create("/b") }
        #expect(await tool.run("backup", data, backup).status == 0)
        #expect(await tool.run("data", "give-up", data).status == 0)
        try FileManager.default.removeItem(atPath: data + "/version-2")
        #expect(await tool.run("restore", backup, data).errors.contains("give-up is pending"))
        try await serve(data) { _ = try await $0.create("/c") }
        #expect(await tool.run("backup", data, backup).status == 1)
        #expect(await tool.run("restore", backup, folder.path + "/restored").status == 0)
        #expect(try await serve(folder.path + "/restored") == ["a", "b"])
    }

    #if os(Linux)
    @Test("`data give-up` is refused while a server that takes no directory lock has a log open for writing")
    func foreignServer() async throws {
        try await serve(folder.path) { _ = try await $0.create("/a") }
        let log = try FileHandle(forWritingTo: try firstLog(in: "/version-2"))
        #expect(await tool.run("data", "give-up", folder.path).errors.contains("a server is running"))
        try log.close()
    }
    #endif

    @Test(
        "`data give-up` refuses a path that is not a data directory, names the path, and writes nothing",
        arguments: ["", "/missing"])
    func wrongPath(suffix: String) async throws {
        let result = await tool.run("data", "give-up", folder.path + suffix)
        #expect(result.status == 1 && result.errors.contains(folder.path))
        #expect(try FileManager.default.contentsOfDirectory(atPath: folder.path) == [])
    }
}
