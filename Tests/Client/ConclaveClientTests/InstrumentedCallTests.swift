import ConclaveClient
import ConclaveCore
import ConclaveServer
import TestFixtures
import TestLanes
import Testing
import VirtualTime

/// How calls and recipe steps are reported to instruments.
@Suite("Instrumented calls", .virtual)
struct InstrumentedCallTests {
    @Test("Instruments see each call begin and end once, with the error that the call throws")
    func errors() async throws {
        let recorder = ClientRecorder()
        try await withLiveClient(recorder) { client in
            let calls: [(String, () async throws -> Void)] = [
                ("create", { try await client.create("/a", [1]) }), ("create", { try await client.create("/a") }),
                ("exists", { _ = try await client.exists("/none") }),
                ("getData", { _ = try await client.data(at: "/none") }),
                ("getData", { _ = try await client.watchData(at: "/a") }),
                ("setData", { try await client.setData(at: "/a", to: [2], version: 9) }),
                ("getChildren", { _ = try await client.children(of: "/") }), ("sync", { try await client.sync() }),
                ("ensurePath", { try await client.ensurePath("/a") }),
                ("transaction", { try await client.transaction([.check("/a"), .delete("/gone"), .delete("/a")]) }),
                ("transaction", { try await client.transaction([.create("/b", nil), .delete("/b")]) }),
                ("read", { _ = try await client.read([.data("/a"), .children("/")]) }),
                ("addWatch", { _ = try await client.watch("/a") }),
            ]
            for (name, call) in calls {
                let count = recorder.ended.values.count
                let error = await LostConnectionTests.error(call)
                #expect(recorder.begun.values.count == count + 1 && recorder.ended.values.count == count + 1)
                #expect(recorder.begun.values.last?.call.name == name)
                #expect(recorder.ended.values.last?.name == name)
                #expect(recorder.ended.values.last?.error == error, "\(name)")
                #expect(recorder.ended.values.last?.error?.message == error?.message)
            }
            #expect(recorder.ended.values.count { $0.error != nil } == 4)
            let transaction = try #require(recorder.begun.values.first { $0.call.name == "transaction" })
            #expect(transaction.call.description == "transaction of 3 operations: /a")
        }
    }

    @Test("Instruments do not see a call that is refused because of its arguments")
    func badArguments() async throws {
        let recorder = ClientRecorder()
        try await withLiveClient(recorder) { client in
            let error = await LostConnectionTests.error { try await client.delete("no path") }
            #expect(error?.code == .badArguments)
            #expect(recorder.begun.values.isEmpty)
        }
    }

    @Test("Instruments see the end of a call that is cancelled, sent or not, or that loses its connection")
    func interrupted() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let recorder = ClientRecorder()
        let (client, peer) = try await server.client { $0.instruments = recorder }
        let task = startTask { await LostConnectionTests.error { _ = try await client.data(at: "/slow") } }
        _ = try await peer.request()
        #expect(recorder.begun.values.count == 1 && recorder.ended.values.isEmpty)
        task.cancel()
        #expect(await task.value?.code == .cancelled)
        #expect(recorder.ended.values.map(\.error?.code) == [.cancelled])
        let late = startTask {
            withUnsafeCurrentTask { $0?.cancel() }
            return await LostConnectionTests.error { try await client.delete("/a") }
        }
        #expect(await late.value?.code == .cancelled)
        #expect(recorder.ended.values.map(\.error?.code) == [.cancelled, .cancelled])
        async let lost = LostConnectionTests.error { try await client.delete("/b") }
        _ = try await peer.request()
        peer.cut()
        #expect(await lost?.code == .connectionLoss)
        #expect(recorder.ended.values.map(\.error?.code) == [.cancelled, .cancelled, .connectionLoss])
        #expect(recorder.begun.values.count == 3)
    }

    @Test("Instruments see a call begin with its caller's task-local values")
    func taskLocals() async throws {
        let recorder = ClientRecorder()
        try await withLiveClient(recorder) { client in
            try await ClientRecorder.$span.withValue("request 7") { _ = try await client.exists("/") }
            _ = try await client.exists("/")
            #expect(recorder.begun.values.map(\.span) == ["request 7", nil])
        }
    }

    // MARK: Recipes

    @Test("A recipe step runs inside the instruments' wrapper, and returns its body's result or throws its error")
    func steps() async throws {
        let recorder = ClientRecorder()
        try await withLiveClient(recorder) { client in
            let step = RecipeStep(.wait, of: "lock", at: "/locks/a")
            let number = try await client.within(step) { () async throws(ZooKeeperError) -> Int in
                _ = try await client.exists("/")
                return 7
            }
            #expect(number == 7)
            #expect(recorder.begun.values.map(\.span) == ["lock wait"])
            let error = await LostConnectionTests.error {
                try await client.within(step) { () async throws(ZooKeeperError) in try await client.delete("/none") }
            }
            #expect(error?.code == .noNode)
            #expect(recorder.steps.values.map(\.step) == [step, step])
            #expect(recorder.steps.values.map { $0.error == nil } == [true, false])
            client.tell(RecipeEvent(.granted, of: "lock", at: "/locks/a"))
            #expect(recorder.recipes.values.map(\.kind) == [.granted])
        }
    }

    @Test(
        "A recipe step's body runs exactly once, even if the instruments skip it or call it repeatedly",
        arguments: [0, 1, 3])
    func workIsDoneOnce(times: Int) async throws {
        struct Odd: ClientInstruments {
            let times: Int

            func within(_ step: RecipeStep, _ body: @Sendable () async -> (any Error)?) async {
                for _ in 0..<times { _ = await body() }
            }
        }
        try await withLiveClient(Odd(times: times)) { client in
            let done = Heard<Int>()
            await client.within(RecipeStep(.hold, of: "lock", at: "/a")) { done.put(1) }
            #expect(done.values == [1])
        }
    }

    @Test("Without instruments, a recipe step runs its body and never builds the step's description")
    func withoutInstruments() async throws {
        try await withLiveClient(nil) { client in
            let made = Heard<Int>()
            func step() -> RecipeStep {
                made.put(1)
                return RecipeStep(.hold, of: "lock", at: "/a")
            }
            #expect(await client.within(step()) { 3 } == 3)
            #expect(made.values.isEmpty)
        }
    }

    private func withLiveClient(
        _ instruments: (any ClientInstruments)?, _ body: (ZooKeeperClient) async throws -> Void
    ) async throws {
        try await TestServer.run { server in
            try await withZooKeeperClient(
                connectedTo: server.connectString, options: .init(instruments: instruments), body)
        }
    }
}
