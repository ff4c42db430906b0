/// A line of a file together with the key that it means.
struct Setting: Sendable {
    let key: ConfigurationKey
    let entry: Properties.Entry
    /// As the key's, but for a line with the prefix of Java's properties, whose value Apache's server never looks at.
    let reading: ConfigurationKey.Reading

    init(_ entry: Properties.Entry, _ key: ConfigurationKey) {
        self.key = key
        self.entry = entry
        reading = Self.hasPrefix(entry.key, key) ? .property : key.reading
    }

    var name: String { entry.key }
    var value: String { entry.value }
    var line: Int { entry.line }
    /// Whether the line says `zookeeper.` in front of the key.
    var hasPrefix: Bool { Self.hasPrefix(name, key) }

    private static func hasPrefix(_ name: String, _ key: ConfigurationKey) -> Bool {
        name.hasPrefix(ConfigurationKey.prefix) && !key.name.hasPrefix(ConfigurationKey.prefix)
    }

    /// The value as a number: in a property of Java `0x10`, `#10` and `020` are 16.
    var number: Int? {
        guard reading == .property else { return Int(value) }
        let isNegative = value.hasPrefix("-")
        var digits = isNegative || value.hasPrefix("+") ? value.dropFirst() : value[...]
        var radix = 10
        for (start, base) in [("0x", 16), ("0X", 16), ("#", 16), ("0", 8)]
        where digits.hasPrefix(start) && digits.count > start.count {
            digits = digits.dropFirst(start.count)
            radix = base
            break
        }
        // A second sign would be taken by the conversion.
        guard digits.first?.isHexDigit == true, let number = Int(digits, radix: radix) else { return nil }
        return isNegative ? -number : number
    }
}

extension Properties.Entry {
    /// The value without what people put around it: quotes, a comment behind it, blanks that do not break.
    ///
    /// The format knows none of that. It belongs to the value as Apache's server reads it.
    var bareValue: String {
        let text = Self.trimmed(value[...])
        if let open = text.first, let close = Self.quotes[open], let end = text.dropFirst().firstIndex(of: close) {
            let rest = Self.trimmed(text[text.index(after: end)...])
            if rest.isEmpty || rest.first == "#" { return String(Self.trimmed(text[..<end].dropFirst())) }
        }
        var previous: Character = "\0"
        for index in text.indices {
            if text[index] == "#", previous.isWhitespace { return String(Self.trimmed(text[..<index])) }
            previous = text[index]
        }
        return String(text)
    }

    /// The same line with another value.
    func with(value: String) -> Self { Self(key: key, value: value, line: line, lastLine: lastLine) }

    private static let quotes: [Character: Character] = [
        "\"": "\"", "'": "'", "\u{201C}": "\u{201D}", "\u{201E}": "\u{201C}",
    ]

    private static func trimmed(_ text: Substring) -> Substring {
        // Among them the mark of byte order and the blank without width, which do not count as white space.
        let isBlank = { (character: Character) in
            character.isWhitespace || character == "\u{FEFF}" || character == "\u{200B}"
        }
        var text = text.drop(while: isBlank)
        while let last = text.last, isBlank(last) { text.removeLast() }
        return text
    }
}
