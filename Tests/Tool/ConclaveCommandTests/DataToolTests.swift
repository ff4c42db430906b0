import ConclaveClient
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Foundation
import TestFixtures
import TestLanes
import Testing

@Suite("conclave data", .live)
final class DataToolTests {
    private let folder: TemporaryDirectory
    private let tool = ToolFixture()

    init() throws { folder = try TemporaryDirectory(prefix: "conclave-test") }

    deinit { folder.remove() }

    /// Runs a standalone server on a data directory while the body runs, and returns the children of its root.
    @discardableResult
    private func serve(_ directory: String, _ body: (ZooKeeperClient) async throws -> Void = { _ in }) async throws
        -> Set<String>
    {
        var configuration = ServerConfiguration(dataDirectory: directory)
        configuration.clientPort = 0
        let server = try await ZooKeeperServer.start(configuration)
        let client = try await ZooKeeperClient.connect(to: server.connectString)
        try await body(client)
        let names = try await client.children(of: "/").names
        await client.close()
        await server.stop()
        return Set(names).subtracting(["zookeeper"])
    }

    @Test("It shows a running server's directory, and records a decision there only when told to")
    func running() async throws {
        try await serve(folder.path) { client in
            _ = try await client.create("/a")
            let shown = await tool.run("data", "show", folder.path).output
            #expect(shown.contains(/cluster id +[0-9a-f]{16}\n.*last zxid +0x2\n.*its time +2\d{3}-/), "\(shown)")
            #expect(await tool.run("data", "give-up", folder.path).status == 1)
            #expect(await tool.run("data", "give-up", "--while-running", folder.path).status == 0)
            #expect(await tool.run("data", "continue-alone", "--while-running", folder.path).status == 1)
            #expect(await tool.run("data", "cancel", folder.path).status == 0)
        }
        #expect(try await serve(folder.path) == ["a"])
    }

    @Test("A copy that is given up is set aside, once")
    func giveUp() async throws {
        try await serve(folder.path) { _ = try await $0.create("/old") }
        #expect(await tool.run("data", "give-up", folder.path).status == 0)
        try await serve(folder.path) { _ = try await $0.create("/new") }
        #expect(try await serve(folder.path) == ["new"])
        #expect(FileManager.default.fileExists(atPath: folder.path + "/version-2/conclave.replaced/1/log.1"))
    }

    @Test("A standalone server with a corrupt log starts after the loss is accepted, with the writes before the damage")
    func acceptLoss() async throws {
        try await serve(folder.path) { for name in ["/kept", "/spoilt", "/later"] { _ = try await $0.create(name) } }
        let log = URL(filePath: folder.path + "/version-2/log.1")
        var bytes = try Data(contentsOf: log)
        let place = try #require(bytes.range(of: Data("/spoilt".utf8)))
        bytes[place.lowerBound] ^= 1
        try bytes.write(to: log)
        await #expect(throws: ZooKeeperError.self) { try await self.serve(self.folder.path) }
        let result = await tool.run("data", "accept-loss", folder.path)
        #expect(result.status == 0 && result.output.contains(/last zxid +0x2\n/), "\(result)")
        #expect(try await serve(folder.path) == ["kept"])
        #expect(!FileManager.default.fileExists(atPath: folder.path + "/conclave.accept-loss"))
    }

    @Test("A member starts as a standalone server only after the decision to continue alone")
    func continueAlone() async throws {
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

    @Test("A path that is no data directory is refused by name, and nothing is written", arguments: ["", "/missing"])
    func wrongPath(suffix: String) async throws {
        let result = await tool.run("data", "give-up", folder.path + suffix)
        #expect(result.status == 1 && result.errors.contains(folder.path))
        #expect(try FileManager.default.contentsOfDirectory(atPath: folder.path) == [])
    }
}
