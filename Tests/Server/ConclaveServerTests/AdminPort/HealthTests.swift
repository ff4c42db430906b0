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

    @Test("A server is ready only while it serves clients with a quorum, and is live even without a quorum")
    func roles() {
        for role in [ServingRole.standalone, .leader, .follower, .observer] {
            #expect(passes(role) == [true, true, true])
        }
        for role in [ServingRole.none, .readOnly] { #expect(passes(role) == [true, false, false]) }
        #expect(passes(.leader) { $0.leaderServesClients = false } == [true, false, true])
    }

    @Test("A disk write that takes more than thirty ticks fails the liveness and readiness probes")
    func disk() {
        #expect(passes(.leader) { $0.writeMilliseconds = 3_000 } == [true, true, true])
        #expect(passes(.leader) { $0.writeMilliseconds = 3_001 } == [false, false, false])
    }

    @Test("Ordered readiness passes while a later voter is down, unless the pod has just started or knows a leader")
    func ordered() {
        #expect(passes(.none) { $0.missesLaterVoter = true } == [true, false, true])
        #expect(passes(.none) { ($0.missesLaterVoter, $0.knowsLeader) = (true, true) } == [true, false, false])
        #expect(passes(.none) { ($0.missesLaterVoter, $0.uptimeMilliseconds) = (true, 1_999) } == [true, false, false])
    }
}
