import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveWire
import Testing

/// When a member of an ensemble enters and leaves read-only mode (ClientProtocol.md, section 12).
struct ReadOnlyTransitionTests {
    @Test(
        "A member without a leader turns read-only after two seconds, or after one tick if that is longer",
        arguments: [(100, 2000), (2000, 2000), (3000, 3000)] as [(Int64, Int64)])
    func begin(tick: Int64, wait: Int64) throws {
        var ring = try ReplicaRing(apart: true, tick: tick) { $0.readOnlyMode = true }
        ring.advance(milliseconds: wait - 1)
        #expect(ring.role(1) == .none)
        #expect(try ring.greet(1, .new(readOnly: true)).1 == nil)
        ring.advance(milliseconds: 1)
        #expect(ring.roles.allSatisfy { $0 == [.readOnly] })
        #expect(try ring.greet(1, .new(readOnly: true)).1?.readOnly == true)
    }

    @Test("A member without a leader never turns read-only if read-only mode is off")
    func off() throws {
        var ring = try ReplicaRing(apart: true) { _ in }
        ring.advance(milliseconds: 60_000)
        #expect(ring.roles == [[], [], []])
    }

    @Test("Members that elect a leader in time never turn read-only")
    func inTime() throws {
        var ring = try ReplicaRing(apart: false) { $0.readOnlyMode = true }
        ring.advance(milliseconds: 60_000)
        let roles = Array(ring.roles.joined())
        let leaders = roles.count { $0 == .leader }
        let followers = roles.count { $0 == .follower }
        #expect(leaders == 1)
        #expect(followers == 2)
        #expect(!roles.contains(.readOnly))
    }

    @Test("Read-only members that form a quorum drop their clients and then serve normally")
    func end() throws {
        var ring = try ReplicaRing(apart: true) { $0.readOnlyMode = true }
        ring.advance(milliseconds: 5_000)
        let (id, answer) = try ring.greet(2, .new(readOnly: true))
        #expect(answer?.readOnly == true)
        ring.heal()
        ring.advance(milliseconds: 10_000)
        #expect(ring.closed[id] == .notServing)
        for roles in ring.roles {
            #expect(roles.count == 3 && roles.first == .readOnly && roles.dropFirst().first == ServingRole.none)
            #expect(roles.last?.hasQuorum == true)
        }
        #expect(try ring.greet(2, .new(readOnly: true)).1?.readOnly == false)
    }

    @Test("A member that is cut off turns read-only while the others keep serving, and follows again afterwards")
    func cutOff() throws {
        var ring = try ReplicaRing(apart: false) { $0.readOnlyMode = true }
        ring.advance(milliseconds: 5_000)
        let (_, answer) = try ring.greet(1, .new())
        let global = try #require(answer)
        ring.cut(1)
        ring.advance(milliseconds: 30_000)
        #expect(ring.role(1) == .readOnly)
        #expect(ring.role(2).hasQuorum && ring.role(3).hasQuorum)
        // It cannot know what has become of this session; the others do.
        #expect(try ring.greet(1, .again(global, readOnly: true)).1 == nil)
        ring.heal()
        ring.advance(milliseconds: 30_000)
        #expect(ring.role(1) == .follower)
        #expect(!ring.roles[1].contains(.readOnly) && !ring.roles[2].contains(.readOnly))
    }
}
