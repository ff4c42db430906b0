import ConclaveCore
import ConclaveStorage
import ConclaveWire
import Testing
import WireFixtures

/// What decoders must not accept, and what they must put up with.
struct MalformedRequestTests {
    private func request(
        _ operation: OperationCode, _ write: (inout ByteWriter) -> Void
    ) throws(DecodingError) -> ClientRequest {
        var reader = ByteReader(written(write))
        return try ClientRequest.decode(operation, from: &reader)
    }

    private func transaction(type: Int32, _ write: (inout ByteWriter) -> Void) throws(DecodingError) -> Transaction {
        var reader = ByteReader(
            written {
                let header = TransactionHeader(session: .none, cxid: 1, zxid: .zero, timeMilliseconds: 2)
                TransactionCodec.encode(header, type: OperationCode(rawValue: type), into: &$0)
                write(&$0)
            })
        return try TransactionCodec.decode(&reader)
    }

    // MARK: Requests

    @Test("A request with a null path is refused for every operation that needs a path")
    func nullPaths() {
        let withPath = (-20...120).map(OperationCode.init(rawValue:)).filter { operation in
            switch operation {
            case .ping, .whoAmI, .closeSession, .multi, .multiRead, .reconfig, .auth, .sasl, .setWatches, .setWatches2,
                .getEphemerals:
                false
            default: operation.isClientRequest
            }
        }
        #expect(withPath.count == 18)
        for operation in withPath {
            #expect(throws: DecodingError.null("path"), "\(operation)") {
                try request(operation) {
                    $0.writeInt32(-1)
                    $0.writeInt64(0)
                    $0.writeInt64(0)
                }
            }
        }
        var reader = ByteReader([0xFF, 0xFF, 0xFF, 0xFF, 0x01])
        #expect(throws: DecodingError.null("path")) { try PathAndFlag(from: &reader) }
        #expect(throws: DecodingError.null("path")) {
            try request(.setWatches) {
                $0.writeInt64(0)
                $0.writeInt32(1)
                $0.writeInt32(-1)
                $0.writeInt64(0)
            }
        }
    }

    @Test("A null getEphemerals prefix, null setWatches lists, and null SASL and auth tokens are accepted")
    func toleratedNulls() throws {
        #expect(try request(.getEphemerals) { $0.writeInt32(-1) } == .getEphemerals(prefix: nil))
        let watches = try request(.setWatches) {
            $0.writeInt64(9)
            for _ in 0..<3 { $0.writeInt32(-1) }
        }
        #expect(watches == .setWatches(SetWatches(relativeZxid: Zxid(rawValue: 9))))
        #expect(try request(.sasl) { $0.writeInt32(-1) } == .sasl(token: []))
        let auth = try request(.auth) {
            $0.writeInt32(0)
            $0.writeString("ip")
            $0.writeInt32(-1)
        }
        #expect(auth == .auth(scheme: "ip", credential: []))
    }

    @Test("A null scheme is refused in an auth request, and a null scheme or id in an ACL is read as empty")
    func nullTexts() throws {
        #expect(throws: DecodingError.null("scheme")) {
            try request(.auth) {
                $0.writeInt32(0)
                $0.writeInt32(-1)
                $0.writeInt32(-1)
            }
        }
        for isSchemeNull in [true, false] {
            let decoded = try request(.setACL) {
                $0.writePath("/a")
                $0.writeInt32(1)
                $0.writeInt32(31)
                $0.writeOptionalString(isSchemeNull ? nil : "world")
                $0.writeOptionalString(nil)
                $0.writeInt32(0)
            }
            let identity = Identity(scheme: isSchemeNull ? "" : "world", id: "")
            #expect(decoded == .setACL(path: "/a", acl: [ACL(.all, for: identity)], version: 0))
        }
    }

    @Test(
        "A request field whose length is below -1 or exceeds the remaining bytes is refused",
        arguments: [-2, Int32.min, 3, 1_000_000, Int32.max])
    func badLengths(length: Int32) {
        for operation: OperationCode in [.create, .getData, .delete, .setACL, .sync, .getEphemerals, .sasl, .reconfig] {
            #expect(throws: DecodingError.badLength(length), "\(operation)") {
                try request(operation) {
                    $0.writeInt32(length)
                    $0.writeRaw([0, 0])
                }
            }
        }
    }

    @Test(
        "A list whose count is below -1 or cannot fit into the remaining bytes is refused",
        arguments: [-2, Int32.min, 2, Int32.max])
    func badCounts(count: Int32) {
        #expect(throws: DecodingError.badLength(count)) {
            try request(.setACL) {
                $0.writePath("/a")
                $0.writeInt32(count)
                $0.writeInt64(0)
                $0.writeInt64(0)
            }
        }
        #expect(throws: DecodingError.badLength(count)) {
            try request(.setWatches) {
                $0.writeInt64(0)
                $0.writeInt32(count)
                $0.writeInt32(0)
            }
        }
        #expect(throws: DecodingError.badLength(count)) {
            try transaction(type: OperationCode.multi.rawValue) {
                $0.writeInt32(count)
                $0.writeInt64(0)
            }
        }
        var reader = ByteReader(
            written {
                $0.writeInt32(count)
                $0.writeInt64(0)
            })
        #expect(throws: DecodingError.badLength(count)) { try SnapshotCodec.readSessions(from: &reader) }
    }

    @Test("An ACL id that is not valid UTF-8 is refused in a request and repaired in a stored transaction")
    func notUTF8() throws {
        let bad = written {
            $0.writePath("/a")
            $0.writeInt32(1)
            $0.writeInt32(31)
            $0.writeString("digest")
            $0.writeBuffer([0x78, 0xED, 0xA0, 0xBD, 0xED, 0xB8, 0x80])
            $0.writeInt32(1)
        }
        #expect(throws: DecodingError.notUTF8) { try request(.setACL) { $0.writeRaw(bad) } }
        let stored = try transaction(type: OperationCode.setACL.rawValue) { $0.writeRaw(bad) }
        guard case .setACL(_, let acl, 1) = stored.change else {
            Issue.record("\(stored)")
            return
        }
        #expect(acl[0].identity.id.hasPrefix("x\u{FFFD}"))
    }

    @Test("The request decoder accepts a path of arbitrary bytes without validating it")
    func anyPath() throws {
        let path = NodePath(utf8: [0xFF, 0x00, 0x2F])
        #expect(try request(.sync) { $0.writePath(path) } == .sync(path: path))
    }

    @Test("Decoding a request or a reply fails for an operation code that clients do not send")
    func unknownOperations() {
        for code: Int32 in [0, 10, 20, 23, 99, 108, -1, -10, -12, .min, .max] {
            let operation = OperationCode(rawValue: code)
            #expect(!operation.isClientRequest)
            #expect(throws: DecodingError.invalid("operation \(code)")) {
                try request(operation) { $0.writePath("/a") }
            }
            #expect(throws: DecodingError.self) {
                var reader = ByteReader([])
                return try ReplyBody.decode(for: operation, from: &reader)
            }
        }
    }

    // MARK: Multi

    private func parts(_ count: Int) -> [ClientRequest] {
        [ClientRequest](repeating: .check(path: "/", version: 1), count: count)
    }

    @Test("A multi with 50,000 operations decodes, and so do its results")
    func longMulti() throws {
        let long = ClientRequest.multi(parts(50_000))
        #expect(try request(.multi) { long.encodeBody(into: &$0) } == long)
        let results = [MultiResult](repeating: .checked, count: 50_000)
        var reader = ByteReader(written { $0.writeMultiResults(results) })
        #expect(try reader.readMultiResults().count == 50_000)
    }

    @Test("A multi accepts only creates, deletes, setData and checks, and a multiRead only getData and getChildren")
    func multiParts() {
        let inMulti: Set<Int32> = [1, 2, 5, 13, 15, 19, 21]
        for code: Int32 in -12...110 {
            let operation = OperationCode(rawValue: code)
            #expect(operation.isPartOfMulti == inMulti.contains(code))
            #expect(operation.isPartOfMultiRead == [4, 8].contains(code))
            for container: OperationCode in [.multi, .multiRead]
            where !(container == .multi ? operation.isPartOfMulti : operation.isPartOfMultiRead) {
                #expect(throws: DecodingError.invalid("operation \(code) within a multi")) {
                    try request(container) {
                        MultiHeader(type: operation, isDone: false, error: MultiHeader.noError).encode(into: &$0)
                        MultiHeader.end.encode(into: &$0)
                    }
                }
            }
        }
    }

    @Test("A request with 100,000 nested multis is refused without exhausting the stack")
    func nesting() {
        #expect(throws: DecodingError.invalid("operation 14 within a multi")) {
            try request(.multi) {
                for _ in 0..<100_000 {
                    MultiHeader(type: .multi, isDone: false, error: MultiHeader.noError).encode(into: &$0)
                }
            }
        }
    }

    @Test("The done flag ends a multi whatever the header's type, and a multi without an end is refused")
    func multiEnd() throws {
        let empty = try request(.multi) { MultiHeader(type: .create, isDone: true, error: .ok).encode(into: &$0) }
        #expect(empty == .multi([]))
        #expect(throws: DecodingError.truncated) { try request(.multi) { _ in } }
    }

    @Test("The results of a failed multi identify the operation that failed")
    func failures() {
        #expect(MultiResult.failures(count: 0, failedAt: 0, .noNode).isEmpty)
        let results = MultiResult.failures(count: 4, failedAt: 2, .noNode)
        #expect(results == [.failed(.ok), .failed(.ok), .failed(.noNode), .failed(.runtimeInconsistency)])
        #expect(MultiResult.firstFailure(in: results)?.index == 2)
        #expect(MultiResult.firstFailure(in: [.deleted, .failed(.ok)]) == nil)
    }
}
