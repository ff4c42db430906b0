import ConclaveCore
import Testing

@testable import ConclaveReplica

@Suite("Session ids")
struct SessionIDTests {
    private func ids(
        _ count: Int, server: UInt8 = 1, secret: [UInt8] = [1], start: Int64 = 0, taken: [SessionID] = []
    ) -> [SessionID] {
        var generator = SessionIDGenerator(serverID: server, secret: secret, startMilliseconds: start)
        return (0..<count).map { _ in generator.make(isTaken: taken.contains) }
    }

    @Test(
        "An id has the server's id in its top byte, and each other bit varies", arguments: [0, 1, 128, 255] as [UInt8])
    func bits(server: UInt8) {
        let values = ids(200, server: server).map { UInt64(bitPattern: $0.rawValue) }
        #expect(values.allSatisfy { $0 >> 56 == server })
        let changes = zip(values, values.dropFirst()).map { $0 ^ $1 }
        for bit in UInt64(0)..<56 {
            let mask: UInt64 = 1 << bit
            let flips = changes.count { $0 & mask != 0 }
            #expect((60...140).contains(flips))
        }
    }

    @Test("Ids are reproducible only with the same secret and start time")
    func secret() {
        #expect(ids(20) == ids(20))
        #expect(Set(ids(20) + ids(20, secret: [2]) + ids(20, start: 1)).count == 60)
    }

    @Test("An id that is in use is skipped")
    func taken() {
        let free = ids(3)
        #expect(ids(2, taken: [free[0]]) == [free[1], free[2]])
    }

    @Test("Server 255 skips an id that would mark its ephemeral nodes as TTL nodes")
    func timeToLiveMark() {
        // With this start time, the first hash begins with two zero bytes.
        let start: Int64 = 49_599
        #expect(SHA2.hash256([1] + "session of server 255 since \(start): 1".utf8).starts(with: [0, 0]))
        let id = ids(1, server: 255, start: start)[0]
        #expect(NodeOwner(stored: id.rawValue, extendedTypes: true) == .ephemeral(id))
    }
}
