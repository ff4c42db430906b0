import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// Injects a fault at each suspension point of a barrier call in turn.
@Suite("Barriers under cancellation, lost connections and expired sessions", .virtual)
struct BarrierFaultTests {
    enum Form: CaseIterable, Sendable { case double, doubleBreaking, count, countBreaking, latch, gate }

    /// Does what each member does.
    private static func pass(
        _ form: Form, _ client: ZooKeeperClient, _ path: String, of count: Int = 2
    ) async throws {
        switch form {
        case .double, .doubleBreaking:
            try await DoubleBarrier(client, at: path, count: count, breaks: form == .doubleBreaking).enter().leave()
        case .count, .countBreaking:
            try await CountBarrier(client, at: path, count: count, breaks: form == .countBreaking).pass()
        case .latch:
            let latch = CountDownLatch(client, at: path, count: count)
            try await latch.countDown()
            try await latch.wait()
        case .gate:
            let gate = Gate(client, at: path)
            try await gate.close()
            try await gate.open()
            try await gate.pass()
        }
    }

    @Test(
        "Both members pass every kind of barrier when one's connection fails at any step", arguments: Form.allCases,
        LostConnectionTests.Fault.allCases)
    func lostConnection(_ form: Form, _ fault: LostConnectionTests.Fault) async throws {
        try await Live.run { live in
            let relay = try Relay()
            defer { relay.stop() }
            let other = try await live.connect()
            for step in 1... {
                let client = try await live.connect(to: relay.connectString)
                let path = live.path + "/b/\(step)"
                let trigger = StepTrigger(at: step) {
                    fault == .droppedConnection ? relay.drop() : relay.loseNextAnswer()
                }
                async let second: Void = Self.pass(form, other, path)
                try await trigger.observe { try await Self.pass(form, client, path) }
                try await second
                if form != .latch { try await other.waitForMembers(0, of: path) }
                guard trigger.hasFired else { break }
            }
        }
    }

    @Test("A waiter passes a gate that opens while the waiter's connection is lost")
    func lostAtGate() async throws {
        try await Live.run { live in
            let (client, relay) = try await LostConnectionTests.relayed(live)
            defer { relay.stop() }
            let gate = Gate(try await live.connect(), at: live.path)
            for lose in [relay.drop, relay.loseNextAnswer] {
                try await gate.close()
                let armed = OneShot<Void>()
                let passing = startTask {
                    try await ClientStep.$observer.withValue({ step in
                        if step.hasPrefix("answer exists") { armed.fire(()) }
                    }) { try await Gate(client, at: live.path).pass() }
                }
                try await armed.wait()
                lose()
                try await gate.open()
                try await passing.value
            }
        }
    }

