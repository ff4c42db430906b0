import ConclaveBackup
import ConclaveClient
import ConclaveCommandKit
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Foundation
import TestFixtures
import TestLanes
import Testing
import ToolFixtures

/// A server with an admin port, its own folder for logs, a client, and room for a backup.
private struct Scene {
    static let superUser = "--auth=digest:super:test"

    let folder: String
    let server: ZooKeeperServer
    let client: ZooKeeperClient
    let tool = ToolFixture()

    var backup: String { folder + "/backup" }
    var file: String { folder + "/zoo.cfg" }
    var address: String { "http://127.0.0.1:\(server.adminPort ?? 0)" }

    /// - Parameter hasOneEpoch: whether the history goes on in the epoch of its first snapshot, as an earlier release's
    ///   does. A later epoch would confirm that snapshot.
    static func with(_ lines: String = "", hasOneEpoch: Bool = false, _ body: (Scene) async throws -> Void) async throws
    {
        let folder = try TemporaryDirectory(prefix: "conclave")
        defer { folder.remove() }
        if hasOneEpoch {
            try await withServer { server in
                try await withZooKeeperClient(connectedTo: server.connectString) { _ in }
                for (name, place) in [("snapshot.0", "/data/version-2/"), ("log.1", "/logs/version-2/")] {
                    try FileManager.default.createDirectory(
                        atPath: folder.path + place, withIntermediateDirectories: true)
                    try FileManager.default.copyItem(
                        atPath: server.configuration.dataDirectory + "/version-2/" + name,
                        toPath: folder.path + place + name)
                }
            }
        }
        let text = """
            dataDir=\(folder.path)/data
            dataLogDir=\(folder.path)/logs
            admin.serverPort=0
            DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=
            \(lines)
            clientPort=
            """
        let server = try await ZooKeeperServer.start(
            ServerConfiguration.parse(text: text + "0", file: "zoo.cfg").configuration)
        do {
            try PrivateFile.write(text + "\(server.port)", to: folder.path + "/zoo.cfg")
            try await withZooKeeperClient(connectedTo: server.connectString) { client in
                try await client.create("/a", [1])
                try await body(Scene(folder: folder.path, server: server, client: client))
            }
        } catch {
            Issue.record(error)
        }
        await server.stop()
    }

    /// From now on the files alone do not tell what is committed.
    func becomeMember() throws { try PrivateFile.write("0", to: folder + "/data/version-2/currentEpoch") }

    /// The data of a node, as a server tells that starts in a directory.
    func data(at path: String, in directory: String) async throws -> [UInt8]? {
        let server = try await ZooKeeperServer.start(.temporary(dataDirectory: directory))
        let node = try? await withZooKeeperClient(connectedTo: server.connectString) { try await $0.data(at: path) }
        await server.stop()
        return node?.bytes
    }
}

@Suite("Backup and restore over the network, and with unusual folders", .live)
struct BackupEdgeCaseTests {
    private var files: FileManager { .default }

    @Test(
        "The super user can take an incremental backup of a standalone server or a member through the admin port",
        arguments: [false, true])
    func network(isMember: Bool) async throws {
        try await Scene.with { scene in
            if isMember { try scene.becomeMember() }
            let words = ["backup", scene.address, scene.backup, Scene.superUser]
            #expect(await scene.tool.run(words).errors == "")
            // Its zeros are data, and look like padding.
            let value = [UInt8](repeating: 0, count: 600_000) + [7]
            try await scene.client.setData(at: "/a", to: value)
            let second = await scene.tool.run(words)
            #expect(second.errors == "" && second.output.contains("snapshots 0"))
            #expect(await scene.tool.run("restore", scene.backup, scene.folder + "/new").errors == "")
            #expect(try await scene.data(at: "/a", in: scene.folder + "/new") == value)
            #expect(await scene.tool.run("backup", scene.file, scene.backup).errors == "")
        }
    }

