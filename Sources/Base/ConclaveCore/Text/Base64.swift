#if canImport(FoundationEssentials)
internal import FoundationEssentials
#else
internal import Foundation
#endif

/// Base64 for arrays of bytes. Source: RFC 4648, section 4.
package enum Base64 {
    /// Encodes with padding.
    package static func encode(_ bytes: [UInt8]) -> String { Data(bytes).base64EncodedString() }

    /// Decodes Base64 with or without padding. Returns `nil` for invalid input, including any whitespace.
    package static func decode(_ text: String) -> [UInt8]? {
        let digits = text.utf8.prefix { $0 != UInt8(ascii: "=") }
        let padded = String(decoding: digits, as: UTF8.self) + String(repeating: "=", count: -digits.count & 3)
        // Foundation needs the padding, but also accepts it in the wrong place or amount.
        guard digits.count == text.utf8.count || text == padded, digits.count % 4 != 1 else { return nil }
        return Data(base64Encoded: padded).map(Array.init)
    }
}
