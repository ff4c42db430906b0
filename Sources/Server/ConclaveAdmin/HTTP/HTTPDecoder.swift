import ConclaveCore

/// Parses HTTP requests and their bodies from a byte stream. After an error, the rest of the stream cannot be parsed.
///
/// Source: RFC 9112, sections 6 and 7.
struct HTTPDecoder {
    private enum State: Equatable {
        case head
        case body(left: Int)
        case chunkSize
        case chunk(left: Int)
        case chunkEnd
        case trailer
    }

    private var state = State.head
    private var buffer: ArraySlice<UInt8> = []
    private var lines: [[UInt8]] = []
    /// The bytes consumed so far of the request line and headers, or of the framing between two chunks.
    private var lineBytes = 0

    /// Whether a part of the last request's body has not been taken.
    var isInBody: Bool { state != .head }
    var isEmpty: Bool { buffer.isEmpty }

    mutating func append(_ bytes: [UInt8]) { buffer = (Array(buffer) + bytes)[...] }

    /// Returns the next request, or `nil` until its request line and all its headers have arrived.
    mutating func nextRequest() throws(HTTPError) -> HTTPRequest? {
        while let line = try nextLine() {
            guard line.isEmpty else {
                lines.append(line)
                continue
            }
            if lines.isEmpty { continue }
            let request = try HTTPRequest(lines: lines)
            (state, lines, lineBytes) = (try Self.body(of: request), [], 0)
            return request
        }
        return nil
    }

    /// Returns the body bytes that have arrived since the last call.
    mutating func takeBody() throws(HTTPError) -> [UInt8] {
        var body: [UInt8] = []
        while let next = try step(&body) { state = next }
        return body
    }

    /// Decodes the next piece of the body and returns the new state. Returns `nil` if the body is complete or more
    /// input is needed.
    private mutating func step(_ body: inout [UInt8]) throws(HTTPError) -> State? {
        switch state {
        case .head: return nil
        case .body(0): return .head
        case .chunk(0): return .chunkEnd
        case .body(let left): return move(left, to: &body).map { .body(left: left - $0) }
        case .chunk(let left): return move(left, to: &body).map { .chunk(left: left - $0) }
        case .chunkSize:
            guard let line = try nextLine() else { return nil }
            guard let size = Int(digits: line.prefix { $0 != UInt8(ascii: ";") }, radix: 16) else {
                throw HTTPError(400, "expected the size of a chunk")
            }
            lineBytes = 0
            return size == 0 ? .trailer : .chunk(left: size)
        case .chunkEnd:
            guard let line = try nextLine() else { return nil }
            guard line.isEmpty else { throw HTTPError(400, "a chunk is longer than its size says") }
            return .chunkSize
        case .trailer:
            guard let line = try nextLine() else { return nil }
            guard line.isEmpty else { return .trailer }
            lineBytes = 0
            return .head
        }
    }

    private mutating func move(_ limit: Int, to body: inout [UInt8]) -> Int? {
        let count = min(limit, buffer.count)
        body += buffer.prefix(count)
        buffer.removeFirst(count)
        return count == 0 ? nil : count
    }

    private mutating func nextLine() throws(HTTPError) -> [UInt8]? {
        let line = buffer.prefix { $0 != 0x0A }
        guard lineBytes + line.count < HTTPLimits.head.value else {
            throw HTTPError(431, "the request line and headers exceed \(HTTPLimits.head.value) bytes")
        }
        guard line.count < buffer.count else { return nil }
        lineBytes += line.count + 1
        buffer.removeFirst(line.count + 1)
        return Array(line.last == 0x0D ? line.dropLast() : line)
    }

    private static func body(of request: HTTPRequest) throws(HTTPError) -> State {
        switch (request["transfer-encoding"]?.lowercased(), request["content-length"]) {
        case (nil, nil): return .head
        case ("chunked", nil): return .chunkSize
        case (nil, let text?):
            guard let length = Int(digits: text.utf8) else { throw HTTPError(400, "Content-Length must be a number") }
            return length == 0 ? .head : .body(left: length)
        case (_?, _): throw HTTPError(400, "a body has either a Content-Length or Transfer-Encoding: chunked")
        }
    }
}
