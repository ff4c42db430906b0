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

@Suite("conclave queue", .live, .runs(.conclave))
struct QueueToolTests {
    @Test("`queue` puts, lists, counts and takes items in order, and exits with 4 if the queue is empty or full")
    func queue() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            #expect(await tool.run("queue", "put", "/q/a", "one", "two", "three").status == 0)
            #expect(await tool.run("queue", "size", "/q/a").output == "3\n")
            #expect(await tool.run("queue", "take", "/q/a", "--count", "2").output == "one\ntwo\n")
            let list = await tool.run("queue", "list", "/q/a", "--json").output
            #expect(list.hasPrefix("{\"name\":\"qn-0000000002\",\"item\":\"three\",\"since\":"))
            #expect(await tool.run("queue", "take", "/q/a", "--json").output == "{\"item\":\"three\"}\n")
            #expect(
                await tool.run("queue", "take", "/q/a", "--try")
                    == .init(status: 4, output: "", errors: "conclave queue: there is no item at /q/a\n"))
            #expect(await tool.run("queue", "take", "/q/a", "--timeout", "10ms").status == 4)
            #expect(await tool.run("queue", "put", "/q/a", "x", "--limit", "1").status == 0)
            #expect(
                await tool.run("queue", "put", "/q/a", "y", "--limit", "1", "--try")
                    == .init(status: 4, output: "", errors: "conclave queue: the queue at /q/a is full\n"))
        }
    }

    @Test("`queue take` returns priority items in priority order, and delayed items only when they are due")
    func forms() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            #expect(await tool.run("queue", "put", "/q/p", "later", "--priority", "5").status == 0)
            #expect(await tool.run("queue", "put", "/q/p", "now", "--priority=-5").status == 0)
            let taken = await tool.run("queue", "take", "/q/p", "--form", "priority", "--count", "2")
            #expect(taken.output == "now\nlater\n")
            #expect(await tool.run("queue", "put", "/q/d", "late", "--delay", "1h").status == 0)
            #expect(await tool.run("queue", "put", "/q/d", "soon", "--delay", "10ms").status == 0)
            #expect(await tool.run("queue", "take", "/q/d", "--form", "delay").output == "soon")
            #expect(await tool.run("queue", "take", "/q/d", "--form", "delay", "--try").status == 4)
        }
    }

    @Test("Without --form and --layout, the tool takes a queue's form and layout from its items")
    func formOfItems() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            #expect(await tool.run("queue", "put", "/d", "a", "b", "--delay", "1h").status == 0)
            #expect(await tool.run("queue", "take", "/d", "--try").status == 4)
            #expect(await tool.run("queue", "list", "/d").output.contains("due in"))
            #expect(await tool.run("queue", "put", "/p", "later", "--priority", "9", "--layout", "kazoo").status == 0)
            #expect(await tool.run("queue", "put", "/p", "now", "--priority", "1").status == 0)
            #expect(await tool.run("queue", "list", "/p").output.hasPrefix("entry-001-"))
            #expect(await tool.run("queue", "take", "/p").output == "now")
        }
    }

    @Test(
        "`queue take --count` prints several batches in order, and leaves the other items untried",
        arguments: [[], ["--priority", "3"], ["--delay", "1ms"]])
    func batches(options: [String]) async throws {
        try await withServer { server in
            let (tool, count) = (ToolFixture(server: server.connectString), RecipeLimits.readAhead.value + 2)
            let items = (0..<count + 5).map(String.init)
            #expect(await tool.run(["queue", "put", "/q"] + options + items).status == 0)
            let taken = await tool.run("queue", "take", "/q", "--count", "\(count)")
            #expect(taken == .init(status: 0, output: items.prefix(count).map { $0 + "\n" }.joined(), errors: ""))
            #expect(await tool.run("queue", "size", "/q").output == "5\n")
            #expect(await !tool.run("queue", "list", "/q").output.contains("tried"))
        }
    }

    @Test("`queue retry` with the name of a waiting item does not retry a dead letter that has the same number")
    func retryOfWaitingItem() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            for path in ["/q", "/q-dead"] { #expect(await tool.run("queue", "put", path, "item").status == 0) }
            #expect(await tool.run("queue", "retry", "/q", "qn-0000000000").status != 0)
            #expect(await tool.run("queue", "size", "/q-dead").output == "1\n")
            #expect(await tool.run("queue", "retry", "/q-dead", "qn-0000000000").output == "1\n")
        }
    }

    @Test("A taker that has begun at an empty queue does not run a delayed item early")
    func formOfLaterItems() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            async let taken = ToolFixture(server: server.connectString).run("queue", "take", "/d")
            try await tool.poll("inspect", "/d-state/takers") { $0.output.contains("held by") }
            #expect(await tool.run("queue", "put", "/d", "late", "--delay", "1h").status == 0)
            #expect(await tool.run("queue", "put", "/d", "soon", "--delay", "10ms").status == 0)
            #expect(await taken.output == "soon")
            #expect(await !tool.run("queue", "list", "/d").output.contains("tried"))
        }
    }

    @Test("`queue list` and `inspect` tell the states of items apart, and `retry` and `remove` act on single items")
    func onCall() async throws {
        try await withServer { server in
            let (tool, client) = (
                ToolFixture(server: server.connectString), try await ZooKeeperClient.connect(to: server.connectString)
            )
            let queue = PriorityQueue<String>(client, at: "/q/p", deliveries: 2, identity: "ann")
            try await queue.put(contentsOf: ["dead", "paused", "running", "waiting"], priority: 7)
            let names = try await queue.list().map(\.name)
            let hour = RetryPauses(first: .seconds(3_600), longest: .seconds(3_600))
            try await queue.receive().giveBack()
            try await queue.receive().fail(pausing: hour, because: "no such customer")
            try await queue.receive().fail(pausing: hour, because: "the bank is down")
            let running = try await queue.receive()

            let list = await tool.run("queue", "list", "/q/p")
            let rows = list.output.split(separator: "\n")
            try #require(rows.count == 3)
            #expect(rows[0].contains("retry in") && rows[0].contains("the bank is down"))
            #expect(rows[1].contains("running for") && rows[1].contains("with ann"))
            #expect(list.errors.contains("1 dead letter"))
            let json = await tool.run("queue", "list", "/q/p", "--json").output
            #expect(json.matches(of: /"state":"(\w+)"/).map(\.1) == ["paused", "running", "waiting"])
            let dead = await tool.run("queue", "list", "/q/p-dead").output
            #expect(
                dead.contains("dead, was \(names[0])") && dead.contains("tried 2×") && dead.contains("no such customer")
            )
            let summary = await tool.run("inspect", "/q/p").output
            #expect(summary.contains("3 items (1 waiting, 1 running, 1 paused) and 1 dead letter"))
            #expect(summary.contains("with ann"))
            let parent = await tool.run("inspect", "/q").output
            #expect(parent.contains(/\/q\/p +1 +0 +1 +1 +1/) && !parent.contains("nobody holds"))

            #expect(await tool.run("queue", "retry", "/q/p", names[3]).status == 1)
            #expect(await tool.run("queue", "retry", "/q/p", names[0], names[1]).output == "2\n")
            #expect(await tool.run("queue", "remove", "/q/p", names[2], names[3]).status == 0)
            #expect(try await running.lost() == .nodeRemoved)
            #expect(await tool.run("queue", "remove", "/q/p", names[3]).status == 1)
            let left = try await queue.list()
            #expect(left.map(\.bytes) == ["paused", "dead"].map { Array($0.utf8) })
            #expect(left.allSatisfy { $0.rank == 7 && $0.retryMilliseconds == nil })
            await client.close()
        }
    }

    @Test("PATH takes a dead letter's original name, and PATH-dead takes its own name")
    func ambiguousName() async throws {
        try await withServer { server in
            let (tool, client) = (
                ToolFixture(server: server.connectString), try await ZooKeeperClient.connect(to: server.connectString)
            )
            let queue = DistributedQueue<String>(client, at: "/q", deliveries: 1)
            try await queue.put(contentsOf: ["good", "first", "second"])
            _ = try await queue.take()
            for _ in 0..<2 { try await queue.receive().giveBack() }
            #expect(await tool.run("queue", "retry", "/q", "qn-0000000000").errors.contains("/q-dead NAME"))
            #expect(await tool.run("queue", "remove", "/q", "qn-0000000000").status == 1)
            #expect(await tool.run("queue", "retry", "/q-dead", "qn-0000000001").output == "1\n")
            #expect(await tool.run("queue", "remove", "/q", "qn-0000000001").status == 0)
            #expect(try await queue.tryTake() == "second")
            #expect(try await queue.deadLetters.count() == 0)
            await client.close()
        }
    }

    @Test("`queue consume` retries a failed item, then makes it a dead letter, which `queue retry` puts back")
    func consume() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            #expect(await tool.run("queue", "put", "/q/c", "bad", "good", "better").status == 0)
            let command = ["--", "sh", "-c", "test \"$CONCLAVE_ITEM\" != bad"]
            let error = "conclave queue: sh ended with 1 for qn-0000000000\n"
            let consume = ["queue", "consume", "/q/c", "--deliveries", "2", "--count"]
            let first = await tool.run(consume + ["2"] + command)
            // The failed item's pause outlasts the first consumer, and the second one waits for its end.
            async let running = ToolFixture(server: server.connectString).run(consume + ["1"] + command)
            try await tool.poll("queue", "size", "/q/c-dead") { $0.output == "1\n" }
            #expect(await tool.run("queue", "put", "/q/c", "best").status == 0)
            let second = await running
            #expect(first.status == 0 && second.status == 0 && (first.errors + second.errors).hasPrefix(error + error))
            #expect((first.errors + second.errors).contains("qn-0000000000 goes to the dead letters"))
            #expect(await tool.run("queue", "size", "/q/c").output == "0\n")
            #expect(await tool.run("queue", "retry", "/q/c").output == "1\n")
            #expect(await tool.run("queue", "size", "/q/c-dead").output == "0\n")
            #expect(await tool.run("queue", "take", "/q/c", "--try").output == "bad")
        }
    }

    @Test("SIGTERM during an item's command ends `queue consume`, and returns the item without counting an attempt")
    func interrupted() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            #expect(await tool.run("queue", "put", "/q/i", "it").status == 0)
            let consumer = ToolFixture(server: server.connectString)
            let started = StartMark()
            defer { started.remove() }
            let script = started.command + "exec sleep 600"
            async let consuming = consumer.run("queue", "consume", "/q/i", "--identity", "me", "--", "sh", "-c", script)
            // The claim exists before the consumer learns of it, and a claim that is cancelled then counts as a try.
            try await started.wait()
            try await until { await tool.run("queue", "list", "/q/i").output.contains("with me") }
            consumer.interrupts.deliver(15)
            #expect(await consuming.status == 143)
            let list = await tool.run("queue", "list", "/q/i").output
            #expect(!list.contains("tried") && !list.contains("with me"))
        }
    }

    @Test("SIGTERM ends `queue consume` although its item was deleted while the command ran", arguments: [0, 1])
    func interruptedWithoutItem(status: Int) async throws {
        try await withServer { server in
            let (tool, started) = (ToolFixture(server: server.connectString), StartMark())
            defer { started.remove() }
            #expect(await tool.run("queue", "put", "/q", "stuck", "next").status == 0)
            let consumer = ToolFixture(server: server.connectString)
            let script = "trap 'exit \(status)' TERM; \(started.command) while :; do sleep 0.01; done 2>/dev/null"
            async let consuming = consumer.run("queue", "consume", "/q", "--", "sh", "-c", script)
            try await started.wait()
            #expect(await tool.run("shell", "delete", "/q/qn-0000000000").status == 0)
            consumer.interrupts.deliver(15)
            #expect(await consuming.status == 143)
            #expect(await tool.run("queue", "take", "/q", "--try").output == "next")
        }
    }

    @Test("`queue consume` does not count a delivery whose command could not be started")
    func vanishedCommand() async throws {
        try await withServer { server in
            let folder = try TemporaryDirectory(prefix: "conclave-test")
            defer { folder.remove() }
            let program = folder.path + "/once"
            try FileManager.default.createSymbolicLink(atPath: program, withDestinationPath: "/bin/sh")
            let tool = ToolFixture(server: server.connectString)
            #expect(await tool.run("queue", "put", "/q", "first", "second").status == 0)
            // The first run removes the program, so the run for the second item cannot start.
            let command = [program, "-c", "rm \"$0\"", program]
            #expect(await tool.run(["queue", "consume", "/q", "--deliveries", "1", "--"] + command).status == 127)
            let list = await tool.run("queue", "list", "/q").output
            #expect(list.contains("second") && !list.contains("tried"))
        }
    }

    @Test("`queue consume` counts a delivery whose environment is too large, so that the item cannot block the queue")
    func oversizedEnvironment() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            #expect(await tool.run("queue", "put", "/q", "first", "second").status == 0)
            // An item exceeds the limit only under a small stack limit, which this process cannot set for one test.
            // Linux limits each variable to 32 pages.
            let consumer = ToolFixture(
                server: server.connectString,
                ["LARGE": String(repeating: "a", count: isLinux ? 32 * Int(getpagesize()) : 8 << 20)])
            #expect(await consumer.run("queue", "consume", "/q", "--deliveries", "1", "--", "true").status == 126)
            #expect(await tool.run("queue", "take", "/q-dead", "--try").output == "first")
            #expect(await tool.run("queue", "take", "/q", "--try").output == "second")
        }
    }

    @Test("`queue consume` passes empty, binary and large items unchanged to its command's standard input")
    func items() async throws {
        try await withServer { server in
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            let items: [[UInt8]] = [
                Array("small".utf8), [UInt8](repeating: 0x78, count: 100_000), [0x63, 0xE9, 0, 0xFF, 0x0A],
                [UInt8](repeating: 0xFF, count: 900_000), [],
            ]
            let queue = DistributedQueue<[UInt8]>(client, at: "/q")
            for item in items { try await queue.put(item) }
            let tool = ToolFixture(server: server.connectString)
            let folder = try TemporaryDirectory(prefix: "conclave-test")
            defer { folder.remove() }
            let script =
                "cat > \(folder.path.shellWord)/$CONCLAVE_FENCING_TOKEN; echo ${#CONCLAVE_ITEM} >> \(folder.path.shellWord)/lengths"
            let result = await tool.run("queue", "consume", "/q", "--count", "5", "--", "sh", "-c", script)
            #expect(result == .init(status: 0, output: "", errors: ""))
            let lengths = try String(contentsOfFile: folder.path + "/lengths", encoding: .utf8)
            #expect(lengths == "5\n100000\n0\n0\n0\n")
            let names = try FileManager.default.contentsOfDirectory(atPath: folder.path).filter { $0 != "lengths" }
            let found = try names.map { try Data(contentsOf: URL(filePath: folder.path + "/" + $0)) }
            #expect(Set(found) == Set(items.map { Data($0) }))
            await client.close()
        }
    }
}
