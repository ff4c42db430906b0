import ConclaveArguments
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
import ToolFixtures

@Suite("conclave config", .live, .runs(.conclave))
struct ConfigToolTests {
    @Test("`config watch --output` rewrites a symlink's target, keeps its mode, and continues after its command fails")
    func watch() async throws {
        try await withServer { server in
            let (tool, host) = (ToolFixture(server: server.connectString), ToolFixture(server: server.connectString))
            let (file, link, log) = (StartMark(), StartMark(), StartMark())
            defer { for mark in [file, link, log] { mark.remove() } }
            _ = FileManager.default.createFile(atPath: file.path, contents: nil, attributes: [.posixPermissions: 0o640])
            try FileManager.default.createSymbolicLink(atPath: link.path, withDestinationPath: file.path)
            _ = await tool.run("config", "set", "/c", "bad")
            let script = #"echo "$CONCLAVE_VERSION $(cat) $(cat "$0")" >> "$1"; [ "$CONCLAVE_VALUE" != bad ]"#
            let watching = Task {
                await host.run(
                    "config", "watch", "/c", "--output", link.path, "-n", "2", "--", "sh", "-c", script, file.path,
                    log.path)
            }
            try await log.lines(1)
            _ = await tool.run("config", "set", "/c", "good")
            let errors = "conclave config: applying version 0: sh ended with status 1\n"
            #expect(await watching.value == .init(status: 0, output: "", errors: errors))
            #expect(try String(contentsOfFile: log.path, encoding: .utf8) == "0 bad bad\n1 good good\n")
            #expect(try FileManager.default.attributesOfItem(atPath: file.path)[.posixPermissions] as? Int == 0o640)
            let refused = await tool.run(
                "config", "get", "/c", "--output", FileManager.default.temporaryDirectory.path)
            #expect(refused.status == 1 && refused.errors.contains("not a regular file"))
            file.remove()
            #expect(await tool.run("config", "get", "/c", "--output", link.path).errors.contains("dangling"))
            let shell = try ChildProcess(
                [
                    "/bin/sh", "-c", #""$0" config get /c --output /dev/stdout >> "$1" 2>/dev/null"#,
                    ToolFixture.executable, log.path,
                ],
                environment: ["CONCLAVE_SERVER": server.connectString])
            #expect(await shell.wait() == .exited(code: 1))
        }
    }

    @Test("`config history` and `config rollback` warn of a writer that only the history names, and go on")
    func otherWriter() async throws {
        try await withServer { server in
            let (tool, login) = (ToolFixture(server: server.connectString), ["--auth", "digest:anna:secret"])
            let anna = "digest:\(DigestIdentity.make(credential: Array("anna:secret".utf8))):cdrwa"
            _ = await tool.run(["config", "set", "/c", "a", "--default-acl", anna + ",ip:10.0.0.1:cdrwa"] + login)
            _ = await tool.run(["config", "set", "/c", "b", "--history", "3"] + login)
            #expect(await tool.run(["config", "history", "/c"] + login).errors == "")
            _ = await tool.run(["acl", "set", "/c", anna] + login)
            let warning = "ip:10.0.0.1 may change the history"
            #expect(await tool.run(["config", "history", "/c"] + login).errors.contains(warning))
            // The library's warnings reach the standard error only in a process of the tool.
            let rollback = try ChildProcess(
                [
                    "/bin/sh", "-c", #""$0" config rollback /c 0 --auth digest:anna:secret 2>&1 | grep -q "$1""#,
                    ToolFixture.executable, warning,
                ],
                environment: ["CONCLAVE_SERVER": server.connectString])
            #expect(await rollback.wait() == .exited(code: 0))
            // The first value was recorded only when the second replaced it, so its own time is unknown.
            let lines = await tool.run(["config", "history", "/c"] + login).output.split(separator: "\n")
            #expect(lines.map { $0.contains(", before ") } == [false, false, true])
        }
    }

