import Foundation
import Testing

@testable import Recipes

@Suite("Values whose type changes between versions")
struct SchemaEvolutionTests {
    struct Host: Codable, Hashable {
        var name: String
        var weight = 1
    }

    enum Mode: Codable, Equatable {
        case fixed(rate: Int, burst: Int)
        case adaptive(target: Int)
    }

    struct Settings: Codable, ConfigurationValue, Equatable {
        var rate = 1
        var note: String? = "none"
        var primary = Host(name: "a")
        var tenants = ["free": Host(name: "f")]
        var mode = Mode.fixed(rate: 1, burst: 2)
        var hosts = [Host(name: "h")]
    }

    private static func read(_ text: String) throws -> Settings {
        try ValueCoding.configuration.withDefault(Settings()).value(Array(text.utf8))
    }

    private static func update<Value: Codable & Sendable>(
        _ text: String, as type: Value.Type, _ change: (inout Value) -> Void
    ) throws -> String {
        let (coding, stored) = (ValueCoding<Value>.codableConfiguration, Array(text.utf8))
        let old = try coding.value(stored)
        var new = old
        change(&new)
        return String(
            decoding: try coding.encode(new, replacing: coding.bytes(old), storedAs: stored, in: "/n"), as: UTF8.self)
    }

    @Test("A missing field takes its default, also in a nested struct and without a conformance")
    func missingFields() throws {
        #expect(try Self.read("{}") == Settings())
        #expect(try Self.read(#"{"rate":5,"primary":{"name":"b"}}"#) == Settings(rate: 5, primary: Host(name: "b")))
        let coded = try ValueCoding.codableConfiguration.withDefault(Host(name: "a", weight: 7))
        #expect(try coded.value(Array(#"{"name":"b"}"#.utf8)) == Host(name: "b", weight: 7))
    }

