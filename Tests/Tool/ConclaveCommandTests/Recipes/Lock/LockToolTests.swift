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

@Suite("conclave lock", .live, .runs(.conclave))
struct LockToolTests {
    @Test("After a lock with --lock-delay is lost, `lock --try` fails while the delay lasts")
    func lockDelay() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            let script = "exec sleep 600"
            let running = Task {
                await tool.run("lock", "/l", "--lock-delay", "1h", "--grace", "50ms", "--", "sh", "-c", script)
            }
            try await client.waitForChildren(2, of: "/l")
            let names = try await client.children(of: "/l").names
            for name in names where name.contains("-lock-") { try await client.delete("/l/" + name) }
            #expect(await running.value.status == 5)
            let other = ToolFixture(server: server.connectString)
            let tried = await other.run("lock", "/l", "--try", "--", "true")
            #expect(tried.status == 4, "\(tried)")
            #expect(await other.run("lock", "/l", "--lock-delay", "2h", "--", "true").status == 1)
            #expect(await other.run("lock", "/l", "--shared", "--lock-delay", "1s", "--", "true").status == 2)
            await client.close()
        }
    }

    @Test("The status line of a lock waiter names the holder and the number of waiters ahead")
    func waitingLine() async throws {
        try await withServer { server in
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            let others = try await ZooKeeperClient.connect(to: server.connectString)
            try await client.ensurePath("/l")
            let first = try await others.create("/l/x-lock-", Array("host-7".utf8), mode: .ephemeralSequential)
            func line() async throws -> String {
                WaitReporter.text(
                    "/l", try await Contenders(client, at: "/l").list(), session: client.sessionID)
            }
            #expect(try await line() == "waiting for /l: held by host-7")
            try await others.create("/l/x-lock-", [], mode: .ephemeralSequential)
            try await others.create("/l/x-lock-", [], mode: .ephemeralSequential)
            try await client.create("/l/x-lock-", [], mode: .ephemeralSequential)
            try await others.create("/l/x-lock-", [], mode: .ephemeralSequential)
            #expect(try await line() == "waiting for /l: held by host-7, 2 in the queue before us")
            try await others.delete(first.path)
            #expect(
                try await line() == "waiting for /l: held by session \(others.sessionID), 1 in the queue before us")
            #expect(WaitReporter.text("/l", [], session: client.sessionID) == "waiting for /l")
            await client.close()
            await others.close()
        }
    }

    @Test("`lock --at-least` keeps the lock for the given time after a short command, and then releases it")
    func atLeast() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            let other = ToolFixture(server: server.connectString)
            let ended = StartMark()
            defer { ended.remove() }
            let start = ContinuousClock.now
            async let running = tool.run(
                "lock", "/l", "--at-least", "1500ms", "--", "sh", "-c", ended.command + "exit 7")
            try await ended.wait()
            #expect(await other.run("lock", "/l", "--", "true").status == 0)
            #expect(ContinuousClock.now - start >= .milliseconds(1_500))
            #expect(await running.status == 7)
            #expect(await other.run("lock", "/l", "--try", "--", "true").status == 0)
        }
    }

    @Test("SIGTERM while `lock --at-least` waits after its command ends the tool without releasing the lock")
    func keptThroughSignals() async throws {
        try await withServer { server in
            let ended = MemorySink()
            let interrupts = Interrupts { ended.write("\($0)") }
            let errors = MemorySink()
            let context = ToolContext(
                console: Console(output: MemorySink(), errors: errors, errorsAreTerminal: true),
                environment: ToolFixture(server: server.connectString).environment, interrupts: interrupts,
                executable: ToolFixture.executable)
            let running = Task { await Tool(context: context).run(["lock", "/l", "--at-least", "1h", "--", "true"]) }
            try await until { errors.text.contains("keeping /l") }
            let refused = await ToolFixture(server: server.connectString)
                .run("lock", "/l", "--try", "--quiet", "--busy-status", "75", "--", "true")
            #expect(refused == .init(status: 75, output: "", errors: ""))
            interrupts.deliver(15)
            #expect(ended.text == "15")
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            #expect(try await client.children(of: "/l").names.count == 1)
            // The fixture cannot exit the process, so the test ends the wait by deleting the node of the lock.
            for name in try await client.children(of: "/l").names { try await client.delete("/l/" + name) }
            _ = await running.value
            await client.close()
        }
    }

    @Test("A nested command that would deadlock on its parent's lock, lease or election fails with status 4")
    func nested() async throws {
        try await withServer { server in
            let executable = ToolFixture.executable
            let tool = ToolFixture(server: server.connectString)
            let silently = ["--", "sh", "-c", #"exec "$@" 2>/dev/null"#, "sh"]
            for (outer, inner, status) in [
                (["lock", "/l"], ["lock", "/l"], 4), (["lock", "/l", "--shared"], ["lock", "/l", "--shared"], 0),
                (["lock", "/l", "--shared"], ["lock", "/l", "--exclusive"], 4), (["lock", "/l"], ["lock", "/m"], 0),
                (["elect", "/e"], ["elect", "/e"], 4),
                (["semaphore", "/s", "-n", "1"], ["semaphore", "/s", "-n", "1"], 4),
                (["semaphore", "/t", "-n", "2"], ["semaphore", "/t", "-n", "2"], 0),
            ] as [([String], [String], Int32)] {
                let result = await tool.run(outer + silently + [executable] + inner + ["--", "true"])
                #expect(result.status == status, "\(inner) under \(outer)")
            }
            // Deeper, and with something else in between.
            let deep =
                ["lock", "/l"] + silently + [executable, "lock", "/m", "--", executable, "lock", "/l", "--", "true"]
            #expect(await tool.run(deep).status == 4)
        }
    }

    @Test("`lock` returns its command's status without waiting for the session timeout when the server is down")
    func releasedInOutage() async throws {
        let folder = try TemporaryDirectory(prefix: "conclave-test")
        defer { folder.remove() }
        // The session outlasts the test's time limit, so a tool that waited for its end would fail the test.
        var configuration = ServerConfiguration.temporary(dataDirectory: folder.path)
        configuration.maximumSessionTimeoutMilliseconds = 3_600_000
        let server = try await ZooKeeperServer.start(configuration)
        let tool = ToolFixture(server: server.connectString)
        let (started, finish) = (StartMark(), StartMark())
        defer {
            started.remove()
            finish.remove()
        }
        let script = started.command + "while ! test -e \(finish.path.shellWord); do sleep 0.01; done; exit 7"
        let running = Task { await tool.run("lock", "/l", "--session-timeout", "1h", "--", "sh", "-c", script) }
        try await started.wait()
        await server.stop()
        finish.set()
        #expect(await running.value.status == 7)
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
                let result = await tool.runPatiently(["lock", "/l"] + words + ["--", "true"])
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
            for script in [
                "while :; do sleep 0.01; done 2>/dev/null", "trap '' TERM; while :; do sleep 0.01; done 2>/dev/null",
            ] {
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
            let script = "trap 'exit 9' TERM; " + started.command + "while :; do sleep 0.01; done 2>/dev/null"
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
}
