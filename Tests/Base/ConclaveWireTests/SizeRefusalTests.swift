import ConclaveCore
import ConclaveWire
import Testing

struct SizeRefusalTests {
    private let refused = ReplyHeader(xid: 1, zxid: .zero, error: .badArguments)

    @Test("A size refusal round-trips with the request's size and the limit")
    func bothNumbers() {
        let refusal = SizeRefusal(bytes: 200_113, limit: 100_000)
        let bytes = written { refusal.encode(into: &$0) }
        #expect(bytes.count == 8)
        #expect(SizeRefusal(refused, ByteReader(bytes)) == refusal)
    }

    @Test("A reply is not a size refusal if its body length, its error code or its numbers do not match")
    func others() {
        let bytes = written { SizeRefusal(bytes: 11, limit: 10).encode(into: &$0) }
        #expect(SizeRefusal(refused, ByteReader([])) == nil)
        #expect(SizeRefusal(refused, ByteReader(bytes + [0])) == nil)
        #expect(SizeRefusal(ReplyHeader(xid: 1, zxid: .zero, error: .noNode), ByteReader(bytes)) == nil)
        let senseless = written { SizeRefusal(bytes: 10, limit: 10).encode(into: &$0) }
        #expect(SizeRefusal(refused, ByteReader(senseless)) == nil)
    }
}
