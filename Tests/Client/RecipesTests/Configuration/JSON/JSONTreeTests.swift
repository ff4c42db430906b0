import ConclaveCore
import Foundation
import Testing

@testable import Recipes

@Suite("The parsers of JSON and dates")
struct JSONTreeTests {
    private static func rewritten(_ text: String) -> String? {
        JSONTree(Array(text.utf8)).map { String(decoding: $0.bytes, as: UTF8.self) }
    }

    private static func tree(depth: Int, _ random: inout SeededRandom) -> JSONTree {
        func text() -> [UInt8] {
            let pieces = ["a", "\"", "\\", "/", "\n", "\u{1}", "\u{1F}", "é", "e\u{301}", "😀", " "]
            return (0..<random.next() % 4).flatMap { _ in pieces[Int(random.next() % 11)].utf8 }
        }
        switch random.next() % (depth == 0 ? 2 : 4) {
        case 0:
            let literals = ["null", "true", "false", "0", "-12", "1.50", "2E+3", "18446744073709551615"]
            return .literal(Array(literals[Int(random.next() % 8)].utf8))
        case 1: return .string(text())
        case 2: return .array((0..<random.next() % 4).map { _ in tree(depth: depth - 1, &random) })
        default:
            var members: JSONTree.Members = [:]
            for _ in 0..<random.next() % 4 { members[text()] = tree(depth: depth - 1, &random) }
            return .object(members)
        }
    }

    private static func damage(_ bytes: [UInt8], with alphabet: String, _ random: inout SeededRandom) -> [UInt8] {
        var bytes = bytes
        let index = Int.random(in: bytes.indices, using: &random)
        let choices: [UInt8] = Array(alphabet.utf8) + [0, 0xFF]
        let byte = choices[Int.random(in: choices.indices, using: &random)]
        switch random.next() % 4 {
        case 0: bytes[index] = byte
        case 1: bytes.insert(byte, at: index)
        case 2: bytes.remove(at: index)
        default: bytes.removeSubrange(index...)
        }
        return bytes
    }

