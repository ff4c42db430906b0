/// What can stand in an answer of the admin port.
protocol JSONValue: Sendable {
    func write(into text: inout String, depth: Int)
}

/// Members in their order. The layout is that of Apache's admin server: probes search for `"error" : null`.
struct JSONObject: JSONValue, ExpressibleByDictionaryLiteral {
    private var members: [(String, any JSONValue)]

    init(dictionaryLiteral members: (String, any JSONValue)...) { self.members = members }
    init(_ members: [(String, some JSONValue)]) { self.members = members.map { ($0, $1) } }

    mutating func add(_ more: JSONObject) { members += more.members }

    func adding(_ more: JSONObject) -> JSONObject {
        var sum = self
        sum.add(more)
        return sum
    }

    var text: String {
        var text = ""
        write(into: &text, depth: 0)
        return text
    }

    func write(into text: inout String, depth: Int) {
        guard !members.isEmpty else { return text += "{ }" }
        let margin = "\n" + String(repeating: "  ", count: depth)
        for (index, (key, value)) in members.enumerated() {
            text += (index == 0 ? "{" : ",") + margin + "  "
            key.write(into: &text, depth: 0)
            text += " : "
            value.write(into: &text, depth: depth + 1)
        }
        text += margin + "}"
    }
}

extension JSONValue where Self: LosslessStringConvertible {
    func write(into text: inout String, depth: Int) { text += description }
}

extension Int: JSONValue {}
extension Int32: JSONValue {}
extension Int64: JSONValue {}
extension Bool: JSONValue {}

extension String: JSONValue {
    func write(into text: inout String, depth: Int) {
        text += "\""
        defer { text += "\"" }
        guard utf8.contains(where: { $0 < 0x20 || $0 == 0x22 || $0 == 0x5C }) else { return text += self }
        for scalar in unicodeScalars {
            switch scalar {
            case "\"", "\\": text += "\\\(scalar)"
            case "\n": text += "\\n"
            case ..<" ": text += (scalar.value < 0x10 ? "\\u000" : "\\u00") + String(scalar.value, radix: 16)
            default: text.unicodeScalars.append(scalar)
            }
        }
    }
}

extension Optional: JSONValue where Wrapped: JSONValue {
    func write(into text: inout String, depth: Int) {
        if let self { self.write(into: &text, depth: depth) } else { text += "null" }
    }
}

extension Array: JSONValue where Element: JSONValue {
    func write(into text: inout String, depth: Int) {
        text += "["
        for (index, element) in enumerated() {
            text += index == 0 ? " " : ", "
            element.write(into: &text, depth: depth)
        }
        text += " ]"
    }
}
