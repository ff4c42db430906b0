/// An entry of a configuration file, together with the definition of its key.
struct Setting: Sendable {
    let key: ConfigurationKey
    let entry: Properties.Entry
    /// How strictly the value is parsed. A line with the prefix `zookeeper.` is always parsed leniently, because
    /// Apache's server ignores such a line and starts whatever its value is.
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

    /// The value as a number. Java properties also allow hexadecimal and octal, so `0x10`, `#10` and `020` are all 16.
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
        // Require a digit first, because `Int.init` would accept a second sign.
        guard digits.first?.isHexDigit == true, let number = Int(digits, radix: radix) else { return nil }
        return isNegative ? -number : number
    }
}

extension Properties.Entry {
    /// The value without surrounding quotes, a trailing comment or invisible spaces.
    ///
    /// The properties format gives these no special meaning, so Apache's server treats them as part of the value.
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
        // Also trim the byte order mark and the zero-width space, which Unicode does not class as whitespace.
        let isBlank = { (character: Character) in
            character.isWhitespace || character == "\u{FEFF}" || character == "\u{200B}"
        }
        var text = text.drop(while: isBlank)
        while let last = text.last, isBlank(last) { text.removeLast() }
        return text
    }
}
