import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import Testing

/// Servers without a database, which `db.autocreate=false` prevents from creating an empty one.
struct MissingDatabaseTests {
    @Test("Servers without a database help elect no leader, but follow a leader that the others have elected")
    func votes() throws {
        var ring = try ReplicaRing(3, apart: false, blank: [2, 3])
        ring.advance(milliseconds: 60_000)
        for id in [1, 2, 3] as [ServerID] { #expect(!ring.role(id).hasQuorum) }

        ring = try ReplicaRing(3, apart: false, blank: [3])
        ring.advance(milliseconds: 1_000)
        #expect(ring.role(2) == .leader && ring.role(1) == .follower)
        #expect(ring.role(3) == .follower)
    }
}
