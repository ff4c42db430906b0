import ConclaveClient
import ConclaveCore
import TestFixtures
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("What every writer of a setting keeps", .virtual)
struct SettingWriteTests {
    struct Pool: Codable, Equatable {
        var size = 4
        var idle: Double? = 60
    }

    struct Offer: Codable, ConfigurationValue, Equatable {
        var price = 100
        var discount: Int? = 20
        var pool = Pool()
        var tenants = ["eu": Pool()]
    }

    /// The calls that write a whole value at a path that holds one.
    enum Writer: CaseIterable {
        case publish, conditionalPublish, livePublish, trial, update, set, compareAndSet

        func write(_ offer: Offer, at path: String, _ client: ZooKeeperClient) async throws {
            let (shared, value) = (SharedConfiguration<Offer>(client, at: path), SharedValue<Offer>(client, at: path))
            let version = try #require(try await client.exists(path)).version
            switch self {
            case .publish: try await shared.publish(offer)
            case .conditionalPublish: try await shared.publish(offer, expecting: .version(version))
            case .livePublish: try await LiveConfiguration(client, at: path, default: Offer()).shared.publish(offer)
            case .update: try await shared.update { _ in offer }
            case .set: try await value.set(offer)
            case .compareAndSet: #expect(try await value.compareAndSet(offer, expecting: version) != nil)
            case .trial:
                let replica = LiveConfiguration(client, at: path, default: Offer(), as: "a")
                try await until { try await !shared.acknowledgements().isEmpty }
                try await shared.publish(offer, afterTrialOf: .milliseconds(1))
                await replica.close()
            }
        }
    }

    private static func text(at path: String, _ client: ZooKeeperClient) async throws -> String {
        String(decoding: try await client.data(at: path).bytes, as: UTF8.self)
    }

    private static func published<Value: Codable & Sendable>(_ value: Value, over stored: String? = nil) throws
        -> String
    {
        var draft = ConfigurationSet.Draft(content: [:])
        draft.values["key"] = stored.map { Array($0.utf8) }
        try draft.set("key", to: value)
        return String(decoding: draft.values["key"] ?? [], as: UTF8.self)
    }

