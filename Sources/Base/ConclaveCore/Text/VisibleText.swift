extension String {
    /// The text for a terminal or a log, without anything that they obey: control characters are shown as `^X`, those above
    /// U+007F and those that turn the direction of writing as U+FFFD.
    ///
    /// - Parameter keepsLines: whether tabs and line breaks stay as they are.
    package func visible(keepsLines: Bool = false) -> String {
        if utf8.allSatisfy({ 0x20..<0x7F ~= $0 }) { return self }
        var shown = ""
        for scalar in unicodeScalars {
            switch scalar.value {
            case 0x09 where keepsLines, 0x0A where keepsLines: shown.unicodeScalars.append(scalar)
            case 0..<0x20: shown += "^" + String(UnicodeScalar(UInt8(scalar.value + 0x40)))
            case 0x7F: shown += "^?"
            case _ where scalar.isControl: shown += "\u{FFFD}"
            // Separators of lines and paragraphs.
            case 0x2028 where !keepsLines, 0x2029 where !keepsLines: shown += "\u{FFFD}"
            default: shown.unicodeScalars.append(scalar)
            }
        }
        return shown
    }
}

extension Unicode.Scalar {
    /// Whether a terminal obeys it: C0 and C1 controls, and the embeddings, overrides and isolates of Unicode's UAX #9.
    package var isControl: Bool {
        switch value {
        case 0..<0x20, 0x7F..<0xA0, 0x202A...0x202E, 0x2066...0x2069: true
        default: false
        }
    }
}
