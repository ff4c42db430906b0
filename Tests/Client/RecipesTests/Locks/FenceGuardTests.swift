import ConclaveCore
import Testing

@testable import Recipes

@Suite("Fence guards")
struct FenceGuardTests {
    @Test("A fence guard admits equal and higher tokens, and refuses a token below the highest that it has seen")
    func fence() {
        var fence = FenceGuard()
        #expect(fence.highest == nil)
        #expect(throws: Never.self) { try fence.admit(FencingToken(rawValue: 5)) }
        #expect(throws: Never.self) { try fence.admit(FencingToken(rawValue: 5)) }
        #expect(throws: Never.self) { try fence.admit(FencingToken(rawValue: 9)) }
        let stale = FenceGuard.StaleToken(token: FencingToken(rawValue: 8), highest: FencingToken(rawValue: 9))
        #expect(throws: stale) { try fence.admit(FencingToken(rawValue: 8)) }
        #expect(fence.highest == FencingToken(rawValue: 9))
    }

    @Test("A fence guard restored from a stored token refuses older tokens, and tokens are written in decimal")
    func storedFence() throws {
        var fence = FenceGuard(highest: FencingToken("4294967297"))
        #expect(throws: FenceGuard.StaleToken.self) { try fence.admit(FencingToken(Zxid(epoch: 1, counter: 0))) }
        #expect(throws: Never.self) { try fence.admit(FencingToken(Zxid(epoch: 2, counter: 0))) }
        #expect(FencingToken(Zxid(rawValue: -1)).description == "18446744073709551615")
        #expect(FencingToken("0x10") == nil)
    }
}
