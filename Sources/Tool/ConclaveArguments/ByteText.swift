/// Any bytes as a `String`, and back without a loss: arguments and lines need not be UTF-8.
///
/// A byte that is no part of a character stands as U+10FF00 plus its value, in the last block for private use. The characters of
/// that block stand as their four bytes. Source: the same idea as Python's PEP 383.
package enum ByteText {
    private static let base: UInt32 = 0x10FF00

    package static func text(_ bytes: some Collection<UInt8>) -> String {
        if let text = plain(bytes) { return text }
        var (text, rest) = ("", Array(bytes)[...])
        while let first = rest.first {
            let length = max(1, (~first).leadingZeroBitCount)
            let character = plain(rest.prefix(length))
            // Up to U+10FFFF every number is a scalar.
            text += character ?? String(Unicode.Scalar(base + UInt32(first))!)
            rest = rest.dropFirst(character == nil ? 1 : length)
        }
        return text
    }

    package static func bytes(_ text: String) -> [UInt8] {
        guard isEscaped(text) else { return Array(text.utf8) }
        return text.unicodeScalars.flatMap { $0.value >= base ? [UInt8($0.value - base)] : Array($0.utf8) }
    }

    /// Ordinary text: what is no UTF-8 becomes U+FFFD.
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
