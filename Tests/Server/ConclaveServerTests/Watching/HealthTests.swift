import ConclaveReplica
import Testing

@testable import ConclaveAdmin

struct HealthTests {
    /// Live, ready, and ready in order.
    private func passes(_ role: ServingRole, _ change: (inout Health) -> Void = { _ in }) -> [Bool] {
        var health = Health(role: role, tickMilliseconds: 100, uptimeMilliseconds: 2_000)
        change(&health)
        let ready = [false, true].map { health.readinessFailure(isOrdered: $0) == nil }
        return [health.livenessFailure == nil] + ready
    }

    @Test("A server is ready if it serves with a quorum, and alive without one")
    func roles() {
        for role in [ServingRole.standalone, .leader, .follower, .observer] {
            #expect(passes(role) == [true, true, true])
        }
        for role in [ServingRole.none, .readOnly] { #expect(passes(role) == [true, false, false]) }
        #expect(passes(.leader) { $0.leaderServesClients = false } == [true, false, true])
    }

    @Test("A write may take thirty ticks, and no more")
    func disk() {
        #expect(passes(.leader) { $0.writeMilliseconds = 3_000 } == [true, true, true])
        #expect(passes(.leader) { $0.writeMilliseconds = 3_001 } == [false, false, false])
    }

    @Test("A pod lets a later one start, unless it has only just started or is catching up")
    func ordered() {
        #expect(passes(.none) { $0.missesLaterVoter = true } == [true, false, true])
        #expect(passes(.none) { ($0.missesLaterVoter, $0.knowsLeader) = (true, true) } == [true, false, false])
        #expect(passes(.none) { ($0.missesLaterVoter, $0.uptimeMilliseconds) = (true, 1_999) } == [true, false, false])
    }
}
