import ConclaveCore
import Foundation
import Testing

@testable import Recipes

@Suite("Binary integers and decimal text")
struct DecimalTextTests {
    @Test(
        "Decimal text of any length is refused as a binary integer",
        arguments: [
            "7", "100", "1000", "-100", "100\n", " 10 ", "1.50", "1e10", "10485760", "100,000\n", "123456789",
            "\"10\"", "100\0",
        ])
    func decimalText(text: String) {
        let bytes = Array(text.utf8)
        let node = CachedNode(path: "/n", bytes: bytes, stat: .fresh)
        let error = #expect(throws: InvalidConfiguration.self) { try Int32(configurationBytes: bytes) }
        #expect(error?.description.contains("use Int") == true)
        #expect(throws: InvalidConfiguration.self) { try Int64(configurationBytes: bytes) }
        #expect(throws: InvalidConfiguration.self) { try ValueCoding<Int64>.codableConfiguration.value(bytes) }
        #expect(throws: InvalidConfiguration.self) { try node.value(as: Int32.self) }
    }

    @Test("Every integer reads back and begins with its big-endian bytes, even if those look like text")
    func fuzzedIntegers() throws {
        var random = SeededRandom(seed: 67)
        let alphabet: [UInt8] = Array("0123456789-+.e \n\"m%".utf8) + [0, 0xFF]
        for _ in 0..<3_000 {
            let bytes: [UInt8] = (0..<8).map { _ in alphabet.randomElement(using: &random) ?? 0 }
            let wide = Int64(bitPattern: bytes.reduce(0) { $0 << 8 | UInt64($1) })
            let narrow = Int32(truncatingIfNeeded: wide)
            let (long, short) = (try wide.configurationBytes(), try narrow.configurationBytes())
            #expect(long.starts(with: bytes) && short.starts(with: bytes.suffix(4)))
            #expect(try Int64(configurationBytes: long) == wide && Int32(configurationBytes: short) == narrow)
            #expect(try Int64(configurationBytes: short) == Int64(narrow))
            #expect(CounterForm.decode(bytes)?.number == wide && CounterForm.decode(long)?.number == wide)
        }
        #expect(try Int32(1_000).configurationBytes() == [0, 0, 3, 0xE8])
    }

    @Test("A NUL-terminated decimal string is refused as a binary integer", arguments: ["1000\0", "12345678\0"])
    func terminatedText(text: String) {
        #expect(throws: InvalidConfiguration.self) { try Int32(configurationBytes: Array(text.utf8)) }
        #expect(throws: InvalidConfiguration.self) { try Int64(configurationBytes: Array(text.utf8)) }
    }

    @Test("A binary integer gets a trailing marker byte only if it looks like decimal text")
    func roundNumbers() throws {
        #expect(try Int32(768 << 20).configurationBytes() == [0x30, 0, 0, 0])
        #expect(try Int32(825_241_648).configurationBytes() == Array("1000".utf8) + [0xFF])
    }
}
