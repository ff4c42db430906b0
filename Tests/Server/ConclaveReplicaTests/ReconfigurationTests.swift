import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveWire
import Testing

/// Changes of the ensemble, as clients ask for them.
struct ReconfigurationTests {
    private static let removal = ClientRequest.reconfig(joining: nil, leaving: "3", newMembers: nil, version: -1)

    @Test("A standalone server refuses a reconfiguration as disabled, or as unimplemented if it is enabled")
    func alone() throws {
        for (isEnabled, code) in [(true, .unimplemented), (false, .reconfigurationDisabled)]
            as [(Bool, ZooKeeperError.Code)]
        {
            var options = ServerOptions()
            options.reconfigEnabled = isEnabled
            var server = MachineHarness(options)
            let client = try server.connect().id
            #expect(try server.perform(Self.removal, on: client).header.error == code)
        }
    }

    @Test(
        "A leader that a reconfiguration removes hands over to a successor without an election",
        arguments: [3, 5])
    func leaderRemoved(count: Int) throws {
        var ring = try ReplicaRing(
            count, apart: false,
            configure: {
                $0.reconfigEnabled = true
                $0.skipACL = true
            }, ensemble: { $0.reconfigEnabled = true })
        ring.advance(milliseconds: 1_000)
        let old = ServerID(rawValue: Int64(count))
        #expect(ring.role(old) == .leader)
        let client = try ring.greet(1, .new(timeout: 40_000)).0
        ring.create(1...3, on: client, at: 1)
        ring.isElectionSilent = true
        let removal = ClientRequest.reconfig(joining: nil, leaving: "\(count)", newMembers: nil, version: -1)
        ring.send(removal, xid: 4, on: client, at: 1)
        let rest = (1..<Int64(count)).map { ServerID(rawValue: $0) }
        // The others need no time at all, the old leader notices when it looks around.
        #expect(rest.filter { ring.role($0) == .leader }.count == 1 && rest.allSatisfy { ring.role($0).hasQuorum })
        ring.advance(milliseconds: 1_000)
        #expect(ring.role(old) == .follower)
        let next = try ring.greet(1, .new(timeout: 40_000)).0
        ring.create(5...6, on: next, at: 1)
        for id in rest + [old] { #expect(ring.shows(3, at: id) && ring.shows(6, at: id)) }
    }
}
