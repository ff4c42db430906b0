import ConclaveCore
import Testing

struct LimitsTests {
    @Test("For any configured sizes, a request fits into a frame and a packet, and a transaction into a log entry")
    func chain() {
        for request in [1_024, 100_000, 1_048_575, 64 << 20, Int(Int32.max) - 1_024] {
            for extra in [nil, 0, 1_024, request] as [Int?] {
                let sizes = SizeLimits(requestBytes: request, extraBytes: extra)
                // A request with everything around it goes to the leader.
                #expect(sizes.requestBytes + sizes.identityBytes + 64 <= sizes.packetBytes)
                #expect(sizes.transactionBytes <= sizes.entryBytes)
                #expect(sizes.frameBytes >= sizes.requestBytes)
            }
        }
    }

    @Test("The transaction size limit equals the limit of an Apache server with the same settings")
    func likeApache() {
        #expect(SizeLimits().transactionBytes == 2_097_150)
        #expect(SizeLimits(requestBytes: 5_000, extraBytes: 30).transactionBytes == 6_024)
    }

    @Test("Every limit has a name, a positive value, and sentences on what happens beyond it and why")
    func sentences() {
        for limit in Limits.all.flatMap(\.limits) {
            #expect(!limit.name.isEmpty && limit.value > 0)
            #expect(limit.beyond.hasSuffix(".") && limit.reason.hasSuffix("."))
        }
    }
}
