/// An entry of the configuration, together with the definition of its key.
struct Setting: Sendable {
    let key: ConfigurationKey
    let entry: ConfigurationEntry
    /// How strictly the value is parsed. A line with the prefix `zookeeper.` is always parsed leniently, because
    /// Apache's server ignores such a line and starts whatever its value is.
    let reading: ConfigurationKey.Reading

    init(_ entry: ConfigurationEntry, _ key: ConfigurationKey) {
        self.key = key
        self.entry = entry
        reading = Self.hasPrefix(entry.key, key) ? .property : key.reading
    }

    var name: String { entry.key }
    var value: String { entry.value }
    var origin: ConfigurationEntry.Origin { entry.origin }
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
