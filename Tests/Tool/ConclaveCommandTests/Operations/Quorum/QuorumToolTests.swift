import ConclaveClient
import ConclaveCommandKit
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Foundation
import TestLanes
import Testing

/// `conclave quorum` with real processes.
@Suite("conclave quorum", .live, .runs(.conclave), .serialized)
struct QuorumToolTests {
    /// Runs the command until the body is done, then interrupts it.
    private func runQuorumCommand(
        _ words: String..., body: @Sendable (String, Lines, Interrupts) async throws -> Void
    ) async throws -> (status: Int32, output: String, errors: String) {
        let executable = ToolFixture.executable
        let (output, errors, interrupts) = (Lines(), Lines(), Interrupts())
        let context = ToolContext(
            console: Console(output: output, errors: errors), environment: ["PATH": "/usr/bin:/bin"],
            interrupts: interrupts, executable: executable)
        let tool = Task { await Tool(context: context).run(["quorum", "--base-port", "0"] + words) }
        let end = Task {
            let status = await tool.value
            output.end()
            errors.end()
            return status
        }
        do {
            let announcement = try #require(await output.first { $0.hasPrefix("serving clients on ") })
            try await body(String(announcement.dropFirst("serving clients on ".count)), errors, interrupts)
        } catch {
            interrupts.deliver(15)
            _ = await end.value
            throw error
        }
        interrupts.deliver(15)
        return (await end.value, output.text, errors.text)
    }

