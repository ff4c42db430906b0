import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Ids at the end of a node's sequence numbers", .virtual)
struct IDExhaustionTests {
    @Test(
        "Ids fail with sequenceExhausted after the last sequence number, and no id is repeated",
        arguments: [ContenderName.lastSequence - 3, Int32.max - 2, Int32.max],
        [false, true])
    func exhaustion(next: Int32, kept: Bool) async throws {
        try await CountersNearTheEnd.run(["/ids": next]) { connect in
            let ids = SequentialIDs(try await connect(), at: "/ids", form: .sequentialNodes(kept: kept))
            var drawn: [Int64] = []
            for _ in 0..<8 {
                do throws(ZooKeeperError) {
                    drawn.append(try await ids.next())
                } catch {
                    #expect(error.code == .sequenceExhausted)
                }
            }
            // The pin has taken the first number.
            let last = Int64(ContenderName.lastSequence)
            #expect(drawn == (next < last ? [last - 2, last - 1, last] : []))
        }
    }
}
