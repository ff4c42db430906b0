import ConclaveBackup
import ConclaveClient
import ConclaveCommandKit
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Foundation
import Recipes
import TestFixtures
import TestLanes
import Testing

@Suite("Backup and restore, end to end", .live)
struct BackupAndRestoreTests {
    /// A lock's token, an id from nodes and an id from a block.
    private func draw(_ client: ZooKeeperClient) async throws -> [Int64] {
        [
            try await DistributedLock(client, at: "/lock").withLock { Int64($0.token.rawValue) },
            try await SequentialIDs(client, at: "/ids/nodes").next(),
            try await SequentialIDs(client, at: "/ids/blocks", form: .blocks(of: 10)).next(),
            // Their nodes are containers: one from before the moment of the restore, one from after it.
            try await SequentialIDs(client, at: "/early").next(),
            try await DistributedLock(client, at: "/late/lock").withLock { _ in
                try await SequentialIDs(client, at: "/late").next()
            },
        ]
    }

    @Test("A restore rolls data back, but new tokens and ids exceed all earlier ones, even those of a previous restore")
    func twice() async throws {
        let (folder, tool) = (try TemporaryDirectory(prefix: "conclave"), ToolFixture())
        defer { folder.remove() }
        let backup = folder.path + "/backup"
        var given: [Int64] = []
        let moment = try await withServer { server in
            try await withZooKeeperClient(connectedTo: server.connectString) { client in
                try await client.create("/held", mode: .ephemeral)
                try await client.create("/early", mode: .container)
                let moment = try await client.create("/stock", CounterBlock.encode(5)).stat.czxid
                try await client.setData(at: "/stock", to: CounterBlock.encode(9))
                _ = try await draw(client)
                let data = server.configuration.dataDirectory
                #expect(await tool.run("backup", data, backup).errors == "")
                given = try await draw(client)
                #expect(await tool.run("restore", backup, data).errors.contains("never overwrites"))
                #expect(await tool.run("backup", data, folder.path).errors.contains("neither a backup nor empty"))
                return moment
            }
        }
        #expect(try FileManager.default.attributesOfItem(atPath: backup)[.posixPermissions] as? Int == 0o700)
        for directory in [folder.path + "/first", folder.path + "/second"] {
            let words = ["restore", backup, directory, "--to", "\(moment)"]
            #expect(await tool.run(words).errors.contains("look like counters: /ids/blocks, /stock"))
            #expect(await tool.run(words + ["--ids", "/typo"]).status == 1)
            #expect(await tool.run(words + ["--dry-run"]).status == 0)
            #expect(!FileManager.default.fileExists(atPath: directory))
            #expect(await tool.run(words + ["--ids", "/ids"]).errors == "")
            let server = try await ZooKeeperServer.start(.temporary(dataDirectory: directory))
            try await withZooKeeperClient(connectedTo: server.connectString) { client in
                #expect(try await client.data(at: "/stock").bytes == CounterBlock.encode(5))
                #expect(try await client.exists("/held") == nil)
                #expect(try await client.exists("/early/_pin") != nil)
                let drawn = try await draw(client)
                #expect(zip(drawn, given).allSatisfy { $0 > $1 }, "\(drawn) after \(given)")
                given = drawn
            }
            await server.stop()
        }
    }

    @Test("A restore point is parsed from a zxid, an age or a timestamp, and an invalid or ambiguous one is refused")
    func moments() {
        func read(_ text: String, local: (Int64) -> String = DateText.precise) -> String? {
            (try? RestorePointText.parse(text, now: WallTime(milliseconds: 100_000), local: local)).map { "\($0)" }
        }
        #expect(read("0x1f") == "zxid(0x1f)" && read("1m ago") == "time(40000)")
        #expect(read("1970-01-02T00:00Z") == "time(86400000)" && read("1970-01-01 00:00:01.5-01:00") == "time(3601500)")
        #expect(read(DateText.precise(1_800_000_000_123)) == "time(1800000000123)")
        #expect(read("2026-10-25 02:30") { _ in "2026-10-25 02:30:00.000" } == nil)
        for text in ["", "12", "0x-1", "2026-02-30 10:00", "2026-01-01", "2026-01-01 24:00", "2026-01-01 10:00+1"] {
            #expect(read(text) == nil, "\(text)")
        }
    }
}
