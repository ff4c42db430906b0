/// Keeps a number that somebody has typed apart from a binary integer with the same bytes.
///
/// The text `1000` has the same four bytes as the `Int32` 825,241,648. Such data is refused, because either reading
/// could be wrong. A program that publishes such an integer appends a byte as a mark. Curator ignores the extra byte,
/// and earlier releases refuse the value, so no reader gets another number.
enum DecimalText {
    /// This byte never occurs in UTF-8, whereas a zero byte would also end a C string.
    private static let mark: UInt8 = 0xFF

    /// Throws if the data is decimal text. Text of every length is refused, so that 999 and 1000 behave alike.
    static func refuse(_ bytes: [UInt8], as type: String) throws(InvalidConfiguration) {
        guard matches(bytes) else { return }
        throw InvalidConfiguration(
            "the data is decimal text, but an \(type) is stored in binary; use Int for a number that people type"
        )
    }

    /// Returns the bytes of an integer, with the mark if they look like text.
    static func marked(_ bytes: [UInt8]) -> [UInt8] { matches(bytes) ? bytes + [mark] : bytes }

    /// Returns the bytes of an integer without the mark.
    static func unmarked(_ bytes: [UInt8]) -> [UInt8] {
        let isMarked = (bytes.count == 5 || bytes.count == 9) && bytes.last == mark && matches(bytes.dropLast())
        return isMarked ? bytes.dropLast() : bytes
    }

    private static func isBlank(_ byte: UInt8) -> Bool { " \t\r\n".utf8.contains(byte) }

    private static func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }

    /// Returns whether the bytes are digits, possibly with a sign, separators, an exponent, quotes, surrounding blanks
    /// and a C string's terminator. Other text is not refused, because every refused form is also an integer that an
    /// earlier release may have stored.
    private static func matches(_ bytes: [UInt8]) -> Bool {
        var text = bytes.dropLast(bytes.last == 0 ? 1 : 0).drop(while: isBlank)
        while let last = text.last, isBlank(last) { text.removeLast() }
        if text.first == UInt8(ascii: "\""), text.last == text.first { text = text.dropFirst().dropLast() }
        let parts = text.split(maxSplits: 1, omittingEmptySubsequences: false) { "eE".utf8.contains($0) }
        return parts.allSatisfy { part in
            let digits = part.dropFirst(part.first.map("+-".utf8.contains) == true ? 1 : 0)
            return digits.contains(where: isDigit) && digits.allSatisfy { isDigit($0) || ".,_".utf8.contains($0) }
        }
    }
}
