import ConclaveClient
import ConclaveCommandKit
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Foundation
import TestFixtures
import TestLanes
import Testing

/// What the servers and the tool of each release have written, in `Vectors/releases`.
@Suite("Data written by earlier releases", .live)
struct ReleasedDataTests {
    private static let releases = [
        "272c13c", "cdefad8", "e99d3c0", "a745ac62", "3fe1dd86", "647d2a03", "bb47b5ed", "a254101d", "fcf2c8ad",
    ]

    private func withCopy(of name: String, _ body: (String) async throws -> Void) async throws {
        let stored = URL(filePath: #filePath).deletingLastPathComponent().appending(
            path: "../../../../Vectors/releases/" + name)
        let folder = try TemporaryDirectory(prefix: "conclave")
        defer { folder.remove() }
        try copyFolder(stored.standardized.path, to: folder.path + "/copy")
        try await body(folder.path + "/copy")
    }

    private func expectEverything(at servers: String) async {
        await #expect(throws: Never.self) {
            try await withZooKeeperClient(connectedTo: servers) { client in
                let names = try await client.children(of: "/").names.sorted()
                #expect(names == ["last", "numbered", "plain", "read-only", "zookeeper"])
                let plain = try await client.data(at: "/plain")
                #expect(plain.bytes == Array("two".utf8) && plain.stat.version == 1)
                #expect(try await client.data(at: "/last").bytes == Array("end".utf8))
                for number in 0...5 {
                    #expect(
                        try await client.data(at: "/numbered/n-000000000\(number)").bytes == Array("\(number)".utf8))
                }
                await #expect(throws: ZooKeeperError(.noAuth, path: "/read-only")) {
                    try await client.setData(at: "/read-only", to: [])
                }
                try await client.create("/numbered/written", [], mode: .ephemeral)
            }
        }
    }

    private func expectEverything(in directory: String) async throws {
        let server = try await ZooKeeperServer.start(.temporary(dataDirectory: directory))
        await expectEverything(at: server.connectString)
        await server.stop()
    }

    @Test("A standalone server opens the data of an earlier release with all its nodes", arguments: releases)
    func alone(release: String) async throws {
        try await withCopy(of: release + "/alone") { directory in
            for _ in 1...2 { try await expectEverything(in: directory) }
        }
    }

    @Test(
        "An ensemble opens the data of an earlier release with all its nodes, and sets no files aside",
        arguments: releases)
    func ensemble(release: String) async throws {
        try await withCopy(of: release + "/ensemble") { directory in
            for _ in 1...2 {
                try await withQuorum(dataDirectory: directory) { quorum in
                    for id in quorum.servers { await expectEverything(at: try quorum.connectString(of: id)) }
                }
            }
            let paths = try FileManager.default.subpathsOfDirectory(atPath: directory)
            #expect(!paths.contains { $0.contains("conclave.damaged") || $0.contains("conclave.replaced/1") })
        }
    }

    @Test(
        "A server with an earlier release's standalone data does not join an existing ensemble, and keeps its data",
        arguments: releases)
    func late(release: String) async throws {
        try await withCopy(of: release + "/alone") { alone in
            let alerts = Mailbox<Void>()
            let quorum = try await LocalQuorum.start(dataDirectory: alone + "-ensemble") { configuration in
                configuration.tolerateFreezes()
                configuration.onEvent = { if $0.kind == .cannotHeal { alerts.put(()) } }
            }
            try await quorum.kill(1)
            let directory = alone + "-ensemble/1"
            try FileManager.default.removeItem(atPath: directory + "/version-2")
            try copyFolder(alone + "/version-2", to: directory + "/version-2")
            try await quorum.restart(1)
            try await alerts.next()
            #expect(try !quorum.isServing(1))
            await quorum.stop()
            try await expectEverything(in: directory)
        }
    }

    @Test("An upgraded ensemble member refuses to start with a server list that names only itself")
    func ownLineOnly() async throws {
        try await withCopy(of: "cdefad8/ensemble") { directory in
            try await LocalQuorum.start(dataDirectory: directory).stop()
            let error = await #expect(throws: ZooKeeperError.self) {
                try await LocalQuorum.start(servers: 1, dataDirectory: directory).stop()
            }
            #expect(error?.description.contains("lists no other voter") == true)
        }
    }

    /// Returns what `conclave data show` prints for a directory, by the label of each row.
    private func summary(of directory: String) async -> [String: String] {
        let rows = await ToolFixture().run("data", "show", directory).output.split(separator: "\n").map {
            $0.split(separator: "  ", maxSplits: 1).map { String($0.drop(while: \.isWhitespace)) }
        }
        return Dictionary(rows.map { ($0[0], $0.last ?? "") }) { $1 }
    }

    @Test("Released data of a server that continued alone opens whole, and the old and new cluster ids stay linked")
    func succession() async throws {
        try await withCopy(of: "a745ac62/succeeded") { directory in
            try await expectEverything(in: directory + "/1")
            let (new, old) = (await summary(of: directory + "/1"), await summary(of: directory + "/2"))
            let (newID, oldID) = (try #require(new["cluster id"]), try #require(old["cluster id"]))
            #expect(newID != oldID && new["replaces"] == oldID && old["replaced by"]?.hasPrefix(newID) == true)
        }
    }

    @Test("A member that gave up its data under an earlier release fetches it from its peers, and keeps its old files")
    func givenUp() async throws {
        try await withCopy(of: "a745ac62") { release in
            try FileManager.default.removeItem(atPath: release + "/ensemble/3")
            try FileManager.default.moveItem(atPath: release + "/succeeded/3", toPath: release + "/ensemble/3")
            // The marker goes at the first start that finds data again.
            for _ in 1...2 {
                try await withQuorum(dataDirectory: release + "/ensemble") { quorum in
                    await expectEverything(at: try quorum.connectString(of: 3))
                }
            }
            let names = try FileManager.default.subpathsOfDirectory(atPath: release + "/ensemble/3/version-2")
            #expect(names.contains("conclave.replaced/1/conclave.history") && !names.contains("conclave.given-up"))
        }
    }

    @Test(
        "An operator's decision that an earlier release recorded takes effect at the next start",
        arguments: ["continue-alone", "give-up", "accept-loss"])
    func decision(_ decision: String) async throws {
        try await withCopy(of: "a745ac62") { release in
            let directory = release + (decision == "continue-alone" ? "/ensemble/1" : "/alone")
            let marker = "/conclave." + decision
            try FileManager.default.moveItem(atPath: release + "/decisions" + marker, toPath: directory + marker)
            let before = await summary(of: directory)
            #expect(before["at the next start"]?.hasPrefix(decision + ": ") == true)
            try await ZooKeeperServer.start(.temporary(dataDirectory: directory)).stop()
            let after = await summary(of: directory)
            #expect(after["at the next start"] == "no decision is pending")
            #expect((after["cluster id"] == before["cluster id"]) == (decision == "accept-loss"))
            if decision != "give-up" { try await expectEverything(in: directory) }
        }
    }

    @Test(
        "A recovery that an earlier release recorded for a server with a separate log directory keeps all nodes",
        arguments: ["3fe1dd86", "647d2a03", "bb47b5ed", "a254101d", "fcf2c8ad"])
    func recovery(release: String) async throws {
        try await withCopy(of: release + "/recovering") { folder in
            let data = folder + "/data"
            let before = await summary(of: data)
            #expect(before["at the next start"]?.hasPrefix("recover: the server begins") == true)
            var configuration = ServerConfiguration.temporary(dataDirectory: data)
            configuration.separateLogDirectory = folder + "/logs"
            let server = try await ZooKeeperServer.start(configuration)
            await expectEverything(at: server.connectString)
            await server.stop()
            let after = await summary(of: data)
            #expect(after["replaces"] == before["cluster id"] && after["log directory"] == folder + "/logs")
        }
    }

    @Test("A setting keeps the history and the history's limit that release 0.3.0 has stored")
    func historyLimit() async throws {
        try await withCopy(of: "bb47b5ed/history") { directory in
            let server = try await ZooKeeperServer.start(.temporary(dataDirectory: directory))
            let tool = ToolFixture(server: server.connectString)
            #expect(await tool.run("config", "set", "/setting", "5").status == 0)
            let history = await tool.run("config", "history", "/setting", "--json").output
            #expect(history.matches(of: /"value":"(\d)"/).map { String($0.1) } == ["5", "4", "3"])
            await server.stop()
        }
    }

    @Test(
        "A consumer ends the pause that a release has stored, and gets the item again", .runs(.conclave),
        arguments: [
            ("a254101d", "_pauses/qn-0000000000-ms", "1000"), ("fcf2c8ad", "_paused/qn-0000000000-item", "paused"),
        ])
    func storedPause(release: String, node: String, ending: String) async throws {
        try await withCopy(of: release + "/pauses") { directory in
            let server = try await ZooKeeperServer.start(.temporary(dataDirectory: directory))
            let tool = ToolFixture(server: server.connectString)
            try await withZooKeeperClient(connectedTo: server.connectString) { client in
                let record = "/jobs-state/" + node
                let stored = try await client.data(at: record)
                #expect(String(decoding: stored.bytes, as: UTF8.self).hasSuffix(ending))
                let output = directory + "-delivery"
                let job = ["sh", "-c", #"echo "$CONCLAVE_ITEM $CONCLAVE_DELIVERY" > "$0""#, output]
                #expect(await tool.run(["queue", "consume", "/jobs", "--count", "1", "--"] + job).status == 0)
                #expect(try String(contentsOfFile: output, encoding: .utf8) == "paused 2\n")
                #expect(try await client.exists(record) == nil)
            }
            await server.stop()
        }
    }

    @Test("A dead letter keeps its name and its failure, and a gate stays closed, as release 0.5.0 has stored them")
    func storedRecipes() async throws {
        try await withCopy(of: "fcf2c8ad/recipes") { directory in
            let server = try await ZooKeeperServer.start(.temporary(dataDirectory: directory))
            let tool = ToolFixture(server: server.connectString)
            #expect(await tool.run("queue", "list", "/mail-dead", "--json").output.contains("sh ended with 7"))
            #expect(await tool.run("queue", "retry", "/mail", "qn-0000000000").output == "1\n")
            #expect(await tool.run("queue", "put", "/mail", "more", "--limit", "1", "--try").status == 4)
            #expect(await tool.run("queue", "take", "/mail", "--try").output == "letter")
            #expect(await tool.run("barrier", "pass", "/gate", "--timeout", "10ms").status == 4)
            #expect(await tool.run("barrier", "open", "/gate").status == 0)
            #expect(await tool.run("barrier", "pass", "/gate").status == 0)
            await server.stop()
        }
    }

    @Test(
        "A backup made by an earlier release passes verification and can be restored",
        arguments: ["cdefad8", "a745ac62", "3fe1dd86", "647d2a03", "bb47b5ed", "a254101d", "fcf2c8ad"])
    func backup(release: String) async throws {
        try await withCopy(of: release + "/backup") { backup in
            #expect(await ToolFixture().run("backup", "--verify", backup).status == 0)
            #expect(await ToolFixture().run("restore", backup, backup + "-restored").errors == "")
            try await expectEverything(in: backup + "-restored")
        }
    }
}