    @Test("Dictionaries, lists and the cases of enums gain nothing from the default")
    func noWrongMerges() throws {
        let value = try Self.read(#"{"tenants":{},"hosts":[],"mode":{"adaptive":{"target":3}}}"#)
        #expect(value == Settings(tenants: [:], mode: .adaptive(target: 3), hosts: []))
        #expect(try Self.read(#"{"mode":{"fixed":{"rate":9}}}"#).mode == .fixed(rate: 9, burst: 2))
        let map = try ValueCoding.codableConfiguration.withDefault(["a": 1])
        #expect(try map.value(Array(#"{"b":2}"#.utf8)) == ["b": 2])
    }

    @Test("An explicit JSON null decodes as nil, is invalid for a required field, and nil survives a round trip")
    func nulls() throws {
        #expect(try Self.read(#"{"note":null}"#).note == nil)
        #expect(throws: (any Error).self) { try Self.read(#"{"rate":null}"#) }
        let coding = try ValueCoding.configuration.withDefault(Settings())
        #expect(try coding.value(coding.bytes(Settings(note: nil))) == Settings(note: nil))
    }

    @Test("An update keeps unknown fields at every depth with their digits, and removes what the change removed")
    func unknownFields() throws {
        let stored =
            #"{"a":{"id":123456789012345678901234567890,"name":"a","price":0.10,"weight":1},"#
            + #""b":{"name":"b","weight":1}}"#
        let result = try Self.update(stored, as: [String: Host].self) {
            $0["a"]?.weight = 2
            $0["b"] = nil
        }
        #expect(result == #"{"a":{"id":123456789012345678901234567890,"name":"a","price":0.10,"weight":2}}"#)
    }

    @Test("An update that changes an enum's case leaves nothing of the old case")
    func changedCase() throws {
        let result = try Self.update(#"{"adaptive":{"new":1,"target":3}}"#, as: Mode.self) {
            $0 = .fixed(rate: 1, burst: 2)
        }
        #expect(result == #"{"fixed":{"burst":2,"rate":1}}"#)
    }

    @Test("Unknown fields follow the elements of a list when these are moved, edited, added or removed")
    func lists() throws {
        let (a, b) = (#"{"name":"a","weight":1,"zone":1}"#, #"{"name":"b","weight":1,"zone":2}"#)
        let (stored, edited) = ("[\(a),\(b)]", #"{"name":"b","weight":5,"zone":2}"#)
        #expect(try Self.update(stored, as: [Host].self) { $0.removeFirst() } == "[\(b)]")
        #expect(
            try Self.update(stored, as: [Host].self) { $0 = [Host(name: "b", weight: 5), $0[0]] } == "[\(edited),\(a)]")
        #expect(
            try Self.update(stored, as: [Host].self) { $0.append(Host(name: "c")) }
                == #"[\#(a),\#(b),{"name":"c","weight":1}]"#)
        for _ in 0..<20 {
            #expect(try Self.update(stored, as: Set<Host>.self) { $0.remove(Host(name: "a")) } == "[\(b)]")
        }
        let error = #expect(throws: InvalidConfiguration.self) {
            try Self.update(stored, as: [Host].self) { $0[0].name = "z" }
        }
        #expect(error?.description.hasPrefix("/n is not updated") == true)
    }

    @Test(
        "An update is refused if only a missing or shared label links a new element to a removed one",
        arguments: ["", #""kind":"user","#])
    func weakLabels(label: String) {
        struct Rule: Codable {
            var kind: String?
            var id: Int
        }
        let stored = #"[{\#(label)"id":1,"admin":true},{\#(label)"id":2,"admin":false}]"#
        #expect(throws: InvalidConfiguration.self) {
            try Self.update(stored, as: [Rule].self) { $0 = [$0[1], Rule(kind: $0[0].kind, id: 3)] }
        }
    }

    @Test("Unknown fields stay with their key in a dictionary that is encoded as a list")
    func flatDictionaries() throws {
        enum Named: String, Codable { case gold, free }
        enum Plain: Codable { case gold, free }
        struct Plan: Codable { var id: Int }
        func check<Key: Codable & Hashable & Sendable>(_ gold: Key, _ free: Key, as keys: (String, String)) throws {
            let stored = #"[\#(keys.0),{"id":1,"x":"G"},\#(keys.1),{"id":2,"x":"F"}]"#
            let (first, second) = (keys.0 + #",{"id":2,"x":"G"}"#, keys.1 + #",{"id":1,"x":"F"}"#)
            for _ in 0..<20 {
                let result = try Self.update(stored, as: [Key: Plan].self) {
                    $0[gold] = Plan(id: 2)
                    $0[free] = Plan(id: 1)
                }
                #expect(result == "[\(first),\(second)]" || result == "[\(second),\(first)]")
            }
        }
        try check(Named.gold, Named.free, as: (#""gold""#, #""free""#))
        try check(Plain.gold, Plain.free, as: (#"{"gold":{}}"#, #"{"free":{}}"#))
    }

    @Test("An update is refused if a field that the type only reads would undo it")
    func formerName() throws {
        struct Renamed: Codable {
            enum Key: CodingKey { case limit, max }
            var limit: Int?
            init(from decoder: any Decoder) throws {
                let fields = try decoder.container(keyedBy: Key.self)
                limit =
                    try fields.decodeIfPresent(Int.self, forKey: .limit)
                    ?? fields.decodeIfPresent(Int.self, forKey: .max)
            }
        }
        #expect(throws: InvalidConfiguration.self) {
            try Self.update(#"{"max":1}"#, as: Renamed.self) { $0.limit = nil }
        }
    }

    @Test("Dates are read from numbers and from ISO 8601, are written as numbers, and keep their spelling if unchanged")
    func dates() throws {
        let coding = ValueCoding<[String: Date]>.json
        let stored = #"{"a":"2001-01-01T00:01:00Z","b":60}"#
        let minute = Date(timeIntervalSinceReferenceDate: 60)
        #expect(try coding.value(Array(stored.utf8)) == ["a": minute, "b": minute])
        #expect(try coding.bytes(["a": minute]) == Array(#"{"a":60}"#.utf8))
        #expect(try Self.update(stored, as: [String: Date].self) { $0["b"] = nil } == #"{"a":"2001-01-01T00:01:00Z"}"#)
        #expect(throws: (any Error).self) { try coding.value(Array(#"{"a":"soon"}"#.utf8)) }
    }

    @Test("A configuration draft keeps the unknown fields of a key, unless the key is removed first")
    func drafts() throws {
        var draft = ConfigurationSet.Draft(content: [:])
        draft.values["host"] = Array(#"{"name":"a","weight":1,"zone":3}"#.utf8)
        try draft.set("host", to: Host(name: "b"))
        #expect(draft.values["host"] == Array(#"{"name":"b","weight":1,"zone":3}"#.utf8))
        draft.remove("host")
        try draft.set("host", to: Host(name: "b"))
        #expect(draft.values["host"] == Array(#"{"name":"b","weight":1}"#.utf8))
    }

    @Test("A decoding error keeps its case and names the node")
    func namedErrors() {
        let node = CachedNode(path: "/hosts/a", bytes: Array("{}".utf8), stat: .fresh)
        guard
            case .keyNotFound(_, let context)? = #expect(
                throws: Swift.DecodingError.self, performing: { try node.value(as: Host.self) })
        else {
            Issue.record("the error is not keyNotFound")
            return
        }
        #expect(context.debugDescription.contains("/hosts/a"))
    }
}