    @Test("A write keeps unknown fields, stores nil as null, and continues a history", arguments: Writer.allCases)
    func keeps(writer: Writer) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let texts = SharedConfiguration<String>(client, at: live.path, options: .init(historyLimit: 5))
            try await texts.publish(
                #"{"burst":5,"discount":1,"pool":{"idle":1,"size":1,"zone":2},"price":1,"tenants":{}}"#)
            let offer = Offer(price: 9, discount: nil, pool: Pool(idle: nil), tenants: ["eu": Pool(idle: nil)])
            try await writer.write(offer, at: live.path, client)
            let expected =
                #"{"burst":5,"discount":null,"pool":{"idle":null,"size":4,"zone":2},"price":9,"#
                + #""tenants":{"eu":{"idle":null,"size":4}}}"#
            #expect(try await Self.text(at: live.path, client) == expected)
            #expect(try await texts.history().first?.value == expected)
            #expect(try await Self.text(at: live.path + "/history", client) == "limit=5")
            let reader = LiveConfiguration(client, at: live.path, default: Offer())
            try await reader.ready()
            #expect(reader.value == offer)
        }
    }

    @Test(
        "A write refuses to erase the fields of a stored value that does not decode",
        arguments: [Writer.publish, .conditionalPublish, .livePublish, .trial, .set, .compareAndSet])
    func undecodable(writer: Writer) async throws {
        try await Live.run { live in
            let (client, stored) = (try await live.connect(), #"{"burst":5,"price":"high"}"#)
            try await SharedConfiguration<String>(client, at: live.path).publish(stored)
            await #expect(throws: InvalidConfiguration.self) { try await writer.write(Offer(), at: live.path, client) }
            #expect(try await Self.text(at: live.path, client) == stored)
        }
    }

    @Test("A draft repairs a value that does not decode, unless that would erase a field")
    func drafts() throws {
        #expect(
            try Self.published(Pool(idle: nil), over: #"{"idle":{"s":1},"size":"x"}"#) == #"{"idle":null,"size":4}"#)
        #expect(try Self.published(Pool(), over: "nonsense") == #"{"idle":60,"size":4}"#)
        #expect(throws: InvalidConfiguration.self) { try Self.published(Pool(), over: #"{"size":"x","zone":1}"#) }
        #expect(throws: InvalidConfiguration.self) { try Self.published([Pool()], over: #"[{"size":"x","zone":1}]"#) }
    }

    @Test("A first value stores nil as null for every kind of field, but not in lists or hand-written enums")
    func nils() throws {
        struct All: Codable {
            enum Mode: Codable { case on(cap: Int?) }
            var a: Bool?, b: String?, c: Double?, d: Float?, e: Int?, f: Int8?, g: Int16?, h: Int32?, i: Int64?
            var j: Int128?, k: UInt?, l: UInt8?, m: UInt16?, n: UInt32?, o: UInt64?, p: UInt128?, q: Pool?
            var (x, y) = (Mode.on(cap: nil), [Pool(idle: nil)])
        }
        enum Choice: Codable {
            enum Key: CodingKey { case low, high }
            case low, high
            init(from decoder: any Decoder) throws {
                self = try decoder.container(keyedBy: Key.self).contains(.low) ? .low : .high
            }
            func encode(to encoder: any Encoder) throws {
                var fields = encoder.container(keyedBy: Key.self)
                try fields.encodeIfPresent(self == .low ? 1 : nil, forKey: .low)
                try fields.encodeIfPresent(self == .high ? 1 : nil, forKey: .high)
            }
        }
        let nulls = "abcdefghijklmnopq".map { #""\#($0)":null"# }.joined(separator: ",")
        #expect(try Self.published(All()) == #"{\#(nulls),"x":{"on":{"cap":null}},"y":[{"size":4}]}"#)
        #expect(try Self.published(["c": Choice.high]) == #"{"c":{"high":1}}"#)
    }

    @Test("A publication keeps a field that another client adds between its read and its write")
    func race() async throws {
        try await Live.run { live in
            let clients = [try await live.connect(), try await live.connect()]
            let own = SharedConfiguration<Pool>(clients[0], at: live.path)
            try await own.publish(Pool())
            try await withThrowingTaskGroup { group in
                group.addTask { for size in 1...10 { try await own.publish(Pool(size: size, idle: nil)) } }
                for number in 1...10 {
                    try await SharedConfiguration<[String: Int?]>(clients[1], at: live.path).update {
                        ($0 ?? [:]).merging(["new\(number)": number]) { $1 }
                    }
                }
                try await group.waitForAll()
            }
            let all = SharedConfiguration<[String: Int?]>(clients[0], at: live.path)
            #expect(try await all.current(consistency: .latest)?.value.count == 12)
        }
    }

    @Test("A publication replaces a stored value that its type decodes to a fallback, and keeps unknown fields")
    func fallback() async throws {
        struct Access: Codable, ConfigurationValue {
            var roles: [String]
            init(roles: [String]) { self.roles = roles }
            init(from decoder: any Decoder) throws {
                let fields = try decoder.container(keyedBy: CodingKeys.self)
                roles = try fields.decode([String].self, forKey: .roles).filter { $0 != "admin" }
            }
        }
        try await Live.run { live in
            let client = try await live.connect()
            let texts = SharedConfiguration<String>(client, at: live.path)
            for rest in ["", #","zone":1"#] {
                try await texts.publish(#"{"roles":["read","admin"]\#(rest)}"#)
                try await SharedConfiguration<Access>(client, at: live.path).publish(Access(roles: ["read"]))
                #expect(try await Self.text(at: live.path, client) == #"{"roles":["read"]\#(rest)}"#)
            }
        }
    }

    @Test("Concurrent publications through one handle lose no race against each other")
    func concurrent() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let shared = SharedConfiguration<Offer>(client, at: live.path)
            let first = try await shared.publish(Offer()).zxid
            try await withThrowingTaskGroup { group in
                for price in 1...50 { group.addTask { _ = try await shared.publish(Offer(price: price)) } }
                try await group.waitForAll()
            }
            let last = try #require(try await shared.current())
            // A rejected write takes a zxid too. So do other tests, if they share a real server with this one.
            #expect(last.version == 50 && (last.zxid.rawValue - first.rawValue < 100 || !TestClock.isVirtual))
        }
    }

    @Test("A client that may write a value but not read it can still publish")
    func writeOnly() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let shared = SharedConfiguration<Offer>(client, at: live.path)
            try await shared.publish(Offer())
            try await client.setACL(of: live.path, to: [ACL([.write, .admin], for: .anyone)])
            try await shared.publish(Offer(price: 1))
            try await client.setACL(of: live.path, to: .open)
            #expect(try await shared.current()?.value.price == 1)
        }
    }

    @Test("A writer that has not asked for a history publishes a value that is too large for it, and warns")
    func tooLargeForHistory() async throws {
        try await Live.run { live in
            let recorder = ClientRecorder()
            let client = try await live.connect(options: recorder.options)
            try await SharedConfiguration<[UInt8]>(client, at: live.path, options: .init(historyLimit: 3)).publish([1])
            try await SharedValue<[UInt8]>(client, at: live.path).set(Array(repeating: 2, count: 600_000))
            let warnings = recorder.recipes.values.filter { $0.kind == .failed }
            #expect(warnings.map { $0.reason?.hasPrefix("version 1 cannot be added to the history") } == [true])
        }
    }

    @Test("A rollback refuses a history entry, or a value of a set, that was written after its creation")
    func altered() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let shared = SharedConfiguration<String>(client, at: live.path + "/a", options: .init(historyLimit: 5))
            let set = ConfigurationSet(client, at: live.path + "/b")
            for value in ["good", "newer"] {
                try await shared.publish(value)
                try await set.update { try $0.set("key", to: value) }
            }
            for node in ["/a/history/0000000000", "/b/0000000000/key"] {
                try await client.setData(at: live.path + node, to: Array("altered".utf8))
            }
            let errors = [
                await #expect(throws: ZooKeeperError.self) { try await shared.rollBack(to: 0) },
                await #expect(throws: ZooKeeperError.self) { try await set.rollBack(to: 0) },
            ]
            #expect(errors.map { $0?.code } == [.dataInconsistency, .dataInconsistency])
            #expect(try await shared.history().map(\.value) == ["newer"])
            #expect(try await set.current()?.value(of: "key") == "newer")
        }
    }

    @Test("No write that expects the version -1 takes effect", arguments: [0, 3])
    func minusOne(historyLimit: Int) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let shared = SharedConfiguration<Offer>(client, at: live.path, options: .init(historyLimit: historyLimit))
            try await shared.publish(Offer())
            let writes: [() async throws -> Void] = [
                { try await shared.publish(Offer(), expecting: .version(-1)) },
                { try await shared.publish(Offer(), afterTrialOf: .seconds(1), expecting: .version(-1)) },
                { try await shared.rollBack(to: 0, expecting: .version(-1)) },
                { try await SharedConfiguration(client, at: live.path).publish("text", expecting: .version(-1)) },
            ]
            for write in writes { await #expect(throws: ZooKeeperError.self) { try await write() } }
            #expect(try await SharedValue<Int32>(client, at: live.path).compareAndSet(1, expecting: -1) == nil)
            #expect(try await shared.current()?.version == 0)
        }
    }
}
