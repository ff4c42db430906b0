/// Keeps a number that somebody has typed apart from a binary integer with the same bytes.
///
/// The text `1000` has the same four bytes as the `Int32` 825,241,648. Such data is refused, because either reading
/// could be wrong. A program that publishes such an integer appends a zero byte as a mark. Curator ignores the extra
/// byte, and earlier releases refuse the value, so no reader gets another number.
enum DecimalText {
    /// Throws if the data is decimal text. Text of every length is refused, so that 999 and 1000 behave alike.
    static func refuse(_ bytes: [UInt8], as type: String) throws(InvalidConfiguration) {
        guard matches(bytes) else { return }
        throw InvalidConfiguration(
            "the data is decimal text, but an \(type) is stored in binary; use Int for a number that people type")
    }

    /// Returns the bytes of an integer, with the mark if they look like text.
    static func marked(_ bytes: [UInt8]) -> [UInt8] { matches(bytes) ? bytes + [0] : bytes }

    /// Returns the bytes of an integer without the mark.
    static func unmarked(_ bytes: [UInt8]) -> [UInt8] {
        let isMarked = (bytes.count == 5 || bytes.count == 9) && bytes.last == 0 && matches(bytes.dropLast())
        return isMarked ? bytes.dropLast() : bytes
    }

    /// Returns whether the bytes are digits, possibly with a sign, separators, an exponent and surrounding blanks.
    private static func matches(_ bytes: [UInt8]) -> Bool {
        func isBlank(_ byte: UInt8) -> Bool { " \t\r\n".utf8.contains(byte) }
        func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }
        var text = bytes.drop(while: isBlank)
        while let last = text.last, isBlank(last) { text.removeLast() }
        let parts = text.split(maxSplits: 1, omittingEmptySubsequences: false) { "eE".utf8.contains($0) }
        return parts.allSatisfy { part in
            let digits = part.dropFirst(part.first.map("+-".utf8.contains) == true ? 1 : 0)
            return digits.contains(where: isDigit) && digits.allSatisfy { isDigit($0) || ".,_".utf8.contains($0) }
        }
    }
}
