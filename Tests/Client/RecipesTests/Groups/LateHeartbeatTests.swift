import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("A member's write that arrives after a successor has taken its name", .virtual)
struct LateHeartbeatTests {
    @Test(
        "The successor's node gets its own payload back, and the former member has lost its membership",
        arguments: [nil, [3]] as [[UInt8]?], [false, true])
    func successor(update: [UInt8]?, isReplyLost: Bool) async throws {
        try await Live.run { live in
            let (client, relay) = try await LostConnectionTests.relayed(live)
            defer { relay.stop() }
            let other = try await live.connect()
            let old = try await Group(client, at: live.path).join(as: "a", payload: [1])
            let (successor, path) = (OneShot<Group.Membership>(), old.path)
            // The transaction leaves the old member no moment in which it could create its node again.
            let trigger = StepTrigger(at: 1) {
                await ClientStep.$observer.withValue(nil) {
                    await #expect(throws: Never.self) {
                        let keeper = KeptNode(.member, other, at: path, acl: .open, payload: [2])
                        try await keeper.begin(by: .never) { _ in .replace }
                        successor.fire(Group.Membership(keeper))
                        _ = try await old.lost()
                    }
                }
                if isReplyLost { relay.loseNextAnswer() }
            }
            let error = await #expect(throws: ZooKeeperError.self) {
                try await trigger.observe {
                    if let update { try await old.update(update) } else { try await old.beat() }
                }
            }
            #expect(error?.code == .holdLost && old.loss == .nodeRemoved)
            await client.cleaner.waitUntilIdle()
            let new = try await successor.wait()
            try await until { try await other.dataIfPresent(at: path)?.bytes == [2] }
            #expect(try await other.exists(path)?.ephemeralOwner == other.sessionID && new.isMember)
        }
    }

    @Test("A heartbeat whose reply is lost leaves the member's own node alone")
    func ownNode() async throws {
        try await Live.run { live in
            let (client, relay) = try await LostConnectionTests.relayed(live)
            defer { relay.stop() }
            let member = try await Group(client, at: live.path).join(as: "a", payload: [1])
            let created = try await client.exists(member.path)?.czxid
            relay.loseNextAnswer()
            try await member.beat()
            await client.cleaner.waitUntilIdle()
            #expect(try await client.exists(member.path)?.czxid == created && member.isMember)
        }
    }
}
