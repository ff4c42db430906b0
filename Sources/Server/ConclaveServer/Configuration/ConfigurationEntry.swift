/// A key and its value, with the place where the operator wrote them.
struct ConfigurationEntry: Equatable, Sendable {
    enum Origin: Comparable, Sendable {
        /// A line of the file, counted from 1.
        case line(Int)
        /// An environment variable, or the parameter in which a program has passed its settings.
        case variable(String)
        /// A `-D` option in the environment variable of that name.
        case javaOption(variable: String)
    }

    let key: String
    let value: String
    let origin: Origin
}

extension Properties {
    /// The entries of the file, each with its line as its origin.
    var configurationEntries: [ConfigurationEntry] {
        entries.map { ConfigurationEntry(key: $0.key, value: $0.value, origin: .line($0.line)) }
    }
}

extension ConfigurationEntry {
    /// The key with its whitespace and invisible characters escaped, so that a message shows them.
    var visibleKey: String {
        key.unicodeScalars.reduce(into: "") { text, scalar in
            let isPlain =
                scalar.value > 0x20 && !scalar.properties.isWhitespace && !scalar.properties.isDefaultIgnorableCodePoint
            text += isPlain ? String(scalar) : "\\u{" + String(scalar.value, radix: 16) + "}"
        }
    }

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