    @Test("`quorum` serves until it is interrupted, and a second run finds the data in --data-dir")
    func keepsData() async throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "conclave-\(UUID().uuidString)").path
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let first = try await runQuorumCommand("--servers", "1", "--data-dir", directory) { servers, _, _ in
            try await withZooKeeperClient(connectedTo: servers) { _ = try await $0.create("/kept") }
        }
        #expect(first.status == 0 && first.output.split(separator: "\n").count == 1, "\(first)")
        #expect(try String(contentsOfFile: directory + "/1/myid", encoding: .utf8) == "1\n")
        let second = try await runQuorumCommand("--servers", "1", "--data-dir", directory) { servers, _, _ in
            try await withZooKeeperClient(connectedTo: servers) { client in
                let kept = try await client.exists("/kept")
                #expect(kept != nil)
            }
        }
        #expect(second.status == 0, "\(second)")
    }

    @Test("`quorum` shows a server's corruption warning, and keeps its internal report lines out of server.log")
    func corruption() async throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "conclave-\(UUID().uuidString)").path
        defer { try? FileManager.default.removeItem(atPath: directory) }
        _ = try await runQuorumCommand("--data-dir", directory) { _, _, _ in }
        let files = directory + "/1/version-2/"
        for name in try FileManager.default.contentsOfDirectory(atPath: files) where name.hasPrefix("snapshot.") {
            try String(repeating: "corrupt", count: 100).write(toFile: files + name, atomically: true, encoding: .utf8)
        }
        let result = try await runQuorumCommand("--data-dir", directory) { _, _, _ in }
        let log = try String(contentsOfFile: directory + "/1/server.log", encoding: .utf8)
        let warnings = log.matches(of: /warning: (.*)/).map(\.output.1)
        #expect(warnings.contains { result.errors.contains("server 1 \($0)\n") }, "\(result) \(log)")
        #expect(!log.contains("\n@"))
    }

    @Test("`quorum --restart` restarts a killed leader, and clients keep their sessions through the failover")
    func restarts() async throws {
        let result = try await runQuorumCommand("--restart", "--observers", "1") { servers, errors, _ in
            let client = try await ZooKeeperClient.connect(to: servers)
            _ = try await client.create("/owned", mode: .ephemeral)
            let leads = try #require(await errors.first { $0.hasSuffix(" leads") })
            let leader = try #require(leads.split(separator: " ").dropFirst().first)
            let serving = try #require(
                await errors.first { $0.hasPrefix("server \(leader)") && $0.contains(" serves on ") })
            let process = try #require(Int32(serving.split { !$0.isNumber }.last ?? ""))
            #expect(Signals.send(.kill, to: process))
            _ = await errors.first { $0 == "restarting server \(leader)" }
            // The second time.
            _ = await errors.first(2) { $0.hasPrefix("server \(leader)") && $0.contains(" serves on ") }
            #expect(errors.text.contains("server \(leader) (process \(process)) was ended by SIGKILL\n"))
            try await client.sync("/")
            let owned = try await client.exists("/owned")
            #expect(owned?.ephemeralOwner == client.sessionID)
            await client.close()
        }
        #expect(result.status == 0, "\(result)")
        let directory = try #require(result.errors.firstMatch(of: /data in (.*), removed at the end/)?.output.1)
        #expect(!FileManager.default.fileExists(atPath: String(directory)))
    }

    @Test("The servers of `quorum` exit when the tool is killed with SIGKILL")
    func orphans() async throws {
        let executable = ToolFixture.executable
        let pipe = try FileDescriptor.pipe()
        try pipe.read.setNonBlocking(false)
        try pipe.write.setNonBlocking(false)
        let directory = FileManager.default.temporaryDirectory.appending(path: "conclave-\(UUID().uuidString)").path
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let tool = try ChildProcess(
            [executable, "quorum", "--base-port", "0", "--servers", "2", "--data-dir", directory], output: pipe.write)
        pipe.write.close()
        let lines = Lines()
        _ = try ThreadHandle(name: "tool output") {
            var buffer = [UInt8](repeating: 0, count: 4096)
            while case .bytes(let count) = buffer.withUnsafeMutableBytes({ pipe.read.read(into: $0) }), count > 0 {
                lines.write(String(decoding: buffer[..<count], as: UTF8.self))
            }
            pipe.read.close()
            lines.end()
        }
        _ = try #require(await lines.first { $0.hasPrefix("serving clients on ") })
        tool.signal(.kill)
        #expect(await tool.wait() == .signalled(.kill))
        // Each server lets go of its directory when it ends.
        for id in 1...2 {
            try await until { (try? DirectoryLock("\(directory)/\(id)")) != nil }
        }
    }

    @Test("`quorum` refuses an invalid number of servers, a base port that is too high, and a port in use")
    func refusals() async throws {
        let tool = ToolFixture()
        #expect(await tool.run("quorum", "--servers", "0").status == 2)
        #expect(await tool.run("quorum", "--servers", "90", "--observers", "10").status == 2)
        #expect(await tool.run("quorum", "--base-port", "65000").status == 2)
        let taken = try UnsharedPort.take { try ReservedPort($0) }
        let listener = try taken.listen()
        defer { listener.close() }
        let base = taken.number
        let used = await tool.run("quorum", "--base-port", "\(base)", "--servers", "1")
        #expect(used.status == 1 && used.output.isEmpty)
        #expect(used.errors.contains("port \(base), for clients of server 1, is in use"))
    }

    @Test("`quorum` refuses a data folder whose myid file belongs to another server")
    func otherFolder() async throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "conclave-\(UUID().uuidString)").path
        defer { try? FileManager.default.removeItem(atPath: directory) }
        try FileManager.default.createDirectory(atPath: directory + "/1", withIntermediateDirectories: true)
        try "7\n".write(toFile: directory + "/1/myid", atomically: true, encoding: .utf8)
        let result = await ToolFixture().run(
            "quorum", "--base-port", "0", "--servers", "1", "--data-dir", directory)
        #expect(result.status == 1 && result.errors.contains("belongs to server 7, not to server 1"))
    }

    @Test("`quorum` fails with the server's own error message if one server cannot start")
    func damaged() async throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "conclave-\(UUID().uuidString)").path
        defer { try? FileManager.default.removeItem(atPath: directory) }
        try FileManager.default.createDirectory(atPath: directory + "/2/version-2", withIntermediateDirectories: true)
        // A damaged file would wait to be healed; a log with a wrong name keeps the server from starting.
        try "no log\n".write(toFile: directory + "/2/version-2/log.01", atomically: true, encoding: .utf8)
        let (executable, errors) = (ToolFixture.executable, Lines())
        let context = ToolContext(
            console: Console(output: Lines(), errors: errors), environment: [:], executable: executable)
        let status = await Tool(context: context).run([
            "quorum", "--base-port", "0", "--servers", "2", "--data-dir", directory,
        ])
        #expect(status == 1 && errors.text.contains("log.01"), "\(errors.text)")
        #expect(errors.text.contains("server 2 ended with status 1 before it served"))
    }
}

/// An output whose lines can be waited for.
private final class Lines: Console.Sink {
    /// `nil` marks the end of the output.
    private let pieces = Heard<String?>()

    var text: String { pieces.values.compactMap(\.self).joined() }

    func write(_ text: String) { pieces.put(text) }

    func end() { pieces.put(nil) }

    /// Waits for the first line that meets a condition, or for a later such line.
    ///
    /// - Returns: `nil` if the output ends, or the task is cancelled, before that line comes.
    func first(_ number: Int = 1, where condition: (Substring) -> Bool) async -> String? {
        var found: Substring?
        await pieces.until { pieces in
            found = text.split(separator: "\n").filter(condition).dropFirst(number - 1).first
            return found != nil || pieces.contains(nil)
        }
        return found.map(String.init)
    }
}
