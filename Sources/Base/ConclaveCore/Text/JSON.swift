/// A value in JSON (RFC 8259), for the tool and the admin port.
package enum JSON: Sendable, Equatable {
    case null
    case bool(Bool)
    case integer(Int64)
    case number(Double)
    case string(String)
    case array([JSON])
    /// A JSON object, whose keys are written in the given order.
    case object([(key: String, value: JSON)])

    /// The value as compact JSON on one line.
    package var text: String { text(depth: nil) }

    /// The value indented exactly as Apache's admin server does it, because health probes search for the text `"error"
    /// : null`.
    package var indentedText: String { text(depth: 0) }

    package static func == (left: JSON, right: JSON) -> Bool { left.text == right.text }

    private func text(depth: Int?) -> String {
        var result = ""
        write(into: &result, depth: depth)
        return result
    }

    /// Appends the value to `result` at the indentation level `depth`, or in compact form if `depth` is `nil`.
    private func write(into result: inout String, depth: Int?) {
        let blank = depth == nil ? "" : " "
        switch self {
        case .null: result += "null"
        case .bool(let value): result += value ? "true" : "false"
        case .integer(let value): result += String(value)
        case .number(let value): result += value.isFinite ? String(value) : "null"
        case .string(let value): Self.quote(value, into: &result)
        case .array(let values):
            result += "["
            for (index, value) in values.enumerated() {
                result += (index > 0 ? "," : "") + blank
                value.write(into: &result, depth: depth)
            }
            result += blank + "]"
        case .object(let members):
            let margin = depth.map { "\n" + String(repeating: "  ", count: $0) } ?? ""
            result += "{"
            for (index, member) in members.enumerated() {
                if index > 0 { result += "," }
                result += margin + blank + blank
                Self.quote(member.key, into: &result)
                result += depth == nil ? ":" : " : "
                member.value.write(into: &result, depth: depth.map { $0 + 1 })
            }
            result += (members.isEmpty ? blank : margin) + "}"
        }
    }

    private static func quote(_ text: String, into result: inout String) {
        result += "\""
        defer { result += "\"" }
        guard text.utf8.contains(where: mayNeedEscape) else { return result += text }
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\"": result += "\\\""
            case "\\": result += "\\\\"
            case "\n": result += "\\n"
            case "\r": result += "\\r"
            case "\t": result += "\\t"
            case _ where scalar.isControl:
                let digits = String(scalar.value, radix: 16)
                result += "\\u" + String(repeating: "0", count: 4 - digits.count) + digits
            default: result.unicodeScalars.append(scalar)
            }
        }
    }

    private static func mayNeedEscape(_ byte: UInt8) -> Bool {
        byte < 0x20 || byte > 0x7E || byte == 0x22 || byte == 0x5C
    }
}

extension JSON: ExpressibleByStringLiteral, ExpressibleByIntegerLiteral, ExpressibleByBooleanLiteral {
    package init(stringLiteral value: String) { self = .string(value) }
    package init(integerLiteral value: Int64) { self = .integer(value) }
    package init(booleanLiteral value: Bool) { self = .bool(value) }
}
