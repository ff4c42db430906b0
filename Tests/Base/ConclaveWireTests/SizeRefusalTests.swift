import ConclaveCore
import ConclaveWire
import Testing

struct SizeRefusalTests {
    private let refused = ReplyHeader(xid: 1, zxid: .zero, error: .badArguments)

    @Test("A refusal for the length carries both numbers")
    func bothNumbers() {
        let refusal = SizeRefusal(bytes: 200_113, limit: 100_000)
        let bytes = written { refusal.encode(into: &$0) }
        #expect(bytes.count == 8)
        #expect(SizeRefusal(refused, ByteReader(bytes)) == refusal)
    }

    @Test("Replies without such a body, or with another code, are no such refusal")
    func others() {
        let bytes = written { SizeRefusal(bytes: 11, limit: 10).encode(into: &$0) }
        #expect(SizeRefusal(refused, ByteReader([])) == nil)
        #expect(SizeRefusal(refused, ByteReader(bytes + [0])) == nil)
        #expect(SizeRefusal(ReplyHeader(xid: 1, zxid: .zero, error: .noNode), ByteReader(bytes)) == nil)
        let senseless = written { SizeRefusal(bytes: 10, limit: 10).encode(into: &$0) }
        #expect(SizeRefusal(refused, ByteReader(senseless)) == nil)
    }
}
