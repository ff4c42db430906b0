import ConclaveCore
import Foundation
import Testing

@testable import Recipes

@Suite("Defaults in many types of settings")
struct SettingTypeTests {
    private static func read<Value: SettingTypes.Setting>(_ text: some StringProtocol, _ fallback: Value) -> String {
        guard let coding = try? ValueCoding.configuration.withDefault(fallback),
            let value = try? coding.decodeWithSlips(Array(text.utf8), in: "/n").value,
            let bytes = try? standardJSON(of: value)
        else { return "REFUSED" }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Returns the bytes that an update stores, and the value that they decode to.
    private static func update<Value: SettingTypes.Setting>(
        _ stored: String, _ fallback: Value, _ change: (inout Value) -> Void
    ) throws -> (text: String, value: Value) {
        let (coding, bytes) = (try ValueCoding.configuration.withDefault(fallback), Array(stored.utf8))
        let old = try coding.value(bytes)
        var new = old
        change(&new)
        let known = try coding.bytes(old)
        let merged = try coding.encode(new, replacing: known, storedAs: bytes, in: "/n")
        let written = coding.forOtherDefaults(merged, of: new, replacing: old, encodedAs: known, storedAs: bytes)
        return (String(decoding: written, as: UTF8.self), try coding.value(written))
    }

    @Test("46 types read 737 stored values as release 0.2.0 did, unless that release refused the value")
    func asBefore() throws {
        let file = URL(filePath: #filePath).appending(path: "../../../../../Vectors/settings.txt").standardized
        let lines = try String(contentsOf: file, encoding: .utf8).split(separator: "\n")
        let defaults = Dictionary(uniqueKeysWithValues: SettingTypes.defaults.map { ("\(type(of: $0))", $0) })
        #expect(defaults.count == 46 && lines.count == 737)
        for line in lines {
            let (name, sides) = (
                line.prefix { $0 != " " }, line.drop { $0 != " " }.dropFirst().split(separator: " => ")
            )
            let fallback = try #require(defaults[String(name)])
            let result = Self.read(sides[0], fallback)
            #expect(result == sides[1] || sides[1] == "REFUSED", "\(name) reads \(sides[0]) as \(result)")
        }
    }

    @Test("An update clears a field with a renamed string key, and removes the entry of a hand-written map")
    func updates() throws {
        let cleared = try Self.update(#"{"rate":5}"#, SettingTypes.StrOpt(cap: 50)) { $0.cap = nil }
        #expect(cleared.text == #"{"cap":null,"rate":5}"# && cleared.value.cap == nil)
        let removed = try Self.update("{}", SettingTypes.Regions1()) { $0.regions.all = [.ap: SettingTypes.Pool()] }
        #expect(Array(removed.value.regions.all.keys) == [.ap])
        let changed = try Self.update("{}", SettingTypes.WLenient()) { $0.m = .off }
        #expect(changed.text == #"{"m":{"off":{}}}"#)
    }

    @Test("A type that converts its own bytes gets the fields of its structs, but no entry of a map and no case")
    func ownBytes() {
        struct Own: SettingTypes.Setting {
            var (plain, map, mode) = (SettingTypes.StrSame(), SettingTypes.Weights(["a": 1]), SettingTypes.WDirect())
            init() {}
            init(configurationBytes bytes: [UInt8]) throws {
                self = try JSONDecoder().decode(Self.self, from: Data(bytes))
            }
        }
        let result = Self.read(#"{"plain":{"rate":5},"map":{"b":2},"mode":{"m":{"off":{}}}}"#, Own())
        for part in [#""plain":{"max_burst":10,"rate":5}"#, #""map":{"b":2}"#, #""m":{"off":{}}"#] {
            #expect(result.contains(part), "\(result)")
        }
    }
}
