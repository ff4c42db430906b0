import ConclaveAdmin
import ConclaveCore

/// An HTTP response as parsed by a client. Only bodies with a `Content-Length` are supported, because the admin port
/// sends no others.
struct AdminResponse: Sendable {
    struct Failure: Error { let message: String }

    let status: Int
    /// The header values, keyed by lower-case name.
    private(set) var headers: [String: String] = [:]
    private(set) var body: [UInt8] = []
    private var length = 0

    /// Parses the status line and headers. Returns `nil` if they have not arrived completely.
    init?(beginning bytes: [UInt8]) throws(Failure) {
        let (start, ending) = (Array("HTTP/1.".utf8), Array("\r\n\r\n".utf8))
        guard bytes.starts(with: start) || start.starts(with: bytes) else {
            throw Failure(message: "the answer is not HTTP; is this the admin port?")
        }
        guard let end = bytes.indices.prefix(HTTPLimits.head.value).first(where: { bytes[$0...].starts(with: ending) })
        else {
            if bytes.count < HTTPLimits.head.value + ending.count { return nil }
            throw Failure(message: "the headers of the answer are longer than \(HTTPLimits.head.value) bytes")
        }
        let lines = String(bytes: bytes[..<end]).split(whereSeparator: \.isNewline)
        status = Int(lines[0].dropFirst(9).prefix(3)) ?? 0
        for line in lines.dropFirst() {
            let name = line.prefix { $0 != ":" }
            headers[name.lowercased()] = String(line.dropFirst(name.count + 1).drop { $0 == " " })
        }
        length = number("content-length") ?? 0
        guard length <= HTTPLimits.answer.value else {
            throw Failure(message: "the answer is longer than \(HTTPLimits.answer.value) bytes")
        }
        append(bytes[(end + ending.count)...])
    }

    var isWhole: Bool { body.count == length }

    mutating func append(_ bytes: ArraySlice<UInt8>) { body += bytes.prefix(length - body.count) }

    /// Returns a header's value as an unsigned number.
    func number(_ header: String) -> Int? { headers[header].flatMap { Int(digits: $0.utf8) } }
}
