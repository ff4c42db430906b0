/// Request line and headers. Source: RFC 9112, sections 2 to 5.
struct HTTPRequest {
    let method: String
    let path: String
    private let isHTTP10: Bool
    private var arguments: [(name: String, value: [UInt8])] = []
    /// The header values, keyed by lower-case name. The values of a repeated header are joined with commas.
    private var headers: [String: String] = [:]

    init(lines: [[UInt8]]) throws(HTTPError) {
        let words = (lines.first ?? []).split(separator: UInt8(ascii: " "), omittingEmptySubsequences: false)
        guard words.count == 3, words[1].first == UInt8(ascii: "/"), words[2].starts(with: "HTTP/".utf8) else {
            throw HTTPError(400, "expected METHOD /PATH HTTP/1.1")
        }
        isHTTP10 = String(bytes: words[2]) == "HTTP/1.0"
        guard isHTTP10 || String(bytes: words[2]) == "HTTP/1.1" else {
            throw HTTPError(505, "this port speaks HTTP/1.1")
        }
        method = String(bytes: words[0])
        let target = words[1].prefix { $0 != UInt8(ascii: "?") }
        path = String(bytes: try Self.unescaped(target))
        for pair in words[1].dropFirst(target.count + 1).split(separator: UInt8(ascii: "&")) {
            let text = pair.map { $0 == UInt8(ascii: "+") ? UInt8(ascii: " ") : $0 }
            let name = text.prefix { $0 != UInt8(ascii: "=") }
            arguments.append(
                (String(bytes: try Self.unescaped(name)), try Self.unescaped(text.dropFirst(name.count + 1))))
        }
        for line in lines.dropFirst() { try addHeader(line) }
    }

    subscript(header: String) -> String? { headers[header] }

    var keepsConnection: Bool { !isHTTP10 && self["connection"]?.lowercased().contains("close") != true }

    func bytes(of argument: String) -> [UInt8]? { arguments.first { $0.name == argument }?.value }
    func texts(of argument: String) -> [String] {
        arguments.filter { $0.name == argument }.map { String(bytes: $0.value) }
    }
    func text(of argument: String) -> String? { texts(of: argument).first }

    /// Returns a query argument as a number, or `nil` if the argument is absent.
    func number(_ argument: String) throws(HTTPError) -> Int32? {
        guard let text = text(of: argument) else { return nil }
        guard let number = Int32(text) else { throw HTTPError(400, "\(argument) must be a whole number") }
        return number
    }

    /// Throws status 405 unless the request uses the method `wanted`. `HEAD` is accepted in place of `GET`.
    func require(_ wanted: String) throws(HTTPError) {
        guard method != wanted, (method, wanted) != ("HEAD", "GET") else { return }
        throw HTTPError(405, "this address takes \(wanted)", headers: [("Allow", wanted)])
    }

    private mutating func addHeader(_ line: [UInt8]) throws(HTTPError) {
        let name = line.prefix { $0 != UInt8(ascii: ":") }
        guard !name.isEmpty, name.count < line.count, name.allSatisfy({ $0 > 0x20 && $0 < 0x7F }),
            !line.contains(where: { $0 == 0 || $0 == 0x0D })
        else { throw HTTPError(400, "a header must look like NAME: VALUE") }
        var value = line.dropFirst(name.count + 1).drop { $0 == 0x20 || $0 == 0x09 }
        while value.last == 0x20 || value.last == 0x09 { value.removeLast() }
        headers.merge([(String(bytes: name).lowercased(), String(bytes: value))]) { $0 + ", " + $1 }
    }

    private static func unescaped(_ text: ArraySlice<UInt8>) throws(HTTPError) -> [UInt8] {
        var (rest, bytes) = (text, [UInt8]())
        while var byte = rest.popFirst() {
            if byte == UInt8(ascii: "%") {
                guard rest.count >= 2, let value = Int(digits: rest.prefix(2), radix: 16) else {
                    throw HTTPError(400, "two hexadecimal digits must follow a % in the address")
                }
                byte = UInt8(value)
                rest.removeFirst(2)
            }
            bytes.append(byte)
        }
        return bytes
    }
}

extension String {
    /// Decodes UTF-8, replacing invalid sequences with U+FFFD.
    package init(bytes: some Collection<UInt8>) { self.init(decoding: bytes, as: UTF8.self) }
}

extension Int {
    /// Parses ASCII digits. A leading sign is rejected.
    package init?(digits: some Collection<UInt8>, radix: Int = 10) {
        guard digits.allSatisfy({ $0 >= UInt8(ascii: "0") }) else { return nil }
        self.init(String(bytes: digits), radix: radix)
    }
}
