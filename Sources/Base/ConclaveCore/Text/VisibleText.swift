extension String {
    /// Returns the text with control characters replaced, so that it is safe to print to a terminal or log. ASCII
    /// controls become `^X`. Other controls, including bidirectional formatting characters, become U+FFFD.
    ///
    /// - Parameter keepsLines: whether to leave tabs and line breaks unchanged.
    package func visible(keepsLines: Bool = false) -> String {
        if utf8.allSatisfy({ 0x20..<0x7F ~= $0 }) { return self }
        var shown = ""
        for scalar in unicodeScalars {
            switch scalar.value {
            case 0x09 where keepsLines, 0x0A where keepsLines: shown.unicodeScalars.append(scalar)
            case 0..<0x20: shown += "^" + String(UnicodeScalar(UInt8(scalar.value + 0x40)))
            case 0x7F: shown += "^?"
            case _ where scalar.isControl: shown += "\u{FFFD}"
            // These are Unicode's line separator and paragraph separator.
            case 0x2028 where !keepsLines, 0x2029 where !keepsLines: shown += "\u{FFFD}"
            default: shown.unicodeScalars.append(scalar)
            }
        }
        return shown
    }
}

extension Unicode.Scalar {
    /// Whether the scalar can control a terminal: a C0 or C1 control, or a bidirectional embedding, override or isolate
    /// (UAX #9).
    package var isControl: Bool {
        switch value {
        case 0..<0x20, 0x7F..<0xA0, 0x202A...0x202E, 0x2066...0x2069: true
        default: false
        }
    }
}
