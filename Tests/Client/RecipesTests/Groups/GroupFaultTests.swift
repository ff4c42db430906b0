import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestFixtures
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Groups under cancellation, lost connections and expired sessions", .virtual)
struct GroupFaultTests {
    @Test("A join that is cancelled at any step leaves no member behind")
    func cancelled() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            var cancelledRuns = 0
            for step in 1... {
                let group = Group(client, at: live.path)
                let task = OneShot<Task<Void, any Error>>()
                let trigger = StepTrigger(at: step) { try? await task.wait().cancel() }
                let attempt = startTask {
                    do {
                        let membership = try await trigger.observe { try await group.join(as: "a") }
                        await membership.leave()
                    } catch let error as ZooKeeperError where error.code == .cancelled {
                        // The other way out is a membership of the last moment.
                    }
                }
                task.fire(attempt)
                try await attempt.value
                await group.waitUntilClean()
                #expect(try await group.members().isEmpty, "cancelled at step \(step)")
                guard trigger.hasFired else { break }
                cancelledRuns += 1
            }
            #expect(cancelledRuns >= 2)
        }
    }

    @Test("A session expiry at any step of a join ends the attempt or the membership, and leaves no member")
    func expired() async throws {
        try await Live.run { live in
            let watching = Group(try await live.connect(), at: live.path)
            for step in 1... {
                let client = try await live.connect()
                let group = Group(client, at: live.path)
                let trigger = StepTrigger(at: step) {
                    do { try await Live.expire(client) } catch { Issue.record(error) }
                }
                do {
                    let membership = try await trigger.observe { try await group.join(as: "a") }
                    if trigger.hasFired {
                        async let poked: Void = Live.poke(client)
                        #expect(try await membership.lost() == .sessionOver, "expired at step \(step)")
                        await poked
                    } else {
                        await membership.leave()
                    }
                } catch let error as ZooKeeperError {
                    #expect(error.isSessionOver && trigger.hasFired, "expired at step \(step): \(error)")
                }
                await group.waitUntilClean()
                #expect(try await watching.members().isEmpty, "expired at step \(step)")
                guard trigger.hasFired else { break }
            }
        }
    }

    @Test(
        "A join creates exactly one member when the connection fails at any step",
        arguments: LostConnectionTests.Fault.allCases)
    func lostConnection(_ fault: LostConnectionTests.Fault) async throws {
        try await Live.run { live in
            let (client, relay) = try await LostConnectionTests.relayed(live)
            defer { relay.stop() }
            let watching = Group(try await live.connect(), at: live.path)
            for step in 1... {
                let group = Group(client, at: live.path)
                let trigger = StepTrigger(at: step) {
                    fault == .droppedConnection ? relay.drop() : relay.loseNextAnswer()
                }
                let membership = try await trigger.observe { try await group.join(as: "a") }
                #expect(try await watching.members().map(\.session) == [client.sessionID], "step \(step)")
                await membership.leave()
                await group.waitUntilClean()
                #expect(try await watching.members().isEmpty, "step \(step)")
                guard trigger.hasFired else { break }
            }
        }
    }

    @Test("A group's subscriber misses no member when its connection is dropped repeatedly")
    func follower() async throws {
        try await Live.run { live in
            let (client, relay) = try await LostConnectionTests.relayed(live)
            defer { relay.stop() }
            let group = Group(try await live.connect(), at: live.path)
            var changes = Group(client, at: live.path).changes.makeAsyncIterator()
            _ = try await changes.next()
            var members: [Group.Membership] = []
            for number in 0..<5 {
                relay.drop()
                members.append(try await group.join(as: "m\(number)"))
                try await GroupTests.follow(&changes, until: (0...number).map { "m\($0)" })
            }
            relay.drop()
            for member in members { await member.leave() }
            try await GroupTests.follow(&changes, until: [])
        }
    }

    @Test("A member that leaves while it is rejoining has no node when `leave` returns")
    func leavesDuringRejoin() async throws {
        try await Live.run { live in
            let recorder = ClientRecorder()
            let (client, other) = (try await live.connect(options: recorder.options), try await live.connect())
            for round in 0..<10 {
                let member = try await Group(client, at: live.path).join(as: "\(round)")
                let before = recorder.begun.values.count
                async let deleted: Void = other.delete(member.path)
                await recorder.begun.until { $0[before...].contains { $0.call.name.hasPrefix("create") } }
                await member.leave()
                #expect(try await client.exists(member.path) == nil, "round \(round)")
                try await deleted
            }
        }
    }

    @Test("A heartbeat that is retried does not write to the node of a member that has taken the name")
    func beatAfterTakeover() async throws {
        try await Live.run { live in
            let (relay, other) = (try Relay(), try await live.connect())
            defer { relay.stop() }
            let member = try await Group(try await live.connect(to: relay.connectString), at: live.path).join(as: "a")
            relay.holdAnswers()
            let beating = startTask { try await member.beat() }
            try await until { try await other.exists(member.path)?.version == 1 }
            try await other.transaction([.delete(member.path), .create(member.path, [7], mode: .ephemeral)])
            relay.drop()
            _ = await beating.result
            #expect(try await other.data(at: member.path).bytes == [7])
        }
    }
}
