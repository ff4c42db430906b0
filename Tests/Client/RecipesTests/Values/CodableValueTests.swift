import ConclaveClient
import ConclaveCore
import Foundation
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Codable and Date values in recipes", .virtual)
struct CodableValueTests {
    private struct Plain: Codable, Equatable {
        let b: Int
        let a: String
    }

    private struct Own: Codable, Equatable, QueueItem, ConfigurationValue {
        init() {}
        init(queueBytes bytes: [UInt8]) {}
        init(configurationBytes bytes: [UInt8]) {}
        func queueBytes() -> [UInt8] { [1] }
        func configurationBytes() -> [UInt8] { [2] }
    }

    /// In generic code, which knows of no conformance.
    private func check<Value: Codable & Sendable & Equatable>(
        _ value: Value, isItem item: some Sequence<UInt8>, configuration: [UInt8]? = nil, _ client: ZooKeeperClient,
        _ root: String
    ) async throws {
        let (path, configuration) = (root + "/" + LiveServer.uniqueName(), configuration ?? Array(item))
        let queue = DistributedQueue<Value>(client, at: path + "/queue")
        try await queue.put(value)
        #expect(try await queue.list().map(\.bytes) == [Array(item)])
        #expect(try await queue.take() == value)

        try await SharedConfiguration<Value>(client, at: path + "/value").publish(value)
        #expect(try await client.data(at: path + "/value").bytes == configuration)
        #expect(try await SharedValue<Value>(client, at: path + "/value").get()?.value == value)

        let snapshot = try await ConfigurationSet(client, at: path + "/set").update { try $0.set("key", to: value) }
        #expect(snapshot.values["key"] == configuration)
        #expect(try snapshot.value(of: "key") == value)
    }

    @Test("A Codable value is stored as JSON unless its type has its own encoding for queues or for configurations")
    func forms() async throws {
        try await Live.run { live in
            let (client, path) = (try await live.connect(), live.path)
            try await check(Plain(b: 1, a: "/"), isItem: #"{"a":"/","b":1}"#.utf8, client, path)
            try await check(true, isItem: "true".utf8, client, path)
            try await check(7, isItem: "7".utf8, client, path)
            try await check(0.5, isItem: "0.5".utf8, client, path)
            try await check(["a": [1]], isItem: #"{"a":[1]}"#.utf8, client, path)
            try await check(Data([0, 255]), isItem: [0, 255], client, path)
            try await check([UInt8]([0, 255]), isItem: [0, 255], client, path)
            try await check("text", isItem: "text".utf8, client, path)
            try await check(Int32(7), isItem: "7".utf8, configuration: [0, 0, 0, 7], client, path)
            try await check(Own(), isItem: [1], configuration: [2], client, path)
        }
    }

    /// A type that cannot be `Codable`, such as a message of another module.
    private struct Opaque: Equatable, QueueItem, ConfigurationValue {
        let bytes: [UInt8]

        init(queueBytes bytes: [UInt8]) { self.bytes = bytes }
        init(configurationBytes bytes: [UInt8]) { self.bytes = bytes }
        func queueBytes() -> [UInt8] { bytes }
        func configurationBytes() -> [UInt8] { bytes }
    }

    @Test("A type with its own conversions need not be Codable", .alsoOnSockets)
    func opaque() async throws {
        try await Live.run { live in
            let (client, value) = (try await live.connect(), Opaque(queueBytes: [0, 9]))
            try await PriorityQueue(client, at: live.path + "/queue").put(value, priority: 1)
            #expect(try await DistributedQueue<Opaque>(client, at: live.path + "/queue").take() == value)
            try await SharedValue(client, at: live.path + "/value").set(value)
            let setting = LiveConfiguration(client, at: live.path + "/value", default: Opaque(queueBytes: []))
            try await setting.ready()
            #expect(setting.value == value)
        }
    }

    @Test("Data that looks like JSON is published as it is, and replaces all of the stored value")
    func jsonInData() async throws {
        try await Live.run { live in
            let value = SharedConfiguration<Data>(try await live.connect(), at: live.path)
            for text in [#"{"a": 1, "b": null}"#, #"{ "c": 2 } // new"#] {
                try await value.publish(Data(text.utf8))
                #expect(try await value.current()?.value == Data(text.utf8))
            }
        }
    }

    private struct Stock: AgreementParticipant {
        let committed = Heard<Plain>()

        func prepare(_ change: ProposedChange<Plain>) {}
        func commit(_ change: ProposedChange<Plain>) { committed.put(change.value) }
        func abort(_ change: ProposedChange<Plain>) {}
    }

    @Test("An agreement commits a change of a plain Codable type")
    func change() async throws {
        try await Live.run { live in
            let (orders, stock) = (Agreement<Plain>(try await live.connect(), at: live.path), Stock())
            async let decision = orders.propose(
                Plain(b: 1, a: "x"), id: "1", to: ["stock"], timeout: .seconds(120))
            try await orders.participate(as: "stock", stock) { await stock.committed.until { !$0.isEmpty } }
            #expect(try await decision == .committed && stock.committed.values == [Plain(b: 1, a: "x")])
        }
    }

    @Test("Delay queues and timetables accept Date values, and a queue clamps infinite and NaN dates")
    func dates() async throws {
        try await Live.run { live in
            let queue = DelayQueue<Int>(try await live.connect(), at: live.path + "/queue")
            for seconds in [1.2345, -.infinity, .infinity, .nan] {
                try await queue.put(1, due: Date(timeIntervalSince1970: seconds))
            }
            let entries = try await queue.list()
            #expect(entries.map(\.rank) == [0, 1_235, .max, .max])
            #expect(
                entries.allSatisfy {
                    Int64(($0.sinceDate.timeIntervalSince1970 * 1_000).rounded()) == $0.sinceMilliseconds
                })
            #expect(
                try Timetable("0 3 * * *").next(after: Date(timeIntervalSince1970: 0))
                    == Date(timeIntervalSince1970: 10_800))
        }
    }
}