    @Test(
        "A member that is cancelled at any step is removed from the barrier",
        arguments: [Form.double, .doubleBreaking, .count, .countBreaking])
    func cancelled(_ form: Form) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            for step in 1...16 {
                let path = live.path + "/b/\(step)"
                let task = OneShot<Task<Void, any Error>>()
                let reached = OneShot<Void>()
                let trigger = StepTrigger(at: step) {
                    try? await task.wait().cancel()
                    reached.fire(())
                }
                let attempt = startTask { try await trigger.observe { try await Self.pass(form, client, path) } }
                task.fire(attempt)
                // Nobody else comes, so it can only be cancelled; one that waits before this step is told from outside.
                try await client.waitForMembers(1, of: path, unless: reached)
                attempt.cancel()
                await #expect(throws: ZooKeeperError.self) { try await attempt.value }
                try await client.waitForMembers(0, of: path)
            }
        }
    }

    @Test(
        "A member that is cancelled at any step after it has arrived breaks the barrier for all waiting members",
        arguments: [Form.doubleBreaking, .countBreaking])
    func missed(_ form: Form) async throws {
        try await Live.run { live in
            let (client, other) = (try await live.connect(), try await live.connect())
            for step in 1...16 {
                let path = live.path + "/b/\(step)"
                let staying = (0..<2).map { _ in startTask { try await Self.pass(form, other, path, of: 4) } }
                try await other.waitForMembers(2, of: path)
                let task = OneShot<Task<Void, any Error>>()
                let reached = OneShot<Void>()
                let trigger = StepTrigger(at: step) {
                    try? await task.wait().cancel()
                    reached.fire(())
                }
                let leaving = startTask { try await trigger.observe { try await Self.pass(form, client, path, of: 4) } }
                task.fire(leaving)
                try await client.waitForMembers(3, of: path, unless: reached)
                leaving.cancel()
                await #expect(throws: ZooKeeperError.self) { try await leaving.value }
                // Whatever it has sent has been performed when this is answered. Children that have gone are in the number too.
                let stat = try #require(try await client.exists(path))
                let hasCome = (stat.cversion + stat.numChildren) / 2 > 2
                if !hasCome { for task in staying { task.cancel() } }
                for task in staying {
                    await #expect(throws: ZooKeeperError(hasCome ? .barrierBroken : .cancelled, path: path)) {
                        try await task.value
                    }
                }
            }
        }
    }

    @Test(
        "A member that arrives and leaves between two listings still breaks the barrier",
        arguments: [Form.doubleBreaking, .countBreaking])
    func unseen(_ form: Form) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let waiting = startTask { try await Self.pass(form, client, live.path) }
            try await client.waitForMembers(1, of: live.path)
            let member = live.path + "/0-x"
            try await client.transaction([.create(member, [], mode: .ephemeral), .delete(member)])
            await #expect(throws: ZooKeeperError(.barrierBroken, path: live.path)) { try await waiting.value }
        }
    }

    @Test("A member that is cancelled at any step of leaving a double barrier does not block the other member")
    func leavingCancelled() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let other = try await live.connect()
            for step in 1... {
                let path = live.path + "/b/\(step)"
                async let second = DoubleBarrier(other, at: path, count: 2).enter()
                let member = try await DoubleBarrier(client, at: path, count: 2).enter()
                let staying = try await second
                let task = OneShot<Task<Void, any Error>>()
                let trigger = StepTrigger(at: step) { try? await task.wait().cancel() }
                let leaving = startTask {
                    do {
                        try await trigger.observe { try await member.leave() }
                    } catch let error as ZooKeeperError where error.code == .cancelled {
                        // It has left all the same.
                    }
                }
                task.fire(leaving)
                try await staying.leave()
                try await leaving.value
                try await client.waitForMembers(0, of: path)
                guard trigger.hasFired else { break }
            }
        }
    }

    @Test(
        "A session expiry at any step ends that member's barrier call, and does not leave the others stuck",
        arguments: Form.allCases)
    func expired(_ form: Form) async throws {
        try await Live.run { live in
            let (other, third) = (try await live.connect(), try await live.connect())
            for step in 1... {
                let path = live.path + "/b/\(step)"
                let client = try await live.connect()
                let trigger = StepTrigger(at: step) {
                    do { try await Live.expire(client) } catch { Issue.record(error) }
                }
                let staying = startTask { try await Self.pass(form, other, path) }
                do {
                    try await trigger.observe { try await Self.pass(form, client, path) }
                } catch let error as ZooKeeperError {
                    #expect(error.isSessionOver || error.code == .barrierBroken, "step \(step): \(error)")
                    #expect(trigger.hasFired)
                }
                // Where the other still waits, somebody comes in the place of the dead.
                let coming = startTask { try await Self.pass(form, third, path) }
                do {
                    try await staying.value
                } catch let error as ZooKeeperError where form == .doubleBreaking || form == .countBreaking {
                    #expect(error.code == .barrierBroken, "step \(step): \(error)")
                }
                coming.cancel()
                _ = await coming.result
                if form != .latch { try await other.waitForMembers(0, of: path) }
                guard trigger.hasFired else { break }
            }
        }
    }

    @Test(
        "A member that times out or loses its session after it has joined is told that it may have been counted",
        arguments: [false, true], [false, true])
    func mayBeCounted(isDouble: Bool, expires: Bool) async throws {
        try await Live.run { live in
            let (ensemble, peer) = (try EnsembleClient(connectingTo: LiveServer.servers), try await live.connect())
            let timeout: Duration? = expires ? nil : .seconds(10)
            let waiting = startTask {
                if isDouble {
                    return try await DoubleBarrier(ensemble, at: live.path, count: 2).together(timeout: timeout) {}
                }
                try await CountBarrier(ensemble, at: live.path, count: 2).pass(timeout: timeout)
            }
            try await until { try await live.names(with: peer).count == 1 }
            if expires { try await Live.expire(ensemble.session) }
            let error = await #expect(throws: ZooKeeperError.self) { try await waiting.value }
            #expect(error?.code == (expires ? .sessionExpired : .deadlineExceeded) && error?.isOutcomeUnknown == true)
            await ensemble.close()
        }
    }

    @Test("A count barrier knows the end of a round until the list of broken rounds has passed it")
    func forgottenRound() {
        var value = CountBarrierValue(count: 2)
        for round in 0..<Int32(CountBarrierValue.brokenLimit) { value.markBroken(round) }
        #expect(value.remembers(0))
        value.markBroken(99)
        #expect(!value.remembers(0) && value.remembers(1))
    }
}
