import ConclaveClient
import ConclaveCore
import Foundation
import TestFixtures
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Live settings and rolling deploys", .virtual)
struct LiveSettingTests {
    struct Old: Codable, ConfigurationValue, Equatable { var rate = 1 }
    struct New: Codable, ConfigurationValue, Equatable {
        var rate = 1
        var burst = 10
    }

    private struct Scene {
        let live: Live
        let client: ZooKeeperClient
        let recorder: ClientRecorder
        /// The name of a backup file that does not exist yet.
        let file: String

        var path: String { live.path + "/limits" }
        var warnings: [RecipeEvent] { recorder.recipes.values.filter { $0.kind == .failed } }

        func write(_ text: String) async throws {
            try await SharedConfiguration<String>(client, at: path).publish(text)
        }
        func stored() async throws -> String { String(decoding: try await client.data(at: path).bytes, as: UTF8.self) }
        func warned(_ count: Int) async { await recorder.recipes.until { $0.count { $0.kind == .failed } >= count } }

        /// Sends requests until a condition holds, which gives notifications time to arrive.
        func until(_ isDone: () -> Bool) async throws { while !isDone() { _ = try await client.exists("/") } }
    }

    private static func run(_ body: @Sendable (Scene) async throws -> Void) async throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: "setting-\(UUID())")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        try await Live.run { live in
            let recorder = ClientRecorder()
            let client = try await live.connect(options: recorder.options)
            try await body(Scene(live: live, client: client, recorder: recorder, file: folder.path + "/backup"))
        }
    }

    @Test("A late answer does not recreate a value that was deleted")
    func lateAnswer() async throws {
        try await Self.run { scene in
            let shared = SharedConfiguration<Old>(scene.client, at: scene.path)
            let revision = try await shared.publish(Old())
            try await scene.client.deleteSubtree(scene.path)
            try await shared.acknowledge(revision, as: "late")
            #expect(try await scene.client.exists(scene.path) == nil)
        }
    }

    @Test(
        "A live setting has the default, follows publications, and warns only when it returns to the default",
        .alsoOnSockets)
    func follows() async throws {
        try await Self.run { scene in
            let setting = LiveConfiguration(scene.client, at: scene.path, default: New())
            try await setting.ready()
            #expect(setting.value == New() && setting.revision == nil && setting.status == .current)
            try await scene.client.ensurePath(scene.path)
            try await scene.write(#"{"rate":5}"#)
            try await scene.until { setting.value == New(rate: 5) }
            #expect(setting.revision?.isFromBackup == false)
            try await scene.client.deleteSubtree(scene.path)
            try await scene.until { setting.revision == nil }
            #expect(setting.value == New())
            await setting.close()
            #expect(setting.status == .ended(nil))
            #expect(scene.warnings.map(\.reason) == ["the default replaces version 1: the node was deleted"])
        }
    }

    @Test("Reading a live setting sends no request")
    func noRequest() async throws {
        try await Self.run { scene in
            try await scene.write(#"{"rate":5}"#)
            let setting = LiveConfiguration(scene.client, at: scene.path, default: New())
            try await setting.ready()
            let calls = scene.recorder.begun.values.count
            for _ in 0..<1_000 { #expect(setting.value.rate == 5) }
            _ = try await scene.client.exists("/")
            #expect(scene.recorder.begun.values.count == calls + 1)
        }
    }

    @Test("A live setting keeps its value and warns when a revision is undecodable or invalid")
    func badValues() async throws {
        try await Self.run { scene in
            try await scene.write(#"{"rate":5}"#)
            let setting = LiveConfiguration(
                scene.client, at: scene.path, default: New(),
                options: .init(validation: { if $0.rate < 0 { throw InvalidConfiguration("negative rate") } }))
            try await setting.ready()
            for (index, text) in [#"{"rate":"fast"}"#, #"{"rate":-1}"#].enumerated() {
                try await scene.write(text)
                await scene.warned(index + 1)
                #expect(setting.value.rate == 5 && setting.revision?.version == 0)
            }
            #expect(scene.warnings.map(\.path) == [scene.path, scene.path])
            #expect(scene.warnings.last?.reason?.contains("negative rate") == true)
        }
    }

    @Test("A live setting starts from the stored bytes in its backup file, which a deletion sets aside")
    func backup() async throws {
        try await Self.run { scene in
            try await scene.write(#"{"burst":50,"rate":5}"#)
            let old = LiveConfiguration(
                scene.client, at: scene.path, default: Old(), options: .init(backupFile: scene.file))
            try await old.ready()
            await old.close()

            let closed = try await scene.live.connect()
            await closed.close()
            let offline = LiveConfiguration(
                closed, at: scene.path, default: New(), options: .init(backupFile: scene.file))
            await #expect(throws: ZooKeeperError.self) { try await offline.ready() }
            #expect(offline.value == New(rate: 5, burst: 50) && offline.revision?.isFromBackup == true)

            try await scene.client.deleteSubtree(scene.path)
            let restarted = LiveConfiguration(
                scene.client, at: scene.path, default: New(), options: .init(backupFile: scene.file))
            try await restarted.ready()
            await restarted.close()
            #expect(restarted.value == New() && !FileManager.default.fileExists(atPath: scene.file))
            #expect(FileManager.default.fileExists(atPath: scene.file + ".deleted"))
            #expect(scene.warnings.count { $0.reason?.contains(".deleted") == true } == 1)
        }
    }

    @Test("A live setting that sees the deletion sets its backup file aside, and warns once")
    func backupAfterDeletion() async throws {
        try await Self.run { scene in
            try await scene.write(#"{"rate":5}"#)
            let setting = LiveConfiguration(
                scene.client, at: scene.path, default: Old(), options: .init(backupFile: scene.file))
            // The file can appear before the setting has a revision.
            try await setting.ready()
            try await scene.until { FileManager.default.fileExists(atPath: scene.file) }
            try await scene.client.deleteSubtree(scene.path)
            try await scene.until { setting.revision == nil }
            await setting.close()
            #expect(FileManager.default.fileExists(atPath: scene.file + ".deleted") && scene.warnings.count == 1)
        }
    }

    @Test("A live setting without a node leaves a file alone that is not a backup")
    func foreignFile() async throws {
        try await Self.run { scene in
            try Data("notes".utf8).write(to: URL(filePath: scene.file))
            let setting = LiveConfiguration(
                scene.client, at: scene.path, default: Old(), options: .init(backupFile: scene.file))
            try await setting.ready()
            await setting.close()
            #expect(FileManager.default.contents(atPath: scene.file) == Data("notes".utf8))
        }
    }

    @Test("A backup file that cannot be read when its node is deleted is reported as out of date")
    func unreadableFile() async throws {
        try await Self.run { scene in
            // Permissions would not stop root.
            try FileManager.default.createDirectory(atPath: scene.file, withIntermediateDirectories: true)
            try Data([1]).write(to: URL(filePath: scene.file + "/entry"))
            let backup = ConfigurationBackup(file: scene.file, of: scene.path, scene.client)
            backup.setAside(warns: false)
            await backup.waitUntilWritten()
            #expect(backup.problem != nil)
        }
    }

    @Test("Two writers of one backup file do not disturb each other, and leave no temporary file", .live)
    func sharedFile() async throws {
        try await Self.run { scene in
            let backups = (0..<2).map { _ in ConfigurationBackup(file: scene.file, of: scene.path, scene.client) }
            let content = ConfigurationBackup.Content(version: 1, zxid: .zero, writtenMilliseconds: 0, bytes: [1])
            for _ in 0..<20 {
                for backup in backups { backup.save(content) }
                for backup in backups { await backup.waitUntilWritten() }
            }
            let folder = URL(filePath: scene.file).deletingLastPathComponent().path
            let names = try FileManager.default.contentsOfDirectory(atPath: folder)
            #expect(names == ["backup"])
            #expect(backups[0].load() == content && scene.warnings.isEmpty)
        }
    }

    @Test("A live update stores none of the writer's defaults, and stores null for a field that it clears")
    func defaultsStayOut() async throws {
        struct Pool: Codable { var size = 4, idle = 60 }
        struct Settings: Codable, ConfigurationValue {
            var timeout = 30
            var proxy: String?
            var pool = Pool()
            var tenants = ["free": Pool()]
        }
        try await Self.run { scene in
            let setting = LiveConfiguration(scene.client, at: scene.path, default: Settings())
            try await scene.write(#"{"proxy":"p"}"#)
            try await setting.update { $0.proxy = nil }
            #expect(try await scene.stored() == #"{"proxy":null}"#)
            try await setting.update { $0.pool.size = 8 }
            #expect(try await scene.stored() == #"{"pool":{"size":8},"proxy":null}"#)
            try await scene.write("{}")
            try await setting.update { $0.tenants["gold"] = Pool() }
            let pool = #"{"idle":60,"size":4}"#
            #expect(try await scene.stored() == #"{"tenants":{"free":\#(pool),"gold":\#(pool)}}"#)
        }
    }

    @Test("The first live update stores the whole value, so that a reader without a default can decode it")
    func firstUpdate() async throws {
        try await Self.run { scene in
            try await LiveConfiguration(scene.client, at: scene.path, default: New()).update { $0.rate = 2 }
            #expect(try await scene.stored() == #"{"burst":10,"rate":2}"#)
        }
    }

    @Test("A live setting is not ready while the stored value is invalid and nothing valid can replace it")
    func invalidAtStart() async throws {
        try await Self.run { scene in
            let options = ConfigurationOptions<Old>(backupFile: scene.file)
            try await scene.write(#"{"rate":5}"#)
            let running = LiveConfiguration(scene.client, at: scene.path, default: Old(), options: options)
            try await running.ready()
            try await scene.write(#"{"rate":"6"}"#)
            await scene.warned(1)
            try await running.ready()
            await running.close()
            let backed = LiveConfiguration(scene.client, at: scene.path, default: Old(), options: options)
            try await backed.ready()
            #expect(backed.value.rate == 5)
            await backed.close()

            let restarted = LiveConfiguration(scene.client, at: scene.path, default: Old())
            let error = await #expect(throws: ZooKeeperError.self) { try await restarted.ready() }
            #expect(error?.code == .badConfiguration && error?.message.contains("rate") == true)
            try await scene.write(#"{"rate":6}"#)
            try await scene.until { restarted.value.rate == 6 }
            try await restarted.ready()
        }
    }

    @Test("The values of a live setting are the one in use and each change, until the setting is closed")
    func values() async throws {
        try await Self.run { scene in
            let setting = LiveConfiguration(scene.client, at: scene.path, default: Old())
            var values = setting.values.makeAsyncIterator()
            #expect(try await values.next(isolation: nil)?.rate == 1)
            try await scene.write(#"{"rate":5}"#)
            #expect(try await values.next(isolation: nil)?.rate == 5)
            // Neither the same data nor invalid data is a change.
            for text in [#"{"rate":5}"#, "nonsense"] { try await scene.write(text) }
            await scene.warned(1)
            #expect(try await setting.values.first { _ in true }?.rate == 5)
            try await scene.client.delete(scene.path)
            try await scene.until { setting.revision == nil }
            #expect(try await values.next(isolation: nil)?.rate == 1)
            await setting.close()
            #expect(try await values.next(isolation: nil) == nil)
        }
    }

    @Test("A live setting is stale while it has no connection, and current again afterwards")
    func stale() async throws {
        try await Self.run { scene in
            let relay = try Relay()
            defer { relay.stop() }
            let client = try await scene.live.connect(to: relay.connectString)
            let setting = LiveConfiguration(client, at: scene.path, default: Old())
            try await setting.ready()
            relay.screenRequests { false }
            relay.drop()
            try await scene.until { if case .stale = setting.status { true } else { false } }
            relay.screenRequests(nil)
            relay.drop()
            try await until { setting.status == .current }
        }
    }

    @Test("A live setting catches up on the next session, and stops when it is no longer referenced")
    func sessions() async throws {
        try await Self.run { scene in
            let ensemble = try EnsembleClient(connectingTo: LiveServer.servers)
            var setting: LiveConfiguration? = LiveConfiguration(ensemble, at: scene.path, default: New())
            try await setting?.ready()
            let session = ensemble.session
            try await Live.expire(session)
            await Live.poke(session)
            try await scene.write(#"{"rate":7}"#)
            try await scene.until { setting?.value.rate == 7 }
            weak var handle: SharedConfiguration<New>?
            handle = setting?.shared
            setting = nil
            try await scene.until { handle == nil }
            await ensemble.close()
        }
    }

    @Test("A live setting at an invalid path warns, and its ready call throws")
    func invalidPath() async throws {
        try await Self.run { scene in
            let setting = LiveConfiguration(scene.client, at: "limits", default: New())
            let error = await #expect(throws: ZooKeeperError.self) { try await setting.ready() }
            #expect(error?.code == .badArguments && scene.warnings.map(\.path) == ["limits"])
        }
    }

    @Test("Updates and rollbacks by an older and a newer version lose no field")
    func rollingDeploy() async throws {
        try await Self.run { scene in
            let old = SharedConfiguration<Old>(
                scene.client, at: scene.path, options: .init(historyLimit: 5, backupFile: scene.file))
            let new = LiveConfiguration(scene.client, at: scene.path, default: New(), options: .init(historyLimit: 5))
            try await old.publish(Old(rate: 2))
            let first = try await new.update { $0.burst += 40 }
            try await old.update { Old(rate: ($0?.rate ?? 0) + 1) }
            try await SharedValue<Old>(scene.client, at: scene.path).update { Old(rate: ($0?.rate ?? 0) + 1) }
            #expect(try await scene.stored() == #"{"burst":50,"rate":4}"#)
            try await old.rollBack(to: first.version)
            #expect(try await scene.stored() == #"{"burst":50,"rate":2}"#)
            await old.waitUntilBackedUp()
            let restarted = SharedConfiguration<New>(
                scene.client, at: scene.path, options: .init(backupFile: scene.file))
            #expect(restarted.lastKnownGood?.value == New(rate: 2, burst: 50))
        }
    }

    @Test("A subscriber refuses and reports a revision that it cannot decode, and the history reports it too")
    func refusal() async throws {
        try await Self.run { scene in
            let subscriber = SharedConfiguration<New>(scene.client, at: scene.path)
            let publisher = SharedConfiguration<Old>(
                try await scene.live.connect(), at: scene.path, options: .init(historyLimit: 5))
            let revision = try await publisher.publish(Old())
            let task = startTask {
                try await subscriber.follow(as: "canary") { _ in Issue.record("the value was applied") }
            }
            let answers = try await publisher.answers(to: revision, from: 1)
            task.cancel()
            try await task.value
            #expect(answers.first?.refusal?.contains("burst") == true)
            #expect(scene.warnings.count == 1)
            #expect(try await subscriber.history().isEmpty && scene.warnings.count == 2)
        }
    }

    @Test("A backup file that cannot be read, decoded or written is reported")
    func backupFailures() async throws {
        try await Self.run { scene in
            let old = SharedConfiguration<Old>(scene.client, at: scene.path, options: .init(backupFile: scene.file))
            try await old.publish(Old())
            await old.waitUntilBackedUp()
            _ = SharedConfiguration<New>(scene.client, at: scene.path, options: .init(backupFile: scene.file))
            #expect(scene.warnings.count == 1)
            try Data("damaged".utf8).write(to: URL(filePath: scene.file))
            _ = SharedConfiguration<Old>(scene.client, at: scene.path, options: .init(backupFile: scene.file))
            #expect(scene.warnings.count == 2)
            let nowhere = SharedConfiguration<Old>(
                scene.client, at: scene.path, options: .init(backupFile: scene.file + ".missing/backup"))
            try await nowhere.publish(Old())
            await nowhere.waitUntilBackedUp()
            #expect(scene.warnings.count == 3)
        }
    }

    @Test("A counter accepts a number whose bytes look like decimal text")
    func counter() async throws {
        try await Self.run { scene in
            let (counter, number) = (SharedCounter(scene.client, at: scene.path), Int64(0x3130_3438_3537_3630))
            try await counter.set(number)
            #expect(try await scene.stored() == "10485760")
            var updates = counter.updates.makeAsyncIterator()
            #expect(try await updates.next()?.value == number)
            try await SharedValue<Int64>(scene.client, at: scene.path).set(number)
            #expect(try await counter.add(1).after == number + 1)
        }
    }

    @Test("A live setting and its handle warn once about each revision with a misspelt key")
    func slip() async throws {
        try await Self.run { scene in
            let setting = LiveConfiguration(scene.client, at: scene.path, default: New())
            for version in Int32(0)...1 {
                try await scene.write(#"{"rate":5,"brust":7}"#)
                try await scene.until { setting.revision?.version == version }
                #expect(try await setting.shared.current()?.value == New(rate: 5))
            }
            let reason = #"is used, but may have a mistake: nothing reads "brust", and no value is given for "burst""#
            #expect(scene.warnings.map(\.reason) == ["version 0 " + reason, "version 1 " + reason])
        }
    }

    @Test("A field that a plain update clears stays cleared for a reader with a default")
    func cleared() async throws {
        struct Shop: Codable, ConfigurationValue {
            var banner: String? = "sale"
            var rates: [String: Int] = [:]
        }
        try await Self.run { scene in
            try await scene.write(#"{"banner":"closed","rates":{"a":1}}"#)
            try await SharedConfiguration<Shop>(scene.client, at: scene.path).update { _ in Shop(banner: nil) }
            #expect(try await scene.stored() == #"{"banner":null,"rates":{}}"#)
        }
    }

    @Test("A live update starts from the default in a new empty node, and from the value in use in an emptied one")
    func emptyNode() async throws {
        try await Self.run { scene in
            try await scene.client.ensurePath(scene.path)
            let setting = LiveConfiguration(scene.client, at: scene.path, default: New())
            try await setting.update { $0.rate = 5 }
            try await scene.until { setting.value.rate == 5 }
            try await scene.write("")
            try await setting.update { $0.burst = 7 }
            #expect(try await scene.stored() == #"{"burst":7,"rate":5}"#)
        }
    }

    @Test("A new backup file is private, and an existing one keeps its mode")
    func backupMode() async throws {
        try await Self.run { scene in
            let shared = SharedConfiguration<Old>(scene.client, at: scene.path, options: .init(backupFile: scene.file))
            for mode in [0o600, 0o640] {
                try await shared.publish(Old())
                await shared.waitUntilBackedUp()
                #expect(try FileManager.default.attributesOfItem(atPath: scene.file)[.posixPermissions] as? Int == mode)
                try FileManager.default.setAttributes([.posixPermissions: 0o640], ofItemAtPath: scene.file)
            }
        }
    }
}
