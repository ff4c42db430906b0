import ConclaveClient
import ConclaveCore
import Foundation
import Testing

@testable import Recipes

@Suite("Settings that people type")
struct TypedSettingTests {
    struct Pool: Codable, Equatable {
        var size = 1
        var idle: Int?
    }

    struct Host: Codable, Equatable {
        var port: UInt16
        var weight: Int?
    }

    enum Level: String, Codable { case low }

    struct Shop: Codable, ConfigurationValue, Equatable {
        var maxRate = 1
        var minRate: Int?
        var pool = Pool()
        var hosts: [Host] = []
        var tenants: [String: Pool] = [:]
        var timeout = Duration.seconds(1)
        var level = Level.low
    }

    /// Returns what a live setting reads, and its warning.
    private static func read<Value: ConfigurationValue>(_ text: String, _ fallback: Value = Shop()) -> (
        value: Value?, warning: String?
    ) {
        do {
            let result = try ValueCoding.configuration.withDefault(fallback).decodeWithSlips(Array(text.utf8), in: "/n")
            return (result.value, result.slips)
        } catch {
            return (nil, error.descriptionForEvents)
        }
    }

    enum Damage: CaseIterable { case letter, letterCase, depth, repetition, quotes, comma }

    @Test(
        "A damaged setting gives the intended value, or a warning that names the place and no value",
        arguments: Damage.allCases)
    func damaged(_ damage: Damage) throws {
        var random = SeededRandom(seed: 80)
        let (parents, keys) = (
            ["", "pool.", "hosts[0]."], [["maxRate", "minRate"], ["size", "idle"], ["port", "weight"]]
        )
        func text(_ objects: [[String]]) -> String {
            let parts = objects.map { $0.joined(separator: "\n") }
            return "{\(parts[0])\n\"pool\": {\(parts[1])},\n\"hosts\": [{\(parts[2])}]}"
        }
        for _ in 0..<100 {
            let order = keys.map { $0.shuffled(using: &random) }
            var objects = order.map { $0.map { "\"\($0)\": \(7_770 + random.next() % 9)," } }
            let intended = Self.read(text(objects))
            try #require(intended.value != nil && intended.warning == nil)
            let (object, index) = (Int(random.next() % 3), Int(random.next() % 2))
            let (key, line) = (order[object][index], objects[object][index])
            var place = "\"\(parents[object])\(key)\""
            switch damage {
            case .letter, .letterCase:
                var letters = Array(key.utf8)
                let position = Int.random(in: letters.indices, using: &random)
                letters[position] =
                    damage == .letter ? .random(in: 0x61...0x7A, using: &random) : letters[position] ^ 0x20
                objects[object][index] = line.replacing(key, with: String(decoding: letters, as: UTF8.self))
            case .depth:
                objects[object].remove(at: index)
                objects[(object + 1 + Int(random.next() % 2)) % 3].append(line)
            case .repetition:
                objects[object].insert("\"\(key)\": 7779,", at: index)
                place = "\"\(key)\" is repeated at line \(object * 2 + index + 2), column 1"
            case .quotes: objects[object][index] = line.replacing(": ", with: ": \"").replacing(",", with: "\",")
            case .comma:
                objects[object][index].removeLast()
                place = "at line \(object * 2 + index + 2), column 1"
            }
            let (value, warning) = Self.read(text(objects))
            #expect(value == intended.value || warning?.contains(place) == true, "\(text(objects)): \(warning ?? "")")
            #expect(warning?.contains("777") != true)
        }
    }

