import ConclaveCore
import ConclaveWire
import Testing

/// Every frame captured from the reference's client port.
struct CapturedFramesTests {
    /// Requests that cannot come back as they went: an operation nobody knows, a body too short, and a null list that
    /// is read as an empty one.
    private static let oneWay: Set<String> = ["unknown-opcode", "short-body", "create-null-acl"]

    private var exchanges: [Vectors.Exchange] { Vectors.clientFrames + Vectors.saslFrames }

    private func operation(_ exchange: Vectors.Exchange) throws -> OperationCode {
        var reader = ByteReader(payload(exchange.request))
        return try RequestHeader(from: &reader).operation
    }

    @Test("All 83 client frames and 10 SASL frames captured from Apache ZooKeeper are loaded")
    func count() {
        #expect(Vectors.clientFrames.count == 83)
        #expect(Vectors.saslFrames.count == 10)
    }

    @Test("Captured requests round-trip byte for byte, and truncated or corrupted copies are handled safely")
    func requests() throws {
        for exchange in exchanges where !exchange.isConnect && !Self.oneWay.contains(exchange.name) {
            try Handling.all(.request(exchange.name, payload(exchange.request)))
        }
    }

    @Test("Captured replies round-trip byte for byte, and truncated or corrupted copies are handled safely")
    func replies() throws {
        for exchange in exchanges where !exchange.isConnect {
            guard let response = exchange.response else { continue }
            try Handling.all(.reply(exchange.name, to: try operation(exchange), payload(response)))
        }
    }

    @Test("Captured watch notifications round-trip byte for byte, and writeEventFrame produces the same bytes")
    func events() throws {
        let frames = exchanges.flatMap(\.events)
        #expect(frames.count == 14)
        for frame in frames {
            try Handling.all(.event(frame, payload(frame)))
            var reader = ByteReader(payload(frame))
            let header = try ReplyHeader(from: &reader)
            #expect(header == ReplyHeader(xid: ReservedXid.notification, zxid: Zxid(rawValue: -1)))
            let event = try WatcherEvent(from: &reader)
            #expect(event.state == WatcherEvent.connectedState)
            #expect(WatchEvent.Kind(rawValue: event.type) != nil)
            #expect(written { $0.writeEventFrame(type: event.type, path: event.path) } == bytes(frame))
        }
    }

    @Test("Captured connect requests and responses round-trip byte for byte, with and without the read-only byte")
    func connects() throws {
        for exchange in exchanges where exchange.isConnect {
            let request = payload(exchange.request)
            // Without its last byte the message of a new client is that of an old one.
            let isOld = exchange.name == "connect-old-client"
            try Handling.all(
                .connectRequest(exchange.name, request, wholeAt: isOld ? [] : [request.count - 1]))
            guard let response = exchange.response.map(payload) else { continue }
            try Handling.all(
                .connectResponse(exchange.name, response, wholeAt: isOld ? [] : [response.count - 1]))
        }
    }

    @Test("The connect response for a closed session matches the one captured from Apache ZooKeeper")
    func sessionGone() throws {
        let exchange = try #require(exchanges.first { $0.name == "connect-closed-session" })
        #expect(
            written { $0.writeConnectFrame(.sessionGone(readOnly: false)) } == bytes(try #require(exchange.response)))
    }

    @Test("A captured request with an unknown operation or a short body is refused, and a null ACL reads as empty")
    func oneWayRequests() throws {
        func request(_ name: String) throws -> ClientRequest {
            let exchange = try #require(exchanges.first { $0.name == name })
            var reader = ByteReader(payload(exchange.request))
            let header = try RequestHeader(from: &reader)
            return try ClientRequest.decode(header.operation, from: &reader)
        }
        #expect(throws: DecodingError.invalid("operation 99")) { try request("unknown-opcode") }
        #expect(throws: DecodingError.truncated) { try request("short-body") }
        let create = CreateRequest(operation: .create, path: "/x", data: [], acl: [], flags: 0)
        #expect(try request("create-null-acl") == .create(create))
    }

    @Test("The captured reply to a failed multi has no error in its header and an error result for each operation")
    func failedMulti() throws {
        let exchange = try #require(exchanges.first { $0.name == "multi-fail" })
        var reader = ByteReader(payload(try #require(exchange.response)))
        #expect(try ReplyHeader(from: &reader).error == .ok)
        let results = try reader.readMultiResults()
        #expect(results == MultiResult.failures(count: 3, failedAt: 1, .badVersion))
        let failure = try #require(MultiResult.firstFailure(in: results))
        #expect(failure == (1, .badVersion))
    }

    @Test("The frame decoder returns every captured frame unchanged when it is fed one byte at a time")
    func byteByByte() throws {
        let frames = exchanges.flatMap {
            [bytes($0.request)] + $0.events.map(bytes) + ($0.response.map { [bytes($0)] } ?? [])
        }
        var decoder = FrameDecoder()
        var found: [[UInt8]] = []
        for byte in frames.joined() {
            decoder.append([byte].span)
            while let range = try decoder.nextFrame() { found.append(Array(decoder.buffer[range])) }
        }
        #expect(found == frames.map { Array($0.dropFirst(4)) })
        #expect(decoder.pendingBytes == 0)
    }

    @Test("Reading the path and watch flag of getData and exists in place agrees with decoding the whole request")
    func inPlace() throws {
        for exchange in exchanges where exchange.name.hasPrefix("getData") || exchange.name.hasPrefix("exists") {
            var decoder = FrameDecoder()
            decoder.append(bytes(exchange.request).span)
            let range = try #require(try decoder.nextFrame())
            var reader = ByteReader(decoder.buffer, in: range)
            let header = try RequestHeader(from: &reader)
            var second = reader
            let read = try PathAndFlag(from: &reader)
            let path = NodePath(utf8: Array(decoder.buffer[read.path]))
            let request = try ClientRequest.decode(header.operation, from: &second)
            let isExists = header.operation == .exists
            #expect(
                request == (isExists ? .exists(path: path, watch: read.flag) : .getData(path: path, watch: read.flag)))
        }
    }
}
