import ConclaveCore

/// Describes the errors of `Codable` in terms of the program's types alone.
///
/// The standard descriptions cannot be logged. Their texts and underlying errors quote numbers, raw values and stray
/// characters, and their coding paths contain the keys of dictionaries.
package enum CodingErrorText {
    /// The underlying error with which the library's own decoder says what a value must be, such as `a valid UInt16`.
    package struct Requirement: Error, CustomStringConvertible {
        package let description: String

        package init(_ description: String) { self.description = description }
    }

    /// How deep, and through how many properties of each value, the search for a wrapped error goes.
    private static let (depthLimit, widthLimit) = (4, 32)

    /// Returns `nil` unless the value is a `DecodingError` or an `EncodingError`.
    static func description(of value: Any) -> String? {
        if let error = value as? Swift.EncodingError {
            guard case .invalidValue(_, let context) = error else { return "the value cannot be encoded" }
            return "the value cannot be encoded: \(subject(context.codingPath)) is not valid"
        }
        return (value as? Swift.DecodingError).map { "the data cannot be decoded: " + problem($0) }
    }

    /// Describes the first error of `Codable` among the value's properties, if there is one.
    static func description(within value: Any, depth: Int = 0) -> String? {
        guard depth < depthLimit else { return nil }
        for child in Mirror(reflecting: value).children.prefix(widthLimit) {
            if let text = description(of: child.value) ?? description(within: child.value, depth: depth + 1) {
                return text
            }
        }
        return nil
    }

    private static func problem(_ error: Swift.DecodingError) -> String {
        switch error {
        case .keyNotFound(let key, let context): return "\(subject(context.codingPath + [key])) is missing"
        case .typeMismatch(let type, let context):
            return explanation(in: context) ?? "\(subject(context.codingPath)) is not of the type \(type)"
        case .valueNotFound(let type, let context):
            return "\(subject(context.codingPath)) is null or absent, but must be of the type \(type)"
        case .dataCorrupted(let context):
            if let text = explanation(in: context) { return text }
            // `JSONDecoder` reports both bad syntax and a number that does not fit its type without a path.
            return context.codingPath.isEmpty
                ? "it is malformed, or has a value that does not fit its type"
                : "\(subject(context.codingPath)) has a value that its type does not allow"
        @unknown default: return "it does not match the type"
        }
    }

    private static func explanation(in context: Swift.DecodingError.Context) -> String? {
        if let error = context.underlyingError as? JSONDocument.SyntaxError { return error.description }
        return (context.underlyingError as? Requirement).map { "\(subject(context.codingPath)) is not \($0)" }
    }

    private static func subject(_ path: [any CodingKey]) -> String {
        path.isEmpty ? "the top level" : "the field \"\(text(of: path))\""
    }

    /// Names the place that a coding path leads to, such as `hosts[2].port`. The key of a dictionary appears as `*`.
    package static func text(of path: [any CodingKey]) -> String {
        var text = ""
        for key in path {
            if let index = key.intValue, key.stringValue == "Index \(index)" {
                text += "[\(index)]"
            } else {
                text += (text.isEmpty ? "" : ".") + (isDeclared(key) ? key.stringValue : "*")
            }
        }
        return text
    }

    /// Returns whether a key is a plain case of an enum such as `CodingKeys`. Any other key may come from the data.
    private static func isDeclared(_ key: any CodingKey) -> Bool {
        let mirror = Mirror(reflecting: key)
        return mirror.displayStyle == .enum && mirror.children.isEmpty
    }
}
