/// A lossless encoding of arbitrary bytes as a `String`, needed because arguments and input lines may not be UTF-8.
///
/// A byte that is not part of a valid character is encoded as U+10FF00 plus its value, in the last private use block.
/// Real characters in that range are encoded as four such escaped bytes. Source: the same idea as Python's PEP 383.
package enum ByteText {
    private static let base: UInt32 = 0x10FF00

    package static func text(_ bytes: some Collection<UInt8>) -> String {
        if let text = plain(bytes) { return text }
        var (text, rest) = ("", Array(bytes)[...])
        while let first = rest.first {
            let length = max(1, (~first).leadingZeroBitCount)
            let character = plain(rest.prefix(length))
            // The unwrap cannot fail, because every value from U+10FF00 to U+10FFFF is a valid scalar.
            text += character ?? String(Unicode.Scalar(base + UInt32(first))!)
            rest = rest.dropFirst(character == nil ? 1 : length)
        }
        return text
    }

    package static func bytes(_ text: String) -> [UInt8] {
        guard isEscaped(text) else { return Array(text.utf8) }
        return text.unicodeScalars.flatMap { $0.value >= base ? [UInt8($0.value - base)] : Array($0.utf8) }
    }

    /// Converts an encoded string to ordinary text, replacing bytes that are not UTF-8 with U+FFFD.
    package static func readable(_ text: String) -> String {
        isEscaped(text) ? String(decoding: bytes(text), as: UTF8.self) : text
    }

    package static func isUTF8(_ text: String) -> Bool { String(validating: bytes(text), as: UTF8.self) != nil }

    private static func plain(_ bytes: some Collection<UInt8>) -> String? {
        String(validating: bytes, as: UTF8.self).flatMap { isEscaped($0) ? nil : $0 }
    }

    private static func isEscaped(_ text: String) -> Bool {
        text.utf8.contains(0xF4) && text.unicodeScalars.contains { $0.value >= base }
    }
}
