import ConclaveCore

/// Recognises the protecting key that an operator meant by a name that the server does not know.
///
/// A near miss stops the start, so the rules are stricter than those for the suggestions in warnings. All comparisons
/// ignore case and every character other than letters and digits.
enum NearMiss {
    private static let keys = ConfigurationKey.all.filter { !$0.name.hasSuffix(".") }
    private static let protectingKeys = keys.filter { $0.protection != nil }
    private static let keysByLetters = Dictionary(keys.map { (letters(of: $0.name), $0) }) { first, _ in first }
    private static let keysByStem = Dictionary(keys.map { (stem(of: $0.name), $0) }) { first, _ in first }

    /// Returns the protecting key that `name` misspells, for a name that was certainly meant for the server.
    static func key(meantBy name: String) -> ConfigurationKey? {
        let name = withoutPrefix(name) ?? letters(of: name)
        guard let key = keysByStem[stem(of: name)] ?? nearestKey(to: name) ?? exactKey(in: name) else { return nil }
        return key.protection == nil ? nil : key
    }

    /// Returns the protecting key that `name` misspells, for a variable or a Java option that may be meant for another
    /// program. A typo counts only if the name has the prefix `zookeeper.` or one like it.
    static func key(meantByForeign name: String) -> ConfigurationKey? {
        withoutPrefix(name) == nil ? exactKey(in: letters(of: name)) : key(meantBy: name)
    }

    /// Returns a protecting setting that has become part of another entry's value, as it does behind the word `export`,
    /// behind a stray backslash, or when a blank splits its key.
    static func setting(inside entry: ConfigurationEntry) -> (key: ConfigurationKey, entry: ConfigurationEntry)? {
        let text = entry.bareValue
        for sign in text.indices.lazy.filter({ text[$0] == "=" }).prefix(assignmentLimit) {
            let before = text[..<sign].trimmed
            guard
                let key = protectingKeys.first(where: { before.hasSuffix($0.name) })
                    ?? keysByLetters[letters(of: entry.key + before)], key.protection != nil, !before.isEmpty
            else { continue }
            let value = text[sign...].dropFirst().trimmed.prefix { !$0.isWhitespace }
            return (key, ConfigurationEntry(key: key.name, value: String(value), origin: entry.origin))
        }
        return nil
    }

    /// Returns the letters and digits of a name, in lower case.
    static func letters(of name: String) -> String { name.filter { $0.isLetter || $0.isNumber }.lowercased() }

    /// The number of equals signs in one value that are examined, which keeps the search linear in the value's length.
    private static let assignmentLimit = 16

    /// Returns the letters behind a prefix such as `zookeeper.`, `-Dzookeeper.`, `zookeper.` or `CONCLAVE_CFG_`, or
    /// `nil` if the name has no such prefix.
    private static func withoutPrefix(_ name: String) -> String? {
        let all = letters(of: name)
        if let prefix = all.ranges(of: "zookeeper").last ?? all.firstRange(of: "conclavecfg") {
            return String(all[prefix.upperBound...])
        }
        let first = letters(of: String(name.prefix { $0 != "." }))
        guard first == "zk" || NearestName.suggestion(for: first, among: ["zookeeper"]) != nil else { return nil }
        return String(all.dropFirst(first.count))
    }

    /// Returns the letters of a name without the parts that people add or leave out, such as `conclave.` and
    /// `.enabled`. A value that has stuck to its key for lack of a separator is removed too.
    private static func stem(of name: String) -> Substring {
        var stem = letters(of: name).trimmingPrefix("conclave")
        for ending in ["true", "enabled", "enable"] where stem.hasSuffix(ending) { stem.removeLast(ending.count) }
        return stem
    }

    /// Returns the key from which the letters `name` differ by a typo.
    private static func nearestKey(to name: String) -> ConfigurationKey? {
        guard let key = NearestName.suggestion(for: name, among: keysByLetters.keys).flatMap({ keysByLetters[$0] })
        else { return nil }
        // A long common beginning must not make `ssl.quorum.cert` a near miss of `ssl.quorum.crl`, so the remainders
        // must be alike too, or begin alike.
        var (given, parts) = (name[...], key.name.split(separator: ".").map { letters(of: String($0)) }[...])
        while parts.count > 1, let part = parts.first, given.hasPrefix(part) {
            given.removeFirst(part.count)
            parts.removeFirst()
        }
        let rest = parts.joined()
        let isAlike =
            given.prefix(4) == rest.prefix(4) || NearestName.suggestion(for: String(given), among: [rest]) != nil
        return isAlike ? key : nil
    }

    /// Returns the protecting key that has exactly the letters `name`. The keys for authentication have such specific
    /// names that they are recognised behind any prefix.
    private static func exactKey(in name: String) -> ConfigurationKey? {
        protectingKeys.first { key in
            let own = letters(of: key.name)
            return name == own || own.contains("auth") && name.hasSuffix(own)
        }
    }
}
