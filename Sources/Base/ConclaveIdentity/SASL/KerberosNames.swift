/// Maps a Kerberos principal, `service[/host]@REALM`, to an id in the `sasl` scheme. The first matching rule produces a
/// short name. The host and the realm are then appended, unless the configuration removes them.
///
/// - `DEFAULT` matches the principals of the default realm, and produces the service.
/// - `RULE:[parts:format](pattern)s/from/to/g` matches principals that have `parts` components (1 or 2) before the `@`.
///   It builds a name from `format`, in which `$0` is the realm, `$1` the service and `$2` the host. That name must
///   match the regular expression `pattern`, and is then edited as by `sed`. The pattern and the edit are optional.
package struct KerberosNames: Sendable {
    private enum Rule: Sendable {
        case standard
        case custom(parts: Int, format: String, pattern: String?, change: (from: String, to: String, isRepeated: Bool)?)
    }

    private var rules: [Rule] = []
    private let removesHost: Bool
    private let removesRealm: Bool

    package init(rules text: String = "DEFAULT", removesHost: Bool, removesRealm: Bool) throws(SecurityError) {
        self.removesHost = removesHost
        self.removesRealm = removesRealm
        var rest = text.drop(while: \.isWhitespace)
        while !rest.isEmpty {
            guard let rule = Self.rule(&rest) else {
                throw SecurityError(
                    "rule \(rules.count + 1) must be DEFAULT or RULE:[PARTS:FORMAT](PATTERN)s/FROM/TO/g")
            }
            rules.append(rule)
            rest = rest.drop(while: \.isWhitespace)
        }
    }

    package func id(of principal: String, defaultRealm: String?) throws(SecurityError) -> String {
        let halves = principal.split(separator: "@", omittingEmptySubsequences: false)
        let parts = halves[0].split(separator: "/", omittingEmptySubsequences: false)
        // Reject backslashes, because they could escape a "/" or "@" inside a component.
        guard halves.count == 2, parts.count <= 2, !principal.contains("\\"),
            let short = rules.lazy.compactMap({ Self.apply($0, [halves[1]] + parts, defaultRealm) }).first,
            !short.isEmpty, !short.contains(where: "/@".contains)
        else { throw SecurityError("no rule of security.auth_to_local produces a short name for \(principal)") }
        return short + (removesHost || parts.count == 1 ? "" : "/\(parts[1])") + (removesRealm ? "" : "@\(halves[1])")
    }

    private static func rule(_ rest: inout Substring) -> Rule? {
        func takes(_ word: String) -> Bool {
            guard rest.hasPrefix(word) else { return false }
            rest = rest.dropFirst(word.count)
            return true
        }
        func text(upTo end: Character) -> String? {
            guard let index = rest.firstIndex(of: end) else { return nil }
            defer { rest = rest[index...].dropFirst() }
            return String(rest[..<index])
        }
        // An invalid regular expression makes the whole rule invalid.
        func expression(upTo end: Character) -> String? {
            text(upTo: end).flatMap { (try? Regex($0)) == nil ? nil : $0 }
        }

        if takes("DEFAULT") { return .standard }
        guard takes("RULE:["), let parts = text(upTo: ":").flatMap({ Int($0) }), let format = text(upTo: "]") else {
            return nil
        }
        var pattern: String?
        if takes("(") {
            pattern = expression(upTo: ")")
            guard pattern != nil else { return nil }
        }
        guard takes("s/") else { return .custom(parts: parts, format: format, pattern: pattern, change: nil) }
        guard let from = expression(upTo: "/"), let to = text(upTo: "/") else { return nil }
        return .custom(parts: parts, format: format, pattern: pattern, change: (from, to, takes("g")))
    }

    /// Returns the short name that a rule produces, or `nil` if the rule does not match.
    ///
    /// - Parameter values: the principal's realm, followed by its components.
    private static func apply(_ rule: Rule, _ values: [Substring], _ defaultRealm: String?) -> String? {
        guard case .custom(let parts, let format, let pattern, let change) = rule else {
            return String(values[0]) == defaultRealm ? String(values[1]) : nil
        }
        guard parts == values.count - 1 else { return nil }
        let name = fill(format, values)
        // Neither regular expression can fail to compile, because both were validated when the rule was parsed.
        if let pattern, (try? Regex(pattern).wholeMatch(in: name)) == nil { return nil }
        guard let change else { return name }
        return try? name.replacing(Regex(change.from), maxReplacements: change.isRepeated ? .max : 1) { match in
            fill(change.to, match.output.map { $0.substring ?? "" })
        }
    }

    /// Replaces the placeholders `$0` to `$9` in `format` with the corresponding `values`.
    private static func fill(_ format: String, _ values: [Substring]) -> String {
        var (text, rest) = ("", format[...])
        while let character = rest.popFirst() {
            if character == "$", let index = rest.first?.wholeNumberValue, values.indices.contains(index) {
                text += values[index]
                rest.removeFirst()
            } else {
                text.append(character)
            }
        }
        return text
    }
}
