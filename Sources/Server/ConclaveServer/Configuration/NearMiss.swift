import ConclaveCore

/// Recognises the protecting key that an operator meant by a name that the server does not know.
///
/// A near miss stops the start, so the rules are stricter than those for the suggestions in warnings. All comparisons
/// ignore case and every character other than letters and digits.
enum NearMiss {
    /// A protecting key that a name resembles.
    struct Match {
        let key: ConfigurationKey
        /// Whether the name can only be a misspelling of the key. See ``SuspectedSlip``.
        let isCertain: Bool
    }

    private static let keys = ConfigurationKey.all.filter { !$0.name.hasSuffix(".") }
    private static let protectingKeys = keys.filter { $0.protection != nil }
    private static let keysByLetters = Dictionary(keys.map { (letters(of: $0.name), $0) }) { first, _ in first }
    private static let keysByStem = Dictionary(keys.map { (stem(of: $0.name), $0) }) { first, _ in first }

    /// Returns the protecting key that `name` misspells or describes.
    ///
    /// - Parameter isForeign: whether the name belongs to a variable or a Java option that may be meant for another
    ///   program. A name with the prefix `zookeeper.`, or one like it, is always meant for the server.
    static func match(_ name: String, isForeign: Bool = false) -> Match? {
        let unprefixed = withoutPrefix(name)
        let (given, isOurs) = (unprefixed ?? letters(of: name), unprefixed != nil || !isForeign)
        if let key = keysByStem[stem(of: given)] {
            return key.protection == nil ? nil : Match(key: key, isCertain: isOurs)
        }
        if let key = describedKey(in: given) { return Match(key: key, isCertain: false) }
        // If a key takes any text, the value cannot confirm that a foreign name is a typo of it.
        let nearest = nearestKey(to: given).flatMap { isOurs || $0.protection?.request != .anyText ? $0 : nil }
        guard let key = nearest ?? authenticationKey(ending: given), key.protection != nil else { return nil }
        return Match(key: key, isCertain: isOurs)
    }

    /// Returns each pair of adjacent words in an entry's value as an entry, because the pair may be a setting in
    /// another notation, as in `export ENFORCE_AUTH=true` or `- audit.enable: true`.
    static func pairs(inside entry: ConfigurationEntry) -> [ConfigurationEntry] {
        var pairs: [ConfigurationEntry] = []
        for part in entry.bareValue.split(whereSeparator: ",;".contains) {
            let words = part.split(whereSeparator: { $0.isWhitespace || "=:".contains($0) })
            for (name, value) in zip(words, words.dropFirst()).prefix(assignmentLimit - pairs.count) {
                pairs.append(ConfigurationEntry(key: String(name), value: String(value), origin: entry.origin))
            }
        }
        return pairs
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

    /// The number of assignments in one value that are examined, which keeps the search linear in the value's length.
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

    /// Returns the key for authentication with whose letters `name` ends. These keys have such specific names that they
    /// are recognised behind any prefix.
    private static func authenticationKey(ending name: String) -> ConfigurationKey? {
        protectingKeys.first { key in
            let own = letters(of: key.name)
            return own.contains("auth") && name.hasSuffix(own)
        }
    }

    private enum Word { case require, enable, auth, sasl, tls, client, quorum, admin, filler }

    /// The spellings of each word. A spelling stands before any shorter one with which it begins.
    private static let vocabulary: KeyValuePairs<String, Word> = [
        "enforced": .require, "enforce": .require, "required": .require, "require": .require, "enabled": .enable,
        "enable": .enable, "authentication": .auth, "auth": .auth, "sasl": .sasl, "tls": .tls, "client": .client,
        "quorum": .quorum, "admin": .admin, "server": .filler, "session": .filler, "conclave": .filler, "zoo": .filler,
    ]

    /// Returns the switch that the letters `name` describe in other words or in another order, as `auth.enabled` and
    /// Bitnami's `ZOO_ENABLE_AUTH` do. The name must consist entirely of words from the vocabulary.
    private static func describedKey(in name: String) -> ConfigurationKey? {
        var (rest, words) = (name[...], Set<Word>())
        while !rest.isEmpty {
            guard let next = vocabulary.first(where: { rest.hasPrefix($0.key) }) else { return nil }
            rest.removeFirst(next.key.count)
            if next.value != .filler { words.insert(next.value) }
        }
        if words == [.enable, .admin] { return ConfigurationKey.find("admin.enableServer") }
        if words == [.enable, .tls, .client] { return ConfigurationKey.find("secureClientPort") }
        if words == [.enable, .tls, .quorum] { return ConfigurationKey.find("sslQuorum") }
        // A name such as Kafka's `zookeeper.sasl.enabled` only offers a login, so it does not count.
        let demands: [Set<Word>] = [[.require, .auth], [.require, .sasl], [.enable, .auth]]
        guard demands.contains(where: { $0.isSubset(of: words) }), words.isDisjoint(with: [.admin, .tls]) else {
            return nil
        }
        if words.contains(.quorum) { return ConfigurationKey.find("quorum.auth.serverRequireSasl") }
        return ConfigurationKey.find(
            words.isSuperset(of: [.client, .sasl]) ? "sessionRequireClientSASLAuth" : "enforce.auth.enabled")
    }
}
