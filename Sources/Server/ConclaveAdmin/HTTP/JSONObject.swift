import ConclaveCore

/// A value that can be encoded in a JSON response of the admin port.
protocol JSONValue: Sendable {
    var json: JSON { get }
}

/// A builder for a JSON object that keeps its members in insertion order.
struct JSONObject: JSONValue, ExpressibleByDictionaryLiteral {
    private var members: [(key: String, value: JSON)]

    init(dictionaryLiteral members: (String, any JSONValue)...) { self.members = members.map { ($0, $1.json) } }
    init(_ members: [(String, some JSONValue)]) { self.members = members.map { ($0, $1.json) } }

    mutating func add(_ more: JSONObject) { members += more.members }

    func adding(_ more: JSONObject) -> JSONObject {
        var sum = self
        sum.add(more)
        return sum
    }

    var json: JSON { .object(members) }
    var text: String { json.indentedText }
}

extension Int: JSONValue { var json: JSON { .integer(Int64(self)) } }
extension Int32: JSONValue { var json: JSON { .integer(Int64(self)) } }
extension Int64: JSONValue { var json: JSON { .integer(self) } }
extension Bool: JSONValue { var json: JSON { .bool(self) } }
extension String: JSONValue { var json: JSON { .string(self) } }
extension Optional: JSONValue where Wrapped: JSONValue { var json: JSON { self?.json ?? .null } }
extension Array: JSONValue where Element: JSONValue { var json: JSON { .array(map(\.json)) } }

extension Double: JSONValue {
    /// The number rounded to at most four decimals, which is how Apache's server prints averages.
    var json: JSON { .number(isFinite ? (self * 10_000).rounded() / 10_000 : 0) }
}
