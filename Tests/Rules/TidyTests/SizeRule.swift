@testable import type_sizes

/// How large a type may be.
enum SizeRule {
    static let propertyLimit = 25
    static let lineLimit = 900

    /// Ceilings in place of the limits. Each may lie a tenth above the type's size, so that it follows a type that shrinks.
    struct Exception {
        let properties: Int?
        let lines: Int?
        let reason: String

        init(properties: Int? = nil, lines: Int? = nil, _ reason: String) {
            (self.properties, self.lines, self.reason) = (properties, lines, reason)
        }
    }

    static func violations(in sizes: [String: TypeSize], exceptions: [String: Exception]) -> [String] {
        var found: [String] = []
        for (name, size) in sizes {
            for (count, unit, limit, ceiling) in [
                (size.storedProperties.count, "stored properties", propertyLimit, exceptions[name]?.properties),
                (size.lines, "lines", lineLimit, exceptions[name]?.lines),
            ] {
                if count > ceiling ?? limit {
                    found.append("\(name) has \(count) \(unit), more than \(ceiling ?? limit): split the type")
                } else if ceiling != nil, count <= limit {
                    found.append("\(name) has only \(count) \(unit): remove its ceiling")
                } else if let ceiling, ceiling > count + count / 10 {
                    found.append("\(name) has only \(count) \(unit): lower its ceiling")
                }
            }
        }
        for (name, exception) in exceptions {
            if sizes[name] == nil { found.append("\(name) does not exist: remove its exception") }
            if exception.reason.isEmpty || exception.properties ?? exception.lines == nil {
                found.append("the exception for \(name) needs a ceiling and a reason")
            }
        }
        return found.sorted()
    }
}
