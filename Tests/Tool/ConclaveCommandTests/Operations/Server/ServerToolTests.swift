import ConclaveArguments
import ConclaveClient
import ConclaveCommandKit
import ConclaveCore
import ConclaveServer
import Foundation
import Recipes
import TestFixtures
import TestLanes
import Testing
import ToolFixtures

@Suite("conclave server", .live, .runs(.conclave))
struct ServerToolTests {
    @Test("`server` prints its address, serves until SIGTERM, and refuses a port or data directory that is in use")
    func server() async throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "conclave-\(UUID().uuidString)").path
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let tool = ToolFixture()
        let running = Task { await tool.run("server", "--data-dir", directory, "--client-port", "0") }
        var address: String?
        try await until {
            address = tool.output.text.firstMatch(of: /serving clients on (\S+)\n/).map { String($0.1) }
            return address != nil
        }
        let other = ToolFixture(server: address)
        #expect(await other.run("shell", "create", "/a", "x").status == 0)
        let port = address?.split(separator: ":").last.map(String.init) ?? ""
        let used = await other.run("server", "--data-dir", directory + "-2", "--client-port", port)
        #expect(used.status == 1 && used.errors.contains("in use"))
        #expect(!used.errors.contains("serving"))
        let shared = await other.run("server", "--data-dir", directory, "--client-port", "0")
        #expect(shared.status == 1 && shared.errors.contains(directory))
        try? FileManager.default.removeItem(atPath: directory + "-2")
        tool.interrupts.deliver(15)
        #expect(await running.value.status == 0)
    }

    @Test("`server` refuses an invalid configuration file, and names the file and the line")
    func badConfiguration() async throws {
        let file = FileManager.default.temporaryDirectory.appending(path: "conclave-\(UUID().uuidString).cfg")
        defer { try? FileManager.default.removeItem(at: file) }
        try Data("dataDir=/x\nclientPort=0\ntickTime=none\n".utf8).write(to: file)
        let tool = ToolFixture()
        let bad = await tool.run("server", file.path)
        #expect(bad.status == 1 && bad.errors.hasPrefix("conclave server: \(file.path):3: tickTime=none: "))
        let missing = await tool.run("server", file.path + "-none")
        #expect(missing.status == 1 && missing.errors.contains("No such file"))
        #expect(await tool.run("server").status == 2)
        #expect(await tool.run("server", file.path, "--data-dir", "/x").status == 2)
    }

    @Test(
        "`server --listen` accepts a host name or an IP address, with or without a port",
        arguments: [
            (["--listen", "0.0.0.0"], "0.0.0.0", 2181), (["--listen", "::"], "::", 2181),
            (["--listen", "localhost:7"], "localhost", 7), (["--listen", "[::1]:7"], "::1", 7),
            (["--listen", "::1", "--client-port", "8"], "::1", 8),
        ])
    func listening(_ words: [String], _ address: String, _ port: Int) throws {
        let parsed = try ArgumentParser(ServerTool.specification).parse(["--data-dir", "/x"] + words)
        let configuration = try ServerTool.load(parsed, ToolFixture().context).loaded.configuration
        #expect(configuration.clientAddress == address && configuration.clientPort == port)
    }

    @Test("`server --listen` suppresses the warning that clients on other machines cannot connect")
    func listeningElsewhere() throws {
        let file = FileManager.default.temporaryDirectory.appending(path: "conclave-\(UUID().uuidString).cfg")
        defer { try? FileManager.default.removeItem(at: file) }
        try Data("dataDir=/x\nclientPort=0\nnothing=1\n".utf8).write(to: file)
        for (words, count) in [([], 2), (["--listen", "0.0.0.0"], 1)] {
            let (tool, parser) = (ToolFixture(), ArgumentParser(ServerTool.specification))
            _ = try ServerTool.load(parser.parse([file.path] + words), tool.context)
            let warnings = tool.errors.take().split(separator: "\n")
            #expect(warnings.count == count && warnings[0].contains("unknown key nothing"), "\(warnings)")
        }
    }

    @Test(
        "`server --listen` refuses a port that is invalid, or is also given with --client-port",
        arguments: [["localhost:x"], ["localhost:65536"], ["localhost:"], ["localhost:7", "--client-port", "7"]])
    func refusedPort(_ words: [String]) async {
        let result = await ToolFixture().run(["server", "--data-dir", "/x", "--listen"] + words)
        #expect(result.status == 2 && result.errors.contains("port"), "\(result)")
    }
}
