import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Command channels", .virtual)
struct CommandChannelTests {
    /// A client that notes what it is given.
    static func start(
        _ name: String, _ client: ZooKeeperClient, at path: String, _ done: Shared<[String]>,
        from start: CommandChannel.Start = .oldest
    ) -> Task<Void, any Error> {
        let channel = CommandChannel(client, at: path)
        return startTask {
            try await channel.run(as: name, startingAt: start) { command in
                done.change { $0.append(command.text) }
                return CommandOutcome("\(name) did \(command.text)")
            }
        }
    }

    /// Returns when a client is known: only then a command waits for it.
    static func waitUntilKnown(_ name: String, _ channel: CommandChannel) async throws {
        try await until { try await channel.clients().contains(where: { $0.name == name }) }
    }

    static func waitUntilComplete(_ number: Int32, _ channel: CommandChannel) async throws -> CommandChannel.Status {
        var last: CommandChannel.Status?
        for try await status in channel.progress(of: number) { last = status }
        return try #require(last)
    }

    @Test(
        "Every client runs every command in order, and the status shows which clients have yet to acknowledge",
        .alsoOnSockets)
    func life() async throws {
        try await Live.run { live in
            let console = CommandChannel(try await live.connect(), at: live.path)
            let (a, b) = (Shared<[String]>([]), Shared<[String]>([]))
            let first = Self.start("a", try await live.connect(), at: live.path, a)
            let leaving = try await live.connect()
            let second = Self.start("b", leaving, at: live.path, b)
            try await until { try await console.clients().count == 2 }
            var numbers: [Int32] = []
            for number in 0..<20 { numbers.append(try await console.publish("c\(number)")) }
            #expect(numbers == (0..<20).map { Int32($0) })
            let status = try await Self.waitUntilComplete(19, console)
            #expect(status.acknowledged.map(\.client) == ["a", "b"])
            #expect(status.acknowledged.map(\.result?.text) == ["a did c19", "b did c19"])
            #expect(a.value == (0..<20).map { "c\($0)" } && b.value == a.value)
            second.cancel()
            _ = await second.result
            // A cancelled run waits only briefly for the removal of its member node.
            await leaving.cleaner.waitUntilIdle()
            let last = try await console.publish("alone")
            try await until { try await console.status(of: last)?.acknowledged.count == 1 }
            let pending = try #require(try await console.status(of: last)).pending
            #expect(pending == [.init(client: "b", isOnline: false, hasStarted: false)])
            // Back under its name, it goes on where it was.
            let again = Self.start("b", try await live.connect(), at: live.path, b)
            #expect(try await Self.waitUntilComplete(last, console).isComplete)
            #expect(b.value.count == 21 && b.value.last == "alone")
            for task in [first, again] { task.cancel() }
            for task in [first, again] { _ = await task.result }
        }
    }

