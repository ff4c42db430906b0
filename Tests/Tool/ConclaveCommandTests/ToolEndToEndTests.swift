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

/// The commands of the tool against a server, as scripts see them: outputs and statuses.
@Suite("Tool, end to end", .live, .runs(.conclave))
struct ToolEndToEndTests {
    // MARK: Without a server

    @Test("The tool prints its version and every command's help, and suggests a match for a mistyped command or option")
    func usage() async {
        let tool = ToolFixture()
        #expect(await tool.run("--version") == .init(status: 0, output: "conclave \(Tool.version)\n", errors: ""))
        let help = await tool.run("--help")
        #expect(help.status == 0 && help.output.contains("inspect") && help.errors.isEmpty)
        for command in Tool.commands {
            let name = command.specification.name
            let text = await tool.run(name, "--help")
            #expect(text.status == 0 && text.output.hasPrefix("Usage: conclave \(name)"))
            #expect(await tool.run("help", name) == text)
            let connects = command.specification.options.contains(ConnectionOptions.server)
            #expect(text.output.contains("describes the connection options") == connects)
            #expect(help.output.contains("--server HOSTS") && !text.output.contains("--server HOSTS"))
        }
        let nothing = await tool.run([])
        #expect(nothing.status == 2 && nothing.output.isEmpty && nothing.errors.contains("Commands:"))
        let unknown = await tool.run("lokc")
        #expect(unknown.status == 2 && unknown.errors.hasPrefix("conclave: unknown command lokc; did you mean lock?\n"))
        let mistake = await tool.run("lock", "/a", "--tri", "--", "true")
        #expect(
            mistake.status == 2
                && mistake.errors.hasPrefix("conclave lock: unknown option --tri; did you mean --try?\n"))
    }

    @Test("The tool exits with status 3 if no server is reachable")
    func unreachable() async {
        // Nobody listens on port 1 of loopback.
        let tool = ToolFixture(server: "127.0.0.1:1")
        let result = await tool.run("inspect", "/a", "--connect-timeout", "50ms")
        #expect(result.status == 3 && result.errors.hasPrefix("conclave inspect: ") && result.output.isEmpty)
    }

    @Test("A credential without a scheme is refused, and is not printed in the error")
    func credential() async {
        let result = await ToolFixture().run("inspect", "/a", "--auth", "geheim")
        #expect(result.status == 2 && !result.errors.contains("geheim"))
    }

    // MARK: Recipes

    @Test("`id` prints consecutive ids, and with --block each call starts a new block")
    func numbers() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            #expect(await tool.run("id", "/ids/a", "3").output == "0\n1\n2\n")
            #expect(await tool.run("id", "/ids/a").output == "3\n")
            #expect(await tool.run("id", "/ids/b", "2", "--block", "10").output == "0\n1\n")
            #expect(await tool.run("id", "/ids/b", "--block", "10").output == "10\n")
            #expect(await tool.run("id", "/ids/a", "0").status == 2)
        }
    }

    @Test("`config` sets, gets and watches a value, and refuses a set whose --expect version is stale")
    func configuration() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            #expect(
                await tool.run("config", "get", "/c/a")
                    == .init(status: 1, output: "", errors: "conclave config: there is no value at /c/a\n"))
            #expect(await tool.run("config", "set", "/c/a", "one", "--expect", "none").output == "version 0\n")
            #expect(await tool.run("config", "set", "/c/a", "two", "--expect", "0").output == "version 1\n")
            #expect(await tool.run("config", "set", "/c/a", "three", "--expect", "0").status == 1)
            #expect(await tool.run("config", "get", "/c/a").output == "two")
            #expect(await tool.run("config", "get", "/c/a", "--latest").output == "two")
            let json = await tool.run("config", "get", "/c/a", "--json").output
            #expect(
                json.hasPrefix("{\"version\":1,\"zxid\":\"0x") && json.hasSuffix("\"skipped\":0,\"value\":\"two\"}\n"))
            #expect(await tool.run("config", "watch", "/c/a", "--count", "1").output == "two\n")
            #expect(await tool.run("config", "gte", "/c/a").errors.contains("did you mean get?"))
        }
    }

    @Test("`config set` warns only when it replaces JSON with a value that is not JSON, and still publishes it")
    func replacingJSON() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            for value in ["plain", "still plain", #"{"rate": 1}"#, #"{"rate": 2}"#] {
                #expect(await tool.run("config", "set", "/c/a", value).errors == "")
            }
            let result = await tool.run("config", "set", "/c/a", "{rate: 3}")
            #expect(result.status == 0 && result.output == "version 4\n")
            #expect(result.errors.contains("the previous value of /c/a was JSON and the new one is not"))
        }
    }

    @Test("`config` keeps a limited history, rolls back to a kept version, and lists the subscribers' answers")
    func history() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            for value in ["one", "two", "three"] {
                #expect(await tool.run("config", "set", "/c/a", value, "--history", "2").status == 0)
            }
            let lines = await tool.run("config", "history", "/c/a").output.split(separator: "\n")
            #expect(lines.count == 2 && lines[0].hasPrefix("version 2, ") && lines[0].hasSuffix(": three"))
            #expect(await tool.run("config", "rollback", "/c/a", "1").output == "version 3\n")
            #expect(await tool.run("config", "get", "/c/a").output == "two")
            #expect(await tool.run("config", "history", "/c/a", "--count", "1").output.hasSuffix(": two\n"))
            #expect(await tool.run("config", "rollback", "/c/a", "0").status == 1)
            #expect(await tool.run("config", "rollback", "/c/a").status == 2)
            #expect(await tool.run("config", "answers", "/c/a").output == "")
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            let value = SharedConfiguration<[UInt8]>(client, at: "/c/a")
            let revision = try #require(try await value.current())
            try await value.acknowledge(revision, as: "host-7", refusal: "no room")
            #expect(await tool.run("config", "answers", "/c/a").output == "host-7 refused version 3: no room\n")
            await client.close()
        }
    }

    @Test("`counter` gets, adds, sets and watches a value, and a failed compare-and-set exits with status 4")
    func counter() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            #expect(await tool.run("counter", "get", "/n/c").output == "0\n")
            #expect(await tool.run("counter", "add", "/n/c").output == "1\n")
            #expect(await tool.run("counter", "add", "/n/c", "-3").output == "-2\n")
            #expect(await tool.run("counter", "compare", "/n/c", "-2", "7").output == "7\n")
            let refused = await tool.run("counter", "compare", "/n/c", "-2", "8")
            #expect(refused.status == 4 && refused.output == "7\n")
            #expect(await tool.run("counter", "set", "/n/c", "9").status == 0)
            #expect(await tool.run("counter", "watch", "/n/c", "--count", "1").output == "9\n")
            #expect(await tool.run("counter", "set", "/n/c").status == 2)
            #expect(await tool.run("counter", "sett", "/n/c").errors.contains("did you mean set?"))
        }
    }

    @Test("`services register` keeps an instance visible to `list`, `pick` and `watch` until SIGTERM removes it")
    func services() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            #expect(await tool.run("services", "list").output == "")
            let missing = await tool.run("services", "pick", "orders")
            #expect(missing.status == 4 && missing.errors.contains("no enabled instance of orders"))
            let server = ToolFixture(server: server.connectString)
            let running = Task {
                await server.run("services", "register", "orders", "10.0.0.7:80", "--id", "7", "--meta", "zone=b")
            }
            try await client.waitForChildren(1, of: "/services/orders")
            #expect(await tool.run("services", "list").output == "orders\n")
            #expect(await tool.run("services", "pick", "orders").output == "10.0.0.7:80\n")
            let listed = await tool.run("services", "list", "orders").output
            #expect(listed.hasPrefix("7  10.0.0.7:80") && listed.hasSuffix("zone=b\n"))
            let json = await tool.run("services", "watch", "orders", "--json", "--count", "1").output
            #expect(json.hasPrefix("{\"service\":\"orders\",\"id\":\"7\",\"address\":\"10.0.0.7\",\"port\":80,"))
            #expect(json.hasSuffix("\"metadata\":{\"zone\":\"b\"}}\n"))
            server.interrupts.deliver(15)
            let ended = await running.value
            #expect(ended.status == 143 && ended.output == "registered /services/orders/7\n")
            #expect(try await client.children(of: "/services/orders").names.isEmpty)
            #expect(await tool.run("services", "register", "orders").status == 2)
            #expect(await tool.run("services", "register", "orders", "h:x").status == 2)
            await client.close()
        }
    }

    @Test(
        "A service address is parsed as a host name or an IPv6 address, with or without a port",
        arguments: [
            ("host", "host", nil), ("host:80", "host", 80), ("[::1]:443", "::1", 443), ("::1", "::1", nil),
            ("[::1]", "::1", nil),
        ] as [(String, String, Int?)])
    func places(_ text: String, _ address: String, _ port: Int?) throws {
        let place = try ServicesTool.place(text)
        #expect(place.address == address && place.port == port)
    }

    @Test("`lock` gives its command the lock path and fencing token, and exits with the command's status")
    func lock() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            let script = "test \"$CONCLAVE_LOCK_PATH\" = /l && test \"$CONCLAVE_FENCING_TOKEN\" -gt 0 && exit 7"
            #expect(await tool.run("lock", "/l", "--", "sh", "-c", script) == .init(status: 7, output: "", errors: ""))
            #expect(await tool.run("elect", "/m", "--", "sh", "-c", "kill -9 $$").status == 137)
            let missing = await tool.run("lock", "/l", "--", "no-such-command")
            #expect(missing.status == 127 && missing.errors.contains("not found in PATH"))
            #expect(await tool.run("lock", "/l", "--", "/").status == 126)
            #expect(await tool.run("inspect", "/l").output == "/l: nobody holds, nobody waits\n")
        }
    }

    @Test("`lock` names the holder when it cannot get the lock, and `inspect` shows that holder")
    func contended() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            try await client.ensurePath("/l")
            let node = try await client.create("/l/x-lock-", Array("other".utf8), mode: .ephemeralSequential)
            let failure = "conclave lock: the lock at /l was not acquired, held by other\n"
            for words in [["--try"], ["--timeout", "300ms"], ["--shared", "--try"]] {
                let result = await tool.run(["lock", "/l"] + words + ["--", "true"])
                #expect(result == .init(status: 4, output: "", errors: failure))
            }
            let shown = await tool.run("inspect", "/l").output
            #expect(shown.hasPrefix("/l: held by other, nobody waits\n") && shown.contains("holds"))
            let json = await tool.run("inspect", "/l", "--json").output
            #expect(
                json.hasPrefix(
                    "{\"path\":\"/l\",\"contenders\":[{\"position\":0,\"holds\":true,\"shared\":false,\"identity\":\"other\""
                ))
            try await client.delete(node.path)
            #expect(await tool.run("lock", "/l", "--shared", "--", "true").status == 0)
            await client.close()
        }
    }

    @Test("`lock` stops its command and exits with status 5 when the lock is lost, even if the command ignores SIGTERM")
    func lost() async throws {
        try await withServer { server in
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            for script in ["while :; do sleep 0.01; done", "trap '' TERM; while :; do sleep 0.01; done"] {
                let tool = ToolFixture(server: server.connectString)
                let started = StartMark()
                defer { started.remove() }
                let running = Task {
                    await tool.run("lock", "/l", "--grace", "50ms", "--", "sh", "-c", started.command + script)
                }
                // A node that is removed before the lock is held is made again.
                try await started.wait()
                let names = try await client.children(of: "/l").names
                try await client.delete("/l/" + names[0])
                let result = await running.value
                #expect(result.status == 5)
                #expect(result.errors.contains("/l is lost: the holder's node was removed"))
            }
            await client.close()
        }
    }

    @Test("`lock` forwards SIGTERM to its command, and releases the lock when the command has exited")
    func forwarded() async throws {
        try await withServer { server in
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            let tool = ToolFixture(server: server.connectString)
            let started = StartMark()
            defer { started.remove() }
            let script = "trap 'exit 9' TERM; " + started.command + "while :; do sleep 0.01; done"
            let running = Task { await tool.run("lock", "/l", "--", "sh", "-c", script) }
            try await started.wait()
            tool.interrupts.deliver(15)
            #expect(await running.value.status == 9)
            try await client.waitForChildren(0, of: "/l")
            await client.close()
        }
    }

    @Test("SIGINT makes a waiting `lock` remove its node and exit with status 130")
    func interrupted() async throws {
        try await withServer { server in
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            try await client.ensurePath("/l")
            try await client.create("/l/x-lock-", [], mode: .ephemeralSequential)
            let tool = ToolFixture(server: server.connectString)
            let running = Task { await tool.run("lock", "/l", "--", "true") }
            try await client.waitForChildren(2, of: "/l")
            tool.interrupts.deliver(2)
            #expect(await running.value.status == 130)
            try await client.waitForChildren(1, of: "/l")
            await client.close()
        }
    }

    // MARK: Shell and server

    @Test("`shell` runs a single command from its arguments, and exits with that command's status")
    func shell() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            #expect(
                await tool.run("shell", "create", "/a", "x") == .init(status: 0, output: "", errors: "Created /a\n"))
            #expect(await tool.run("shell", "ls", "-s", "/a").output.hasPrefix("[]\ncZxid = "))
            #expect(await tool.run("shell", "get", "/nope").status == 1)
            #expect(await tool.run("shell", "foo").status == 127)
            let chroot = await tool.run("shell", "--server", server.connectString + "/a", "ls", "/")
            #expect(chroot.output == "[]\n")
        }
    }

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
