import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@Suite("Pipelined requests", .virtual)
struct PipelineTests {
    @Test("Pipelined requests see the effects of earlier ones, and each fails independently")
    func order() async throws {
        try await Live.run { live in
            var pipeline = Pipeline(try await live.connect())
            let early = pipeline.watchExists(live.path)
            pipeline.provide(live.path, mode: .persistent, acl: .open)
            let twice = pipeline.create(live.path, [], mode: .persistent, acl: .open)
            let bad = pipeline.exists("no path")
            let child = pipeline.create(live.path + "/a", [7], mode: .ephemeral, acl: .open)
            let (names, data) = (pipeline.names(below: live.path), pipeline.data(at: live.path + "/a"))
            await pipeline.send(.soon)
            #expect(try await data.value().bytes == [7])
            #expect(try await names.value().names == ["a"])
            #expect(try await child.value().path == live.path + "/a")
            #expect(twice.refusal == .nodeExists)
            #expect(await #expect(throws: ZooKeeperError.self) { try await bad.value() }?.code == .badArguments)
            // The event of a change is there before an answer that shows it.
            #expect(try await early.value().change.event?.kind == .created)
        }
    }

    @Test("A listing of the newest children omits only older children, and still reports the full child count")
    func newest() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            try await client.ensurePath(live.path)
            for name in ["d", "a", "c"] { try await client.create("\(live.path)/\(name)") }
            // These two are equally old.
            try await client.transaction(["y", "x"].map { .create("\(live.path)/\($0)", []) })
            try await client.create(live.path + "/b")
            let all: Set = ["a", "b", "c", "d", "x", "y"]
            for (count, expected) in [(1, ["b"]), (2, ["b"]), (3, ["b", "x", "y"]), (6, all), (7, all)]
                as [(Int32, Set<String>)]
            {
                var pipeline = Pipeline(client)
                let listing = pipeline.names(below: live.path, .newest(count))
                await pipeline.send()
                let children = try await listing.value()
                #expect(Set(children.names) == (client.confirmsPings ? expected : all))
                #expect(children.stat.numChildren == 6)
            }
        }
    }

    @Test("A pipeline sends nothing from a cancelled task, and leaves no watch for a reply that is never read")
    func dropped() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let code = await startTask {
                withUnsafeCurrentTask { $0?.cancel() }
                var pipeline = Pipeline(client)
                let made = pipeline.create(live.path, [], mode: .persistent, acl: .open)
                await pipeline.send()
                return await #expect(throws: ZooKeeperError.self) { try await made.value() }?.code
            }.value
            #expect(code == .cancelled)
            await startTask {
                var pipeline = Pipeline(client)
                _ = pipeline.watchExists(live.path)
                await pipeline.send()
            }.value
            #expect(try await client.exists(live.path) == nil)
            #expect(client.driver.load == (0, 0, 0))
        }
    }
}
