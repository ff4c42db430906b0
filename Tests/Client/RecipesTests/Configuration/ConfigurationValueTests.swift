import ConclaveCore
import Testing

@testable import Recipes

@Suite("Values of configuration")
struct ConfigurationValueTests {
    struct Limits: Codable, ConfigurationValue, Equatable {
        var rate: Int
        var name: String
    }

    @Test("Strings, bytes and Codable types survive a round trip as configuration values")
    func roundTrips() throws {
        #expect(try String(configurationBytes: "grüße".configurationBytes()) == "grüße")
        #expect(try [UInt8](configurationBytes: [0, 255]) == [0, 255])
        let limits = Limits(rate: 3, name: "a/b")
        #expect(try String(decoding: limits.configurationBytes(), as: UTF8.self) == #"{"name":"a/b","rate":3}"#)
        #expect(try Limits(configurationBytes: limits.configurationBytes()) == limits)
    }

    @Test("Decoding a configuration value throws on invalid UTF-8 or a missing field")
    func invalid() {
        #expect(throws: InvalidConfiguration("not UTF-8")) { try String(configurationBytes: [0xFF]) }
        #expect(throws: (any Error).self) { try Limits(configurationBytes: Array("{}".utf8)) }
    }
}