    @Test("An update and a merge patch leave every untouched value spelt as it was")
    func spelling() throws {
        struct Sale: Codable, Hashable {
            var rank: Int
            var ends: Date
            var length: Duration
            var price: Double
            var note: String
            var days: Set<Date>
        }
        struct Sales: Codable, ConfigurationValue, Equatable {
            var list: [Sale] = []
            var set: Set<Sale> = []
            var waits: [Double: Duration] = [:]
            var rate = 1
        }
        func values(_ rank: Int) -> [String] {
            [
                "\"203\(rank)-03-01T09:30+01:00\"", "\"\(rank)h30m\"", "\(rank).50e0", #""\u00e9\/\#(rank)""#,
                "[\"204\(rank)-01-01\",\"204\(rank)-02-01\"]",
            ]
        }
        func sales(_ ranks: Range<Int>) -> String {
            ranks.map { rank in
                let fields = zip(["ends", "length", "price", "note", "days"], values(rank)).map { "\"\($0)\": \($1)" }
                return "{\"rank\": \(rank), \(fields.joined(separator: ", "))}"
            }.joined(separator: ", ")
        }
        let stored = Array(
            #"{"list": [\#(sales(0..<4))], "set": [\#(sales(4..<7))], "waits": [1, "7s", 2, "8s"]}"#.utf8)
        let coding = try ValueCoding.configuration.withDefault(Sales())
        var random = SeededRandom(seed: 81)
        for _ in 0..<40 {
            let old = try coding.value(stored)
            var new = old
            for _ in 0...random.next() % 3 {
                let index = Int.random(in: new.list.indices, using: &random)
                switch random.next() % 6 {
                case 0: new.list[index].rank += 10
                case 1: new.list.remove(at: index)
                case 2: new.list.shuffle(using: &random)
                case 3: new.set = new.set.filter { $0.rank != 4 + index }
                case 4: new.waits[3] = .seconds(index)
                default: new.rate += 1
                }
            }
            let encoded = try coding.encode(new, replacing: coding.bytes(old), storedAs: stored, in: "/n")
            let updated = try coding.forOtherDefaults(
                encoded, of: new, replacing: old, encodedAs: coding.bytes(old), storedAs: stored)
            #expect(try coding.value(updated) == new)
            let key = ["rate", "new", "set"][Int(random.next() % 3)]
            let merged = try #require(JSONTree(updated)).merging(
                .object([Array(key.utf8): key == "set" ? .null : .array([])]))
            for (bytes, kept) in [
                (updated, new.list + new.set), (merged.bytes, new.list + (key == "set" ? [] : Array(new.set))),
            ] {
                let text = String(decoding: bytes, as: UTF8.self)
                let expected = kept.flatMap { values($0.rank % 10) } + [#"1,"7s""#, #"2,"8s""#]
                #expect(expected.filter { !text.contains($0) } == [], "\(text)")
            }
        }
    }

    @Test("Adding or removing a field causes no warning, also beside a nil field and a constant")
    func deploy() throws {
        struct Old: Codable, ConfigurationValue {
            enum CodingKeys: CodingKey { case format, minRate }
            let format = 1
            var minRate: Int?
        }
        struct New: Codable, ConfigurationValue {
            enum CodingKeys: CodingKey { case format, minRate, maxRate }
            let format = 1
            var minRate: Int?
            var maxRate = 2
        }
        for bytes in [try Old().configurationBytes(), try New().configurationBytes()] {
            let text = String(decoding: bytes, as: UTF8.self)
            #expect(Self.read(text, Old()).warning == nil && Self.read(text, New()).warning == nil)
        }
    }

    @Test(
        "A warning names the field and its type, but neither a value nor the key of a dictionary",
        arguments: [
            (#"{"hosts":[{"port":77777}]}"#, #""hosts[0].port" is not a valid UInt16"#),
            (#"{"maxRate":777.5}"#, #""maxRate" is not a valid Int"#),
            (#"{"level":"777"}"#, #""level" is not a valid Level"#),
            (#"{"pool":777}"#, #""pool" is not of the type Pool"#),
            (#"{"timeout":777}"#, "is not a Duration"), (#"{"timeout":"777"}"#, "is not a Duration"),
            (
                #"{"tenants":{"777":{"size":1,"Idle":1}}}"#,
                #"reads "tenants.*.Idle", and no value is given for "tenants.*.idle""#
            ),
            (#"{"tenants":{"777":{"size":1},"777":{}}}"#, "a key is repeated at line 1, column 30"),
            (#"{"shop":{"maxRate":777}}"#, #"nothing reads "shop""#),
            (String(repeating: "[", count: 100_000), "the nesting exceeds 128 levels"),
        ].map(Refusal.init))
    func warnings(_ refusal: Refusal) throws {
        let warning = try #require(Self.read(refusal.text).warning)
        #expect(warning.contains(refusal.testDescription) && !warning.contains("777"))
    }

    struct Refusal: CustomTestStringConvertible { let text, testDescription: String }

    @Test("A setting may have comments and durations with a unit, and is written as Foundation reads it")
    func durations() throws {
        let shop = try #require(Self.read("// why\n{\"timeout\": /* short */ \"1m250ms\"}").value)
        #expect(shop.timeout == .milliseconds(60_250))
        #expect(try JSONDecoder().decode(Shop.self, from: Data(shop.configurationBytes())) == shop)
    }

    @Test("A default does not alter a stored time zone, and supplies a 128-bit integer")
    func foundationTypes() {
        struct Office: Codable, ConfigurationValue {
            var zone = TimeZone.autoupdatingCurrent
            var total = Int128.max
        }
        let (office, warning) = Self.read(#"{"zone":{"identifier":"Asia/Kathmandu"}}"#, Office())
        #expect(office?.zone == TimeZone(identifier: "Asia/Kathmandu") && office?.total == .max && warning == nil)
    }

    @Test("A type with its own conversions gets nested defaults, comments and warnings")
    func ownConversions() {
        struct Snake: Codable, ConfigurationValue {
            var mainPool = Pool(size: 4, idle: 30)
            init() {}
            init(configurationBytes bytes: [UInt8]) throws {
                let decoder = JSONDecoder()
                decoder.keyDecodingStrategy = .convertFromSnakeCase
                self = try decoder.decode(Self.self, from: Data(bytes))
            }
            func configurationBytes() throws -> [UInt8] {
                let encoder = JSONEncoder()
                encoder.keyEncodingStrategy = .convertToSnakeCase
                return Array(try encoder.encode(self))
            }
        }
        let (snake, warning) = Self.read(#"{"main_pool":{"size":3}} // why"#, Snake())
        #expect(snake?.mainPool == Pool(size: 3, idle: 30) && warning == nil)
        #expect(Self.read(#"{"main_pool":{"sise":3}}"#, Snake()).warning?.contains("main_pool.sise") == true)
        #expect(Self.read(#"{"main_pool" 1}"#, Snake()).warning?.contains("line 1, column 14") == true)
    }

    @Test("An update does not confuse entries whose lists differ only in their order")
    func permutedLists() throws {
        let (coding, stored) = (
            ValueCoding<[Double: [String]]>.typedJSON, Array(#"[1.0,["a","b"],2.0,["b","a"]]"#.utf8)
        )
        for known in [#"[1,["a","b"],2,["b","a"]]"#, #"[2,["b","a"],1,["a","b"]]"#] {
            let new = [1.0: ["a", "b"], 2: ["b", "a"], 3: []]
            #expect(
                try coding.value(coding.encode(new, replacing: Array(known.utf8), storedAs: stored, in: "/n")) == new)
        }
    }

    @Test("A default supplies its fields without ever being decoded, whatever type of key its encoder uses")
    func defaultIsNotDecoded() throws {
        struct AnyKey: CodingKey {
            let stringValue: String
            var intValue: Int? { nil }
            init(stringValue: String) { self.stringValue = stringValue }
            init?(intValue: Int) { nil }
        }
        struct Service: Codable, ConfigurationValue {
            var url = "", pool = Pool(size: 4, idle: 30)
            init() {}
            init(from decoder: any Decoder) throws {
                let fields = try decoder.container(keyedBy: AnyKey.self)
                url = try fields.decode(String.self, forKey: AnyKey(stringValue: "url"))
                #expect(!url.isEmpty, "the default has been decoded")
                pool = try fields.decode(Pool.self, forKey: AnyKey(stringValue: "pool"))
            }
            func encode(to encoder: any Encoder) throws {
                var fields = encoder.container(keyedBy: AnyKey.self)
                try fields.encode(url, forKey: AnyKey(stringValue: "url"))
                try fields.encode(pool, forKey: AnyKey(stringValue: "pool"))
            }
        }
        #expect(Self.read(#"{"url":"u"}"#, Service()).value?.pool == Service().pool)
        #expect(Self.read(#"{"url":"u","pool":{"idle":1}}"#, Service()).value?.pool == Pool(size: 4, idle: 1))
    }

    @Test("An enum inside a wrapper gains no case from the default")
    func wrappedEnum() {
        enum Mode: Codable, Equatable { case on(rate: Int), off }
        struct Wrapper: Codable, ConfigurationValue {
            var mode = Mode.on(rate: 1)
            init() {}
            init(from decoder: any Decoder) throws { mode = try Mode(from: decoder) }
            func encode(to encoder: any Encoder) throws { try mode.encode(to: encoder) }
        }
        #expect(Self.read(#"{"off":{}}"#, Wrapper()).value?.mode == .off)

        enum Source: Codable, Equatable {
            case file(Pool), cloud(Pool)
            enum Keys: CodingKey { case file, cloud }
            init(from decoder: any Decoder) throws {
                let fields = try decoder.container(keyedBy: Keys.self)
                let file = try fields.decodeIfPresent(Pool.self, forKey: .file)
                self = try file.map(Self.file) ?? .cloud(fields.decode(Pool.self, forKey: .cloud))
            }
            func encode(to encoder: any Encoder) throws {
                var fields = encoder.container(keyedBy: Keys.self)
                if case .file(let pool) = self { try fields.encode(pool, forKey: .file) }
                if case .cloud(let pool) = self { try fields.encode(pool, forKey: .cloud) }
            }
        }
        struct Origin: Codable, ConfigurationValue {
            var source = Source.file(Pool(size: 4, idle: 30))
            init() {}
            init(from decoder: any Decoder) throws { source = try Source(from: decoder) }
            func encode(to encoder: any Encoder) throws { try source.encode(to: encoder) }
        }
        let origin = Self.read(#"{"cloud":{"size":1,"idle":2}}"#, Origin()).value
        #expect(origin?.source == .cloud(Pool(size: 1, idle: 2)))
    }

    @Test("A hand-written encoder sees its coding path, may throw, and may write one nested container")
    func handWrittenEncoders() throws {
        struct Named: Encodable {
            func encode(to encoder: any Encoder) throws {
                #expect(encoder.codingPath.map(\.stringValue) == ["inner", "named"])
                throw CancellationError()
            }
        }
        struct Outer: Encodable {
            enum Keys: CodingKey { case inner, named, pool }
            func encode(to encoder: any Encoder) throws {
                var outer = encoder.container(keyedBy: Keys.self)
                var inner = outer.nestedContainer(keyedBy: Keys.self, forKey: .inner)
                try inner.encode(Named(), forKey: .named)
                try inner.encode(Pool(size: 4, idle: 30), forKey: .pool)
            }
        }
        let complete = Array(#"{"inner":{"named":1,"pool":{"idle":30,"size":4}}}"#.utf8)
        let fields = try #require(JSONTree(complete).flatMap { DefaultFields.of(Outer(), encodedAs: $0) })
        for stored in ["{}", #"{"inner":{"pool":{"size":4}}}"#] {
            #expect(JSONTree(Array(stored.utf8)).map { tree in fields.complete(tree) { $0 } }?.bytes == complete)
        }
    }

    @Test("An update keeps unknown fields beside a list that the type sorts and reads with a loss")
    func sortedLossyElements() throws {
        struct Hosts: Codable {
            var names: [String]
            init(from decoder: any Decoder) throws {
                let fields = try decoder.container(keyedBy: CodingKeys.self)
                names = try fields.decode([String].self, forKey: .names).map { $0.filter { $0 != " " } }.sorted()
            }
        }
        let (coding, stored) = (ValueCoding<Hosts>.typedJSON, Array(#"{"names":[" b"," a"],"new":1}"#.utf8))
        var hosts = try coding.value(stored)
        let known = try coding.bytes(hosts)
        hosts.names.removeLast()
        let written = try coding.encode(hosts, replacing: known, storedAs: stored, in: "/n")
        #expect(String(decoding: written, as: UTF8.self) == #"{"names":["a"],"new":1}"#)
    }

    @Test("An update keeps the text of an element that it reads with a loss, and writes typed durations as text")
    func lossyElements() throws {
        enum Colour: String, Codable {
            case red, other
            init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .other }
        }
        struct Sale: Codable {
            var colour: Colour
            var length: Duration
            var share: Float
        }
        struct Sales: Codable {
            var list: [Sale]
            var wait: Duration
        }
        let first = #"{"colour":"purple","length":"60s","share":0.3333333333333333}"#
        let stored = Array(#"{"list":[\#(first),{"colour":"red","length":"1h","share":1}],"wait":"15s"}"#.utf8)
        let coding = ValueCoding<Sales>.typedJSON
        func update(_ change: (inout Sales) -> Void) throws -> String {
            var sales = try coding.value(stored)
            let known = try coding.bytes(sales)
            change(&sales)
            return String(
                decoding: try coding.encode(sales, replacing: known, storedAs: stored, in: "/n"), as: UTF8.self)
        }
        let changed = try update {
            $0.list[1].length += .seconds(1_800)
            $0.wait *= 2
        }
        #expect(changed == #"{"list":[\#(first),{"colour":"red","length":"90m","share":1}],"wait":"30s"}"#)
        // No unit can express these exactly.
        for wait in [Duration.microseconds(1_500), .seconds(-1), .seconds(Int64.max)] {
            #expect(try coding.value(Array(update { $0.wait = wait }.utf8)).wait == wait)
        }
    }

    @Test("A hand-written decoder gets its defaults, even if it lists all keys and refuses the default itself")
    func handWritten() {
        struct Strict: Codable, ConfigurationValue {
            struct AnyKey: CodingKey {
                let stringValue: String
                var intValue: Int? { nil }
                init(stringValue: String) { self.stringValue = stringValue }
                init?(intValue: Int) { nil }
            }
            var key = "", pool = Pool(size: 4, idle: 30)
            init() {}
            init(from decoder: any Decoder) throws {
                let count = try decoder.container(keyedBy: AnyKey.self).allKeys.count
                let fields = try decoder.container(keyedBy: CodingKeys.self)
                key = try fields.decode(String.self, forKey: .key)
                guard count == 2, !key.isEmpty else { throw InvalidConfiguration("no key") }
                pool = try fields.decode(Pool.self, forKey: .pool)
            }
        }
        #expect(Self.read(#"{"key":"k"}"#, Strict()).value?.pool == Strict().pool)
        #expect(Self.read(#"{"key":"k","pool":{"idle":1}}"#, Strict()).value?.pool == Pool(size: 4, idle: 1))
    }
}