    @Test("A refused network backup gives the reason, does not print the password, and creates no folder")
    func refusals() async throws {
        try await Scene.with("admin.snapshot.enabled=false") { scene in
            let cases = [
                ([scene.address], "needs the super user"), ([scene.address, "--auth=digest:super:tset"], "status 403"),
                ([scene.address, Scene.superUser], "admin.snapshot.enabled"),
                ([scene.address + "/commands/ruok", Scene.superUser], "no files are offered"),
                ([scene.address, Scene.superUser + "\r\nX: y"], "control character"),
                (["http://super:test@127.0.0.1:1"], "goes into --auth"),
                ([scene.server.connectString], "http://HOST:PORT"),
            ]
            for (words, reason) in cases {
                let result = await scene.tool.run(["backup"] + words + [scene.backup])
                #expect(
                    result.status != 0 && result.errors.contains(reason) && !result.errors.contains(":test"),
                    "\(result)")
            }
            #expect(!files.fileExists(atPath: scene.backup))
        }
    }

    @Test("`backup --follow` keeps confirming transactions after a standalone server becomes an ensemble member")
    func growing() async throws {
        try await Scene.with { scene in
            let follower = ToolFixture()
            async let ended = follower.run("backup", scene.file, scene.backup, "--follow")
            try await until { follower.output.text.contains("following") || !follower.errors.text.isEmpty }
            try scene.becomeMember()
            let zxid = try await scene.client.create("/since").stat.czxid
            while !Task.isCancelled, try Backup.newestMoment(at: scene.backup)?.zxid.rawValue ?? 0 <= zxid.rawValue {
                try await scene.client.sync()
            }
            follower.interrupts.deliver(SIGTERM)
            #expect(
                await ended.errors.contains("has become a member of an ensemble; asking \(scene.server.connectString)"))
        }
    }

    @Test("`backup --status` fails if the backup is too old, has no confirmed transaction, or does not exist")
    func status() async throws {
        try await Scene.with(hasOneEpoch: true) { scene in
            func check(_ limit: String, _ path: String = scene.backup) async -> Int32 {
                await scene.tool.run("backup", "--status", path, "--max-lag", limit).status
            }
            #expect(await check("1h") == 1)
            try scene.becomeMember()
            #expect(await scene.tool.run("backup", scene.file, scene.backup).status == 0)
            #expect(await check("1h") == 0)
            let time = try #require(try Backup.newestMoment(at: scene.backup)).milliseconds
            try await until { SystemClock.wallTime().milliseconds >= time + 2 }
            #expect(await check("1ms") == 1)
            #expect(await scene.tool.run("backup", "--status", scene.backup).output.contains("last restorable moment"))
            #expect(await scene.tool.run("backup", scene.file, scene.folder + "/unsure", "--offline").status == 0)
            #expect(await check("1h", scene.folder + "/unsure") == 1)
            #expect(await scene.tool.run("backup", "--list", scene.backup, "--max-lag", "1h").status == 2)
        }
    }

    @Test("An unwritable backup needs `restore --read-only`, which prints options that raise the next restore's tokens")
    func readOnly() async throws {
        try await Scene.with { scene in
            #expect(await scene.tool.run("backup", scene.file, scene.backup).errors == "")
            // Permissions would not stop root.
            try PrivateFile.write("", to: scene.backup + "/restores")
            let (first, second) = (scene.folder + "/first", scene.folder + "/second")
            #expect(await scene.tool.run("restore", scene.backup, first).errors.contains("--read-only"))
            #expect(!files.fileExists(atPath: first))
            let told = await scene.tool.run("restore", scene.backup, first, "--read-only").output
            #expect(try await scene.data(at: "/a", in: first) == [1])
            let advice = try #require(told.firstMatch(of: /--above \S+ --margin \d+/)).output.split(separator: " ")
            let next = await scene.tool.run(["restore", scene.backup, second, "--read-only"] + advice.map(String.init))
            let tokens = try [told, next.output].map { try #require(Int($0.firstMatch(of: /above (\d+) \(/)?.1 ?? "")) }
            #expect(tokens[1] - tokens[0] == 10_000 << 32)
            #expect(next.output.contains("2,000,000 above"))
            // Restores with the same result are one history, and no others.
            _ = await scene.tool.run("restore", scene.backup, scene.folder + "/third", "--read-only")
            let ids = try [first, second, scene.folder + "/third"].map {
                try Data(contentsOf: URL(filePath: $0 + "/version-2/conclave.history"))[12..<20]
            }
            #expect(ids[0] == ids[2] && ids[0] != ids[1])
        }
    }

    @Test("`restore` writes through a symlinked version-2 folder, and a failed restore uses up no epochs")
    func linked() async throws {
        try await Scene.with { scene in
            #expect(await scene.tool.run("backup", scene.file, scene.backup).errors == "")
            let (new, volume) = (scene.folder + "/new", scene.folder + "/volume")
            try files.createDirectory(atPath: new + "/1", withIntermediateDirectories: true)
            try files.createSymbolicLink(atPath: new + "/1/version-2", withDestinationPath: volume)
            let words = ["restore", scene.backup, new, "--servers", "1"]
            #expect(await scene.tool.run(words).errors.contains("dangling symbolic link"))
            try files.createDirectory(atPath: volume + "/lost+found", withIntermediateDirectories: true)
            try PrivateFile.write("interrupted", to: volume + "/restoring.snapshot.5")
            #expect(await scene.tool.run(words).errors == "")
            let names = try files.contentsOfDirectory(atPath: volume).sorted()
            #expect(names.dropLast() == ["acceptedEpoch", "conclave.history", "currentEpoch", "lost+found"])
            let listed = await scene.tool.run("backup", "--list", scene.backup).output
            let epoch = try #require(Int(listed.matches(of: /0x([0-9a-f]+)[0-9a-f]{8}/).last?.1 ?? "", radix: 16))
            #expect(names.last == "snapshot.\(String(epoch + 10_000, radix: 16))00000001")
            #expect(await scene.tool.run(words).errors.contains("never overwrites"))

            #expect(await scene.tool.run("restore", scene.backup, new + "/alone").errors == "")
            #expect(try await scene.data(at: "/a", in: new + "/alone") == [1])
            let after = await scene.tool.run("backup", new + "/alone", scene.backup)
            #expect(after.errors.contains("gap: the server was restored") && after.output.contains("were restored"))
        }
    }

    @Test(
        "Files that root backs up or restores belong to the folder's owner, and for a new folder chown is advised",
        .enabled(if: geteuid() == 0))
    func owners() async throws {
        try await Scene.with { scene in
            let new = scene.folder + "/new"
            for path in [scene.backup, new] {
                try files.createDirectory(atPath: path, withIntermediateDirectories: true)
                try #require(chown(path, 65_534, 65_534) == 0)
            }
            #expect(await scene.tool.run("backup", scene.file, scene.backup).errors == "")
            let result = await scene.tool.run("restore", scene.backup, new, "--servers", "2")
            #expect(result.status == 0 && !result.output.contains("chown"))
            for top in [scene.backup, new] {
                for name in try files.subpathsOfDirectory(atPath: top) {
                    #expect(FileDisk().owner(of: top + "/" + name) == 65_534, "\(name)")
                }
            }
            #expect(await scene.tool.run("restore", scene.backup, scene.folder + "/own").output.contains("chown -R"))
        }
    }

    @Test("The tool never reads the original's logs for a copy of a data directory", arguments: [false, true])
    func copiedDirectory(hasLogs: Bool) async throws {
        try await Scene.with { scene in
            let (original, copy) = (scene.folder + "/data", scene.folder + "/copy")
            try copyFolder(original, to: copy)
            let logs = scene.folder + "/logs/version-2/"
            for name in try files.contentsOfDirectory(atPath: logs) where hasLogs && name.hasPrefix("log.") {
                try files.copyItem(atPath: logs + name, toPath: copy + "/version-2/" + name)
                // A stray log must not hide the real ones of the original.
                try files.copyItem(atPath: logs + name, toPath: original + "/version-2/" + name)
            }
            let later = "\(try await scene.client.setData(at: "/a", to: [2]).mzxid)"
            try files.createSymbolicLink(atPath: scene.folder + "/link", withDestinationPath: original)
            for path in [original, scene.folder + "/link/"] {
                let shown = await scene.tool.run("data", "show", path)
                #expect(shown.output.contains(later) && shown.errors == "")
            }
            let shown = await scene.tool.run("data", "show", copy).output
            #expect(!shown.contains(later) && shown.contains("--log-dir") == !hasLogs)
            for words in [["backup", copy, scene.backup, "--offline"], ["data", "recover", copy, "--dry-run"]] {
                let result = await scene.tool.run(words)
                #expect((result.status == 0) == hasLogs && result.errors.contains("--log-dir") == !hasLogs, "\(words)")
            }
            guard hasLogs else { return }
            #expect(await scene.tool.run("restore", scene.backup, scene.folder + "/new", "--unconfirmed").status == 0)
            #expect(try await scene.data(at: "/a", in: scene.folder + "/new") == [1])
        }
    }
}
