import ConclaveCore
import ConclaveStorage
import Testing

@testable import ConclaveConsensus

/// Changes of the ensemble as learners see them. The configuration that holds has version 0 and three participants.
struct LearnerConfigurationTests {
    private static let version: Int64 = 0x2_0000_0001

    private func talking(role: EnsembleMember.Role = .participant, isEnabled: Bool = true) -> LearnerConversation {
        LearnerConversation(role: role) { $0.reconfigEnabled = isEnabled }
    }

    private func data(_ configuration: EnsembleConfiguration) -> [UInt8] { Array(configuration.text.utf8) }

    /// Up to `UPTODATE`, NEWLEADER carrying a configuration.
    private func synchronise(_ talk: inout LearnerConversation, with configuration: [UInt8]?) -> [String] {
        talk.discover()
        talk.receive(.diff, 0x1_0000_0005)
        talk.receive(.newLeader, 0x2_0000_0000, data: configuration)
        talk.machine.savedCurrentEpoch(now: talk.now)
        talk.receive(.upToDate)
        return talk.did()
    }

    private func propose(_ configuration: EnsembleConfiguration, to talk: inout LearnerConversation) {
        let change = Change.reconfigure(path: "/zookeeper/config", data: data(configuration), version: -1)
        talk.receive(.proposal, Self.version, data: LearnerConversation.proposal(Self.version, change).body)
    }

    // MARK: NEWLEADER