    @Test("JSON numbers and strings keep their spelling, escapes are resolved, and the first of two equal keys wins")
    func spelling() {
        #expect(JSONTree(Array(#""\ud83d\ude00\/""#.utf8))?.asString == "😀/")
        #expect(
            Self.rewritten(#" {"b": [123456789012345678901234567890, 0.10,], "\u0061": "\ud83d\ude00\/", "b": 1,} "#)
                == #"{"a":"\ud83d\ude00\/","b":[123456789012345678901234567890,0.10]}"#)
    }

    @Test("A repeated key is found in an object of any size and order, and its value is dropped", arguments: 1...40)
    func repeatedKeys(count: Int) throws {
        var random = SeededRandom(seed: UInt64(count))
        for keys in [Array(100..<100 + count), (100..<100 + count).shuffled(using: &random)] {
            let members = keys.map { #""\#($0)": {"a": [\#($0)]}"# }
            let plain = try JSONDocument(Array("{\(members.joined(separator: ","))}".utf8))
            #expect(plain.repetition == nil && plain.tree().members?.count == count)
            for key in keys {
                let text = (members + [#""\#(key)": [0]"#]).joined(separator: ",")
                let document = try JSONDocument(Array("{\(text)}".utf8))
                #expect(document.repetition?.key == Array("\(key)".utf8) && document.tree() == plain.tree())
            }
        }
    }

    @Test("A hand-written decoder gets the keys in the order of their bytes")
    func keyOrder() throws {
        enum Key: String, CodingKey { case a, b, c }
        let decoder = TreeDecoder(try JSONDocument(Array(#"{"c":1,"a":2,"b":3}"#.utf8)))
        #expect(try decoder.container(keyedBy: Key.self).allKeys == [.a, .b, .c])
    }

    @Test("Defaults that are inserted into the text of random documents give the same value as in their trees")
    func insertedDefaults() throws {
        var random = SeededRandom(seed: 67)
        let inner = DefaultFields(own: [[]: .null, Array("b".utf8): .array([])])
        let defaults = DefaultFields(own: [Array("a".utf8): .null], nested: [[]: inner, Array("a".utf8): inner])
        for _ in 0..<2_000 {
            let tree = Self.tree(depth: 3, &random)
            let completed = defaults.complete(stored: tree.bytes, parsed: try JSONDocument(tree.bytes))
            #expect(JSONTree(completed) == defaults.complete(tree) { $0 })
        }
    }

    @Test(
        "Malformed JSON is rejected",
        arguments: [
            "", "{", "[,]", "{a:1}", "01", "1.", "-", "1e", "tru", "[1 2]", "{} x", #""\x""#, #""\ud83d""#, "\"\n\"",
        ])
    func malformed(text: String) { #expect(Self.rewritten(text) == nil) }

    @Test(
        "JSON is read in UTF-8 and UTF-16, with or without a byte order mark",
        arguments: [String.Encoding.utf8, .utf16BigEndian, .utf16LittleEndian])
    func encodings(encoding: String.Encoding) throws {
        for mark in ["", "\u{FEFF}"] {
            let data = try #require((mark + #"{"é":1}"#).data(using: encoding))
            #expect(JSONTree(Array(data))?.bytes == Array(#"{"é":1}"#.utf8))
        }
    }

    @Test("JSON nesting is accepted up to its limit and rejected beyond it")
    func nesting() {
        func nested(_ depth: Int) -> String {
            String(repeating: "[", count: depth) + String(repeating: "]", count: depth)
        }
        #expect(Self.rewritten(nested(RecipeLimits.nesting.value)) != nil)
        #expect(Self.rewritten(nested(RecipeLimits.nesting.value + 1)) == nil)
        #expect(Self.rewritten(nested(100_000)) == nil)
    }

    @Test("Random JSON trees survive a round trip, and damaged text is accepted only if Foundation accepts it too")
    func fuzzedTrees() {
        var random = SeededRandom(seed: 64)
        for _ in 0..<3_000 {
            let tree = Self.tree(depth: 3, &random)
            #expect(JSONTree(tree.bytes) == tree)
            #expect(isAcceptedByJSONDecoder(tree.bytes))
            let damaged = Self.damage(tree.bytes, with: #"{}[]",:\u0d8e-. "#, &random)
            guard let parsed = JSONTree(damaged) else { continue }
            #expect(JSONTree(parsed.bytes) == parsed)
            #expect(damaged.contains(0) || isAcceptedByJSONDecoder(damaged), "\(damaged)")
        }
    }

    @Test("Merging random JSON trees never traps, and an unchanged value stays as it was stored")
    func fuzzedMerges() throws {
        var random = SeededRandom(seed: 65)
        for _ in 0..<2_000 {
            let (stored, other) = (Self.tree(depth: 3, &random), Self.tree(depth: 3, &random))
            #expect(try UnknownFields(trustsOrder: true).merge(stored: stored, known: stored, new: stored) == stored)
            #expect(try UnknownFields(trustsOrder: true).merge(stored: stored, known: stored, new: other) == other)
            // A refusal is a valid result for unrelated trees.
            _ = try? UnknownFields(trustsOrder: true).merge(
                stored: stored, known: other, new: Self.tree(depth: 3, &random))
        }
    }

    @Test("Random dates are read as Foundation wrote them, and damaged ones never trap")
    func fuzzedDates() {
        var random = SeededRandom(seed: 66)
        for _ in 0..<3_000 {
            let seconds = Double(Int.random(in: -10_000_000_000...200_000_000_000, using: &random))
            let text = Date(timeIntervalSince1970: seconds).formatted(.iso8601)
            #expect(TimestampText.seconds(text) == seconds, "\(text)")
            let damaged = Self.damage(Array(text.utf8), with: "0139-+:.TZ ", &random)
            _ = TimestampText.seconds(String(decoding: damaged, as: UTF8.self))
        }
    }

    @Test("A date may have an offset, a fraction or no time, but must exist and name its zone")
    func dates() {
        #expect(TimestampText.seconds("1970-01-02") == 86_400)
        #expect(TimestampText.seconds("1970-01-01T01:00:00.25+01:00") == 0.25)
        #expect(TimestampText.seconds("1970-01-01 00:00-0130") == 5_400)
        #expect(TimestampText.seconds("1970-01-01T02:00+02") == 0)
        for text in ["2027-02-29", "2027-13-01", "2027-03-01T09:30:00", "2027-03-01T24:00Z", "2027-03-01T09:30Zx", ""] {
            #expect(TimestampText.seconds(text) == nil, "\(text)")
        }
    }

    @Test("Comments may stand between any two tokens, and damaged comments never trap")
    func fuzzedComments() {
        var random = SeededRandom(seed: 80)
        let tokens = ["{", #""a//b""#, ":", "[", "1", ",", #""/*""#, ",", "]", "}", ""]
        let comments = ["", " ", "/**/", "/* \" * / \n */", "// \"é\r\n", "//\n"]
        for _ in 0..<1_000 {
            let text = tokens.map { comments[Int(random.next() % 6)] + $0 }.joined()
            #expect(Self.rewritten(text) == #"{"a//b":[1,"/*"]}"#)
            guard let parsed = JSONTree(Self.damage(Array(text.utf8), with: "/*\n\"", &random)) else { continue }
            #expect(isAcceptedByJSONDecoder(parsed.bytes))
        }
    }

    @Test(
        "A syntax error names its line and column",
        arguments: [
            ("{\r\n \"é\": 1 \"b\": 2}", "at line 2, column 9, a comma or } is expected"),
            ("\u{FEFF}[1, /* x", "at line 1, column 5, the comment is not closed"),
            ("\n\nrate: 5", "at line 3, column 1, a JSON value is expected"),
        ])
    func places(text: String, expected: String) {
        let error = #expect(throws: JSONDocument.SyntaxError.self) { try JSONDocument(Array(text.utf8)) }
        #expect(error?.description == expected)
    }

    @Test("The decoder of settings accepts and refuses the same random values as Foundation's")
    func fuzzedDecoding() {
        enum Choice: Codable, Equatable { case a(a: Int?) }
        struct Record: Codable, Equatable { var a: [Double?]? }
        var random = SeededRandom(seed: 81)
        func compare<Value: Codable & Equatable & Sendable>(_ type: Value.Type, _ bytes: [UInt8]) {
            let (own, other) = (ValueCoding<Value>.typedJSON, ValueCoding<Value>.json)
            #expect(
                (try? own.value(bytes)) == (try? other.value(bytes)),
                "\(type): \(String(decoding: bytes, as: UTF8.self))")
        }
        let types: [any (Codable & Equatable & Sendable).Type] = [
            Int.self, UInt8.self, UInt64.self, [Int128].self, Double.self, Float.self, Decimal.self, Bool?.self,
            URL.self,
            Data.self, Date.self, [String?].self, [Int: Bool].self, Choice.self, Record.self, ClosedRange<Int>.self,
        ]
        let edges = ["-0", "1e-999", "1e999", "256", "1.0", "5e-324", #"{"a":{}}"#, #"{"1":true}"#].map {
            Array($0.utf8)
        }
        for bytes in edges + (0..<300).map({ _ in Self.tree(depth: 2, &random).bytes }) {
            for type in types { compare(type, bytes) }
        }
    }
}