    @Test("A handler that throws is acknowledged as failed, and a handler's writes commit with its acknowledgement")
    func outcomes() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let channel = CommandChannel(client, at: live.path + "/c")
            try await channel.publish("throw")
            try await channel.publish("write")
            struct Problem: Error, CustomStringConvertible { let description = "no luck" }
            let path = live.path
            let run = startTask {
                try await channel.run(as: "a", startingAt: .oldest) { command in
                    guard command.text == "write" else { throw Problem() }
                    return CommandOutcome("written", operations: [.create(path + "/effect", [1])])
                }
            }
            try await Self.waitUntilKnown("a", channel)
            #expect(
                try await Self.waitUntilComplete(0, channel).acknowledged.first?.result
                    == CommandChannel.Reply("no luck", failed: true))
            _ = try await Self.waitUntilComplete(1, channel)
            #expect(try await client.data(at: path + "/effect").bytes == [1])
            let acknowledgement = try await client.exists(channel.clientsPath + "/a")
            #expect(try await client.exists(path + "/effect")?.czxid == acknowledgement?.mzxid)
            run.cancel()
            _ = await run.result
        }
    }

    @Test(
        "An interrupted command is repeated, and a cancelled handler acknowledges it only if its result is explicit",
        arguments: [true, false])
    func repeated(isExplicit: Bool) async throws {
        try await Live.run { live in
            let console = CommandChannel(try await live.connect(), at: live.path)
            try await console.publish("x")
            let client = try await live.connect()
            let begun = OneShot<Void>()
            let dying = startTask {
                try await CommandChannel(client, at: live.path).run(as: "a", startingAt: .oldest) { command in
                    #expect(!command.isRepeated)
                    begun.fire(())
                    try await OneShot<Void>().wait()
                    return CommandOutcome()
                }
            }
            try await begun.wait()
            #expect(try await console.status(of: 0)?.pending == [.init(client: "a", isOnline: true, hasStarted: true)])
            async let poked: Void = Live.poke(client)
            try await Live.expire(client)
            await poked
            await #expect(throws: ZooKeeperError.self) { try await dying.value }
            let task = OneShot<Task<Void, any Error>>()
            var next = CommandChannel(try await live.connect(), at: live.path)
            next.trustsCancelledHandler = isExplicit
            let last = startTask { [next] in
                try await next.run(as: "a") { command in
                    #expect(command.isRepeated && command.text == "x")
                    try await task.wait().cancel()
                    return CommandOutcome("in the end")
                }
            }
            task.fire(last)
            try await last.value
            let status = try #require(try await console.status(of: 0))
            #expect(status.acknowledged.map(\.result?.text) == (isExplicit ? ["in the end"] : []))
        }
    }

    @Test("A new client that starts at the next command skips the commands published earlier")
    func newcomer() async throws {
        try await Live.run { live in
            let channel = CommandChannel(try await live.connect(), at: live.path)
            try await channel.publish("old")
            let done = Shared<[String]>([])
            let run = Self.start("a", try await live.connect(), at: live.path, done, from: .next)
            try await Self.waitUntilKnown("a", channel)
            _ = try await Self.waitUntilComplete(try await channel.publish("new"), channel)
            #expect(done.value == ["new"])
            run.cancel()
            _ = await run.result
        }
    }

    @Test("A command that is withdrawn at any step is skipped or run once, and does not block the next command")
    func withdrawn() async throws {
        try await Live.run { live in
            let console = CommandChannel(try await live.connect(), at: live.path)
            let client = try await live.connect()
            for step in 1... {
                let done = Shared<[String]>([])
                let number = try await console.publish("withdrawn")
                let trigger = StepTrigger(at: step) { _ = try? await console.withdraw(number) }
                let running = trigger.observeTask { Self.start("a", client, at: live.path, done) }
                try await Self.waitUntilKnown("a", console)
                _ = try await Self.waitUntilComplete(try await console.publish("last"), console)
                running.cancel()
                _ = await running.result
                #expect(done.value == ["last"] || done.value == ["withdrawn", "last"], "step \(step)")
                guard trigger.hasFired else { break }
            }
        }
    }

    @Test("A refused handler operation ends a command client's run, but an oversized result is replaced by a note")
    func refusals() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let channel = CommandChannel(client, at: live.path + "/c")
            try await channel.publish("long")
            try await channel.publish("wrong")
            let (missing, record) = (live.path + "/missing", live.path + "/c/clients/a")
            await #expect(throws: ZooKeeperError(.noNode, path: missing)) {
                try await channel.run(as: "a", startingAt: .oldest) { command in
                    guard command.text == "long" else { return CommandOutcome(operations: [.delete(missing)]) }
                    return CommandOutcome(String(repeating: "x", count: 2_000_000))
                }
            }
            #expect(
                try await channel.status(of: 0)?.acknowledged.first?.result?.text.hasPrefix("a result of 2") == true)
            #expect(try await channel.status(of: 1)?.acknowledged.isEmpty == true)
            // Another process under this name would have written the record too.
            await #expect(throws: ZooKeeperError(.badVersion, path: record)) {
                try await channel.run(as: "a") { command in
                    #expect(command.isRepeated)
                    try await client.setData(at: record, to: try await client.data(at: record).bytes)
                    return CommandOutcome()
                }
            }
        }
    }

    @Test("A client runs each command exactly once when a reply is lost at any step")
    func lostConnections() async throws {
        try await Live.run { live in
            let relay = try Relay()
            defer { relay.stop() }
            let console = CommandChannel(try await live.connect(), at: live.path)
            let done = Shared<[String]>([])
            var expected: [String] = []
            for step in 1... {
                let client = try await live.connect(to: relay.connectString)
                let trigger = StepTrigger(at: step) { relay.loseNextAnswer() }
                let running = trigger.observeTask { Self.start("a", client, at: live.path, done) }
                try await Self.waitUntilKnown("a", console)
                expected.append("c\(step)")
                let number = try await console.publish("c\(step)")
                let status = try await Self.waitUntilComplete(number, console)
                #expect(status.acknowledged.count == 1, "step \(step)")
                running.cancel()
                _ = await running.result
                #expect(done.value == expected, "step \(step)")
                guard trigger.hasFired else { break }
            }
        }
    }

    @Test("A command is published once if a reply is lost at any step, and not at all if publish throws cancelled")
    func publishing() async throws {
        try await Live.run { live in
            let (client, relay) = try await LostConnectionTests.relayed(live)
            defer { relay.stop() }
            let watching = CommandChannel(try await live.connect(), at: live.path)
            var count = 0
            for step in 1... {
                let channel = CommandChannel(client, at: live.path)
                let trigger = StepTrigger(at: step) { relay.loseNextAnswer() }
                try await trigger.observe { _ = try await channel.publish("p\(step)") }
                count += 1
                #expect(try await watching.statuses().map(\.data).count == count, "step \(step)")
                guard trigger.hasFired else { break }
            }
            for step in 1... {
                let channel = CommandChannel(client, at: live.path)
                let task = OneShot<Task<Void, any Error>>()
                let trigger = StepTrigger(at: step) { try? await task.wait().cancel() }
                let attempt = startTask {
                    do {
                        try await trigger.observe { _ = try await channel.publish("q\(step)") }
                        return
                    } catch let error as ZooKeeperError where error.code == .cancelled {
                        await channel.waitUntilClean()
                        throw error
                    }
                }
                task.fire(attempt)
                if case .success = await attempt.result { count += 1 }
                await channel.waitUntilClean()
                #expect(try await watching.statuses().count == count, "cancelled at step \(step)")
                guard trigger.hasFired else { break }
            }
        }
    }

    @Test("A channel prunes old commands, and tells a late client how many it has missed")
    func retention() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let channel = CommandChannel(client, at: live.path, keeping: 3)
            let done = Shared<[String]>([])
            let run = Self.start("a", try await live.connect(), at: live.path, done)
            try await Self.waitUntilKnown("a", channel)
            for number in 0..<100 { try await channel.publish("c\(number)") }
            _ = try await Self.waitUntilComplete(99, channel)
            await channel.waitUntilClean()
            // The hundredth has removed all but three.
            #expect(try await channel.statuses().map(\.number) == [97, 98, 99])
            #expect(try await channel.prune(keeping: 1) == 2)
            #expect(try await channel.withdraw(99))
            #expect(try await !channel.withdraw(99))
            run.cancel()
            _ = await run.result
            try await channel.publish("new")
            let missed = Shared<[Int]>([])
            let late = startTask {
                try await CommandChannel(client, at: live.path).run(as: "late", startingAt: .oldest) { command in
                    missed.change { $0.append(command.missed) }
                    return CommandOutcome()
                }
            }
            try await until { !missed.value.isEmpty }
            #expect(missed.value == [100])
            late.cancel()
            _ = await late.result
            #expect(try await channel.forget("a"))
            #expect(try await channel.clients().map(\.name) == ["late"])
        }
    }

    @Test("Withdrawing a command whose node cannot be deleted throws notEmpty instead of retrying forever")
    func stuckCommand() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let channel = CommandChannel(client, at: live.path)
            let number = try await channel.publish("a")
            let name = try #require(try await channel.commands().first).text
            try await client.ensurePath(live.path + "/commands/\(name)/client/below")
            let error = await #expect(throws: ZooKeeperError.self) { try await channel.withdraw(number) }
            #expect(error?.code == .notEmpty)
        }
    }
}

extension StepTrigger {
    /// Starts a task under the trigger.
    func observeTask(_ start: () -> Task<Void, any Error>) -> Task<Void, any Error> {
        ClientStep.$observer.withValue({ [self] _ in await step() }) { start() }
    }
}