    @Test("A learner adopts the newer configuration from NEWLEADER by the time it starts serving")
    func newer() {
        var talk = talking()
        let next = LearnerConversation.configuration(version: 5)
        #expect(
            synchronise(&talk, with: data(next)) == [
                "announced 5", "save current 2", "adopt 5", "serve 2", "ack 0x200000000", "ack 0x200000000",
            ])
        #expect(talk.machine.configuration == next)
    }

    @Test("A learner ignores the configuration in NEWLEADER if it is not newer or missing, or if reconfig is off")
    func notNewer() {
        let expected = ["save current 2", "serve 2", "ack 0x200000000", "ack 0x200000000"]
        for text in [data(LearnerConversation.configuration(version: 0)), nil, [], [1]] {
            var talk = talking()
            #expect(synchronise(&talk, with: text) == expected)
        }
        var talk = talking(isEnabled: false)
        #expect(synchronise(&talk, with: data(LearnerConversation.configuration(version: 5))) == expected)
    }

    @Test("A follower starts an election if the new configuration demotes it, or demotes, drops or moves its leader")
    func change() {
        let adopted = ["announced 5", "save current 2", "adopt 5", "look again"]
        var talk = talking()
        let asObserver = LearnerConversation.configuration(version: 5, [.observer, .participant, .participant])
        #expect(synchronise(&talk, with: data(asObserver)) == adopted)

        talk = talking(role: .observer)
        #expect(synchronise(&talk, with: data(LearnerConversation.configuration(version: 5))).last != "look again")

        talk = talking()
        let leaderAsObserver = LearnerConversation.configuration(version: 5, [.participant, .participant, .observer])
        #expect(synchronise(&talk, with: data(leaderAsObserver)) == adopted)

        talk = talking()
        #expect(
            synchronise(&talk, with: data(LearnerConversation.configuration(version: 5, [.participant, .participant])))
                == adopted)

        talk = talking()
        let text = data(LearnerConversation.configuration(version: 5))
        let moved = Array(String(decoding: text, as: UTF8.self).replacing("10.0.0.3:2888", with: "10.0.0.3:2889").utf8)
        #expect(synchronise(&talk, with: moved) == adopted)
    }

    @Test("A learner leaves its leader and saves nothing if the configuration in NEWLEADER is unreadable")
    func unreadable() {
        var talk = talking()
        talk.discover()
        talk.receive(.diff, 0x1_0000_0005)
        talk.receive(.newLeader, 0x2_0000_0000, data: Array("server.x=1".utf8))
        #expect(talk.did() == ["look again"])
    }

    // MARK: While serving

    @Test("A follower announces a proposed configuration and adopts it on COMMITANDACTIVATE")
    func activation() {
        var talk = talking()
        talk.serve()
        let next = LearnerConversation.configuration(
            version: Self.version, [.participant, .participant, .participant, .observer])
        propose(next, to: &talk)
        #expect(talk.did() == ["announced \(Self.version)", "append 0x200000001"])
        talk.receive(.commitAndActivate, Self.version, data: Activation(leader: ServerID(rawValue: 3), body: nil).data)
        #expect(talk.did() == ["commit 0x200000001", "adopt \(Self.version)"])
        #expect(talk.machine.configuration == next)
        #expect(talk.machine.isServing)
    }

    @Test("A follower commits a reconfiguration that designates another leader, reports that leader and leaves")
    func otherLeader() {
        var talk = talking()
        talk.serve()
        propose(LearnerConversation.configuration(version: Self.version, [.participant, .participant]), to: &talk)
        _ = talk.did()
        talk.receive(.commitAndActivate, Self.version, data: Activation(leader: ServerID(rawValue: 2), body: nil).data)
        #expect(talk.did() == ["commit 0x200000001", "adopt \(Self.version)", "designated 2", "look again"])
    }

    @Test("A follower that a reconfiguration removes keeps following its leader")
    func removed() throws {
        var talk = talking()
        talk.serve()
        let next = try EnsembleConfiguration(
            text: "server.2=10.0.0.2:2888:3888\nserver.3=10.0.0.3:2888:3888\nversion=200000001")
        propose(next, to: &talk)
        talk.receive(.commitAndActivate, Self.version, data: Activation(leader: ServerID(rawValue: 3), body: nil).data)
        #expect(talk.did().last == "adopt \(Self.version)")
        #expect(talk.machine.isServing)
    }

    @Test("An observer adopts the configuration in INFORMANDACTIVATE, and leaves its leader if it becomes a voter")
    func informed() {
        for roles: [EnsembleMember.Role] in [
            [.observer, .participant, .participant], [.participant, .participant, .participant],
        ] {
            var talk = LearnerConversation(
                role: .observer,
                configuration: LearnerConversation.configuration(version: 0, [.observer, .participant, .observer])
            ) { $0.reconfigEnabled = true }
            talk.serve()
            let next = LearnerConversation.configuration(version: Self.version, roles)
            let change = Change.reconfigure(path: "/zookeeper/config", data: data(next), version: -1)
            let body = LearnerConversation.proposal(Self.version, change).body
            talk.receive(
                .informAndActivate, Self.version, data: Activation(leader: ServerID(rawValue: 3), body: body).data)
            var expected = [
                "announced \(Self.version)", "append 0x200000001", "commit 0x200000001", "adopt \(Self.version)",
            ]
            if roles[0] == .participant { expected += ["designated 3", "look again"] }
            #expect(talk.did() == expected)
        }
    }

    @Test("A follower does not adopt a proposed configuration on a plain COMMIT")
    func plainCommit() {
        var talk = talking()
        talk.serve()
        propose(LearnerConversation.configuration(version: Self.version), to: &talk)
        talk.commit(Self.version)
        #expect(talk.did() == ["announced \(Self.version)", "append 0x200000001", "commit 0x200000001"])
    }

    @Test("With reconfig off, a follower treats a reconfiguration as an ordinary transaction")
    func disabled() {
        var talk = talking(isEnabled: false)
        talk.serve()
        propose(LearnerConversation.configuration(version: Self.version, [.participant, .participant]), to: &talk)
        talk.receive(.commitAndActivate, Self.version, data: Activation(leader: ServerID(rawValue: 2), body: nil).data)
        #expect(talk.did() == ["append 0x200000001", "commit 0x200000001"])
    }

    @Test("A learner leaves its leader when an activation packet is truncated")
    func cut() {
        for kind in [QuorumPacket.Kind.commitAndActivate, .informAndActivate] {
            for data in [nil, [], [0, 0, 0, 0, 0, 0, 1], [0, 0, 0, 0, 0, 0, 0, 3]] as [[UInt8]?] {
                var talk = talking()
                talk.serve()
                talk.receive(kind, Self.version, data: data)
                #expect(talk.did() == ["look again"])
            }
        }
    }
}

struct LearnerMembershipTests {
    @Test(
        "A learner installs a configuration when its own zxid commits, and leaves if another leader is designated",
        arguments: [2, 3] as [ServerID])
    func change(successor: ServerID) throws {
        var options = EnsembleOptions(myID: 1)
        options.reconfigEnabled = true
        var membership = LearnerMembership(
            try ensemble(voters: [1, 2]), options: options, role: .participant, leader: 2)
        let next = try ensemble(voters: [1, 2, 3], version: 9)
        var actions: [LearnerAction] = []
        #expect(membership.propose(Array(next.text.utf8), at: zxid(1, 2), into: &actions) == nil)
        #expect(membership.commit(zxid(1, 1), successor: nil, into: &actions) == nil)
        #expect(actions == [.announced(next)])
        let end = membership.commit(zxid(1, 2), successor: successor, into: &actions)
        #expect(membership.configuration == next && (end == nil) == (successor == 2))
    }
}