    @Test("`acl set` says that a value's history keeps its ACL")
    func historyKeepsACL() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            _ = await tool.run("config", "set", "/c", "a")
            #expect(
                await tool.run("acl", "set", "/c", "world:anyone:cdrwa") == .init(status: 0, output: "", errors: ""))
            _ = await tool.run("config", "set", "/c", "b", "--history", "3")
            let errors = "the nodes below /c keep their ACLs; --recursive sets them too\n"
            #expect(
                await tool.run("acl", "set", "/c", "world:anyone:r") == .init(status: 0, output: "", errors: errors))
        }
    }

    @Test("`config get` and `queue take` print a binary value unchanged, without adding a newline")
    func values() async throws {
        try await withServer { server in
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            let bytes: [UInt8] = [0x63, 0xE9, 0, 0xFF, 0x0A]
            try await client.create("/c", bytes)
            try await DistributedQueue<[UInt8]>(client, at: "/q").put(bytes)
            for words in [["config", "get", "/c"], ["queue", "take", "/q"]] {
                let output = ByteSink()
                let context = ToolContext(
                    console: Console(output: output, errors: MemorySink()),
                    environment: ["CONCLAVE_SERVER": server.connectString])
                #expect(await Tool(context: context).run(words) == 0)
                #expect(output.bytes == bytes, "\(words)")
            }
            await client.close()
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

    @Test("`config set` warns when it replaces JSON with a value that is not JSON, and still publishes it")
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

    @Test(
        "`config set` warns about broken JSON and dropped keys, but not about other formats",
        arguments: [
            ("", #"{"a":1 "b":2}"#, "line 1, column 8"),
            (#"{"a":{"b":1,"c":2},"d":3}"#, #"{"a":{"b":2}}"#, #"drops "a.c", "d";"#), ("", "[section]\na=1", nil),
            ("{}", "// why\n{\"a\":1}", nil),
        ] as [(String, String, String?)])
    func warnings(old: String, new: String, expected: String?) throws {
        let warnings = try SettingEdit(replacing: Array(old.utf8), with: Array(new.utf8), at: "/c").warnings
        #expect(warnings.map { $0.contains(expected ?? "") } == (expected == nil ? [] : [true]), "\(warnings)")
    }

    @Test("`config set` refuses a value that repeats a key at any depth", arguments: [[], ["--merge"]])
    func repeatedKey(options: [String]) async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            _ = await tool.run("config", "set", "/c", "{}")
            for value in [#"{"a":1,"a":2}"#, #"{"list":[{"a":1,"\u0061":2}]}"#] {
                let result = await tool.run(["config", "set", "/c", value] + options)
                #expect(result.status == 1 && result.errors.contains(#"repeats the key "a""#))
            }
            #expect(await tool.run("config", "get", "/c").output == "{}")
        }
    }

    @Test("`config set --merge` loses no concurrent change, and writes nothing if the JSON or the version is wrong")
    func merge() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            await withTaskGroup { group in
                for key in ["a", "b", "c", "d"] {
                    let tool = ToolFixture(server: server.connectString)
                    group.addTask {
                        await tool.run("config", "set", "/c", #"{"pool":{"\#(key)":1.50}}"#, "--merge").status
                    }
                }
                for await status in group { #expect(status == 0) }
            }
            #expect(await tool.run("config", "set", "/c", "{pool}", "--merge").status == 1)
            #expect(await tool.run("config", "set", "/c", "{}", "--merge", "--expect", "2").status == 1)
            let result = await tool.run(
                "config", "set", "/c", #"{"pool":{"a":null},"Pool":[]}"#, "--merge", "--expect", "3")
            #expect(result.output == "version 4\n" && result.errors.contains(#"adds "Pool"\#n"#))
            #expect(await tool.run("config", "get", "/c").output == #"{"Pool":[],"pool":{"b":1.50,"c":1.50,"d":1.50}}"#)
        }
    }

    @Test("`config set --merge` names every key that it adds, at any depth, and no other")
    func addedKeys() throws {
        let stored = Array(#"{"paymentsEnabled":true,"mode":{"on":{}}}"#.utf8)
        let patch = Array(#"{"enablePayments":false,"mode":{"off":{}},"paymentsEnabled":false,"gone":null}"#.utf8)
        let warnings = try SettingEdit(merging: patch, into: stored, at: "/c").warnings
        #expect(warnings.count == 1 && warnings[0].hasSuffix(#"adds "enablePayments", "mode.off""#))
    }

    @Test("`config set` keeps a history's stored limit, and records the value that it replaces")
    func storedLimit() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            func values() async -> [Substring] {
                await tool.run("config", "history", "/c").output.split(separator: "\n").map { $0.suffix(1) }
            }
            _ = await tool.run("config", "set", "/c", "a")
            _ = await tool.run("config", "set", "/c", "b", "--history", "3")
            #expect(await values() == ["b", "a"])
            _ = await tool.run("shell", "set", "/c", "c")
            for value in ["d", "e"] { _ = await tool.run("config", "set", "/c", value) }
            #expect(await values() == ["e", "d", "c"])
            _ = await tool.run("config", "set", "/c", "f", "--history", "2")
            _ = await tool.run("config", "rollback", "/c", "4")
            #expect(await values() == ["e", "f"])
        }
    }

    @Test("`config set` continues a history with the value's ACL, but not an application's sequential nodes")
    func continuedHistory() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            try await withZooKeeperClient(connectedTo: server.connectString) { client in
                _ = await tool.run("config", "set", "/c", "first", "--history", "5")
                let acl = [ACL(.all, for: Identity(scheme: "ip", id: "127.0.0.1"))]
                try await client.setACL(of: "/c", to: acl)
                for value in ["good", "bad"] { #expect(await tool.run("config", "set", "/c", value).errors == "") }
                _ = await tool.run("config", "rollback", "/c", "1")
                for version in 1...3 { #expect(try await client.acl(of: "/c/history/000000000\(version)").acl == acl) }
                #expect(await tool.run("config", "get", "/c").output == "good")
                // The library's warnings reach the standard error only in a process of the tool.
                let large = try ChildProcess(
                    [
                        "/bin/sh", "-c", #"head -c 600000 /dev/zero | "$0" config set /c 2>&1 | grep "$1" >/dev/null"#,
                        ToolFixture.executable, "cannot be added to the history",
                    ],
                    environment: ["CONCLAVE_SERVER": server.connectString])
                #expect(await large.wait() == .exited(code: 0))
                #expect(try await client.exists("/c")?.dataLength == 600_000)

                for path in ["/log", "/log/history"] { try await client.create(path, []) }
                try await client.create("/log/history/", [1], mode: .persistentSequential)
                #expect(await tool.run("config", "set", "/log", "value").status == 0)
                #expect(try await client.children(of: "/log/history").names.count == 1)
            }
        }
    }
}
