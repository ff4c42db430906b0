import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// A failed round of a double barrier must not affect the next round.
@Suite("Rounds of a double barrier", .virtual)
struct DoubleBarrierRoundTests {
    enum Failure: CaseIterable, Sendable { case bodiesThrow, sessionEnds, leftByOtherLibrary }

    @Test(
        "After a failed round of a double barrier, one member cannot enter alone, but a full group can",
        arguments: Failure.allCases,
        [false, true])
    func failedRound(_ failure: Failure, _ breaks: Bool) async throws {
        try await Live.run { live in
            let (first, client) = (try await live.connect(), try await live.connect())
            let old = DoubleBarrier(first, at: live.path, count: 3, breaks: breaks)
            switch failure {
            case .bodiesThrow:
                let tasks = (0..<3).map { _ in
                    startTask { try await old.together { throw InvalidConfiguration("failed") } }
                }
                for task in tasks { await #expect(throws: InvalidConfiguration.self) { try await task.value } }
                await old.waitUntilClean()
                // Other libraries would believe it.
                #expect(try await live.names(with: first) == [])
            case .sessionEnds:
                let tasks = (0..<3).map { _ in startTask { try await old.enter() } }
                for task in tasks { _ = try await task.value }
                await first.close()
                withExtendedLifetime(tasks) {}
            case .leftByOtherLibrary: try await first.ensurePath(live.path + "/ready")
            }
            try await client.sync()
            let barrier = DoubleBarrier(client, at: live.path, count: 3, breaks: breaks)
            await #expect(throws: ZooKeeperError(.deadlineExceeded, path: live.path)) {
                try await barrier.enter(timeout: .zero)
            }
            await barrier.waitUntilClean()
            // Again, with all at once: its removal must not look like the loss of a member.
            try await client.ensurePath(live.path + "/ready")
            let tasks = (0..<3).map { _ in startTask { try await barrier.together { try await barrier.members() } } }
            var seen: [Int] = []
            for task in tasks { seen.append(try await task.value) }
            #expect(seen.max() == 3)
            #expect(try await live.names(with: client) == [])
        }
    }

    @Test("A member that times out and retries at once is not counted twice by a double barrier")
    func again() async throws {
        try await Live.run { live in
            let barrier = DoubleBarrier(try await live.connect(), at: live.path, count: 2)
            for _ in 0..<50 {
                await #expect(throws: ZooKeeperError(.deadlineExceeded, path: live.path)) {
                    try await barrier.enter(timeout: .zero)
                }
            }
        }
    }

    @Test("The last member and a latecomer both enter a double barrier with a timeout of zero")
    func lastAndLate() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let barrier = DoubleBarrier(client, at: live.path, count: 2)
            async let first = barrier.enter()
            try await client.waitForMembers(1, of: live.path)
            let members = try await [barrier.enter(timeout: .zero), first, barrier.enter(timeout: .zero)]
            #expect(try await barrier.members() == members.count)
            withExtendedLifetime(members) {}
        }
    }

    @Test("A double barrier's scope throws holdLost if its node was deleted while the body ran")
    func removed() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let error = await #expect(throws: ZooKeeperError.self) {
                try await DoubleBarrier(client, at: live.path, count: 1).together {
                    for name in DoubleBarrierNodes.members(try await live.names(with: client)) {
                        try await client.delete(live.path + "/" + name)
                    }
                }
            }
            #expect(error?.code == .holdLost)
        }
    }

    @Test("A pin child is not a member of a group, and neither it nor a nested recipe counts at a double barrier")
    func pin() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            try await client.ensurePath(live.path + "/" + LastingNode.pinName)
            #expect(try await Group(client, at: live.path).members() == [])
            try await SharedConfiguration<String>(client, at: live.path + "/settings").publish("a")
            let grant = try await DistributedLock(client, at: live.path + "/lock").acquire()
            defer { withExtendedLifetime(grant) {} }
            #expect(try await DoubleBarrier(client, at: live.path, count: 2).members() == 0)
            await #expect(throws: ZooKeeperError(.deadlineExceeded, path: live.path)) {
                try await DoubleBarrier(client, at: live.path, count: 2).enter(timeout: .zero)
            }
            try await DoubleBarrier(client, at: live.path, count: 1).together {}
        }
    }

    @Test(
        "A leaving member waits for a late member that has entered, but not for one that waits for the next round",
        arguments: [false, true])
    func lateMember(hasEntered: Bool) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            // The members' names are random, and decide who leaves first.
            for round in 0..<8 {
                let path = "\(live.path)/\(round)"
                let barrier = DoubleBarrier(client, at: path, count: 2)
                let entering = startTask { try await barrier.enter() }
                let (first, second) = (try await barrier.enter(), try await entering.value)
                let mayGoOn = OneShot<Void>()
                let late = startTask {
                    try await ClientStep.$observer.withValue({
                        if !hasEntered, $0.hasPrefix("answer") { await mayGoOn.outcome() }
                    }) {
                        try await barrier.enter()
                    }
                }
                if hasEntered { _ = try await late.value } else { try await until { try await barrier.members() == 3 } }
                let leaving = startTask { try await first.leave(timeout: hasEntered ? .milliseconds(500) : nil) }
                try await client.runtime.sleep(for: .milliseconds(100))
                await second.withdrawAndWait()
                try await client.runtime.sleep(for: .milliseconds(100))
                mayGoOn.fire(())
                if hasEntered {
                    await #expect(throws: ZooKeeperError(.deadlineExceeded, path: path)) { try await leaving.value }
                }
                let ending = startTask { try await late.value.withdraw() }
                if !hasEntered { try await leaving.value }
                late.cancel()
                _ = await ending.result
            }
        }
    }

    @Test(
        "A latecomer whose round has ended leaves without waiting for the next round, and does not disturb it",
        arguments: [1, 2, 3, 4])
    func latecomer(nextMembers: Int) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            // The members' names are random, and decide who leaves first.
            for round in 0..<8 {
                let path = "\(live.path)/\(round)"
                let barrier = DoubleBarrier(client, at: path, count: 4)
                let entering = (0..<4).map { _ in startTask { try await barrier.enter() } }
                for task in entering { _ = try await task.value }
                let late = try await barrier.enter()
                for task in entering { try await task.value.withdrawAndWait() }
                await barrier.waitUntilClean()
                // The latecomer does not count, so it takes four further members to open the next round.
                var next = (0..<nextMembers).map { _ in startTask { try await barrier.enter() } }
                try await until { try await barrier.members() == 1 + nextMembers }
                if nextMembers == 4 { for task in next { _ = try await task.value } }
                try await late.leave()
                #expect(try await barrier.members() == nextMembers)
                #expect(try await (client.exists(path + "/ready") != nil) == (nextMembers == 4))
                next += (nextMembers..<4).map { _ in startTask { try await barrier.enter() } }
                for task in next { _ = try await task.value }
                let leaving = next.map { task in startTask { try await task.value.leave() } }
                for task in leaving { try await task.value }
            }
        }
    }

    /// Returns a latecomer that has outlasted its round at a barrier for two.
    private func outlastingMember(of barrier: DoubleBarrier) async throws -> DoubleBarrier.Member {
        let entering = startTask { try await barrier.enter() }
        let originals = [try await barrier.enter(), try await entering.value]
        let late = try await barrier.enter()
        for member in originals { await member.withdrawAndWait() }
        await barrier.waitUntilClean()
        return late
    }

    @Test(
        "A latecomer that still works lets no member enter alone, however many rounds it outlasts",
        arguments: ["", "data that keeps the rounds from being counted"])
    func workingLatecomer(data: String) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            try await client.create(live.path, Array(data.utf8))
            let barrier = DoubleBarrier(client, at: live.path, count: 2)
            var latecomers: [DoubleBarrier.Member] = []
            for _ in 0..<3 {
                latecomers.append(try await outlastingMember(of: barrier))
                await #expect(throws: ZooKeeperError(.deadlineExceeded, path: live.path)) {
                    try await barrier.enter(timeout: .zero)
                }
                await barrier.waitUntilClean()
            }
            #expect(try await barrier.members() == latecomers.count)
            withExtendedLifetime(latecomers) {}
        }
    }

    @Test("The departure of a latecomer does not break the next round")
    func leavingLatecomer() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let barrier = DoubleBarrier(client, at: live.path, count: 2, breaks: true)
            let late = try await outlastingMember(of: barrier)
            let waiting = startTask { try await barrier.together {} }
            try await client.waitForMembers(2, of: live.path)
            try await late.leave()
            try await barrier.together {}
            try await waiting.value
        }
    }

    @Test("A latecomer that loses a reply or is cancelled at any step has one node or none", arguments: [false, true])
    func interruptedLatecomer(isCancelled: Bool) async throws {
        try await Live.run { live in
            let other = DoubleBarrier(try await live.connect(), at: live.path, count: 1)
            let original = try await other.enter()
            for step in 1... {
                let (client, relay) = try await LostConnectionTests.relayed(live)
                defer { relay.stop() }
                let (barrier, task) = (DoubleBarrier(client, at: live.path, count: 1), OneShot<Task<Void, any Error>>())
                let trigger = StepTrigger(at: step) {
                    if isCancelled { await task.outcome().cancel() } else { relay.loseNextAnswer() }
                }
                let entering = startTask {
                    let late = try await trigger.observe { try await barrier.enter() }
                    if !isCancelled { #expect(try await other.members() == 2, "step \(step)") }
                    late.withdraw()
                }
                task.fire(entering)
                if isCancelled { _ = await entering.result } else { try await entering.value }
                await barrier.waitUntilClean()
                #expect(try await other.members() == 1, "step \(step)")
                guard trigger.hasFired else { break }
            }
            try await original.leave()
        }
    }

    @Test("A latecomer waits in leave for an original member, even if kazoo has already deleted the ready node")
    func latecomerWaitsForItsRound() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let barrier = DoubleBarrier(client, at: live.path, count: 1)
            let (original, late) = (try await barrier.enter(), try await barrier.enter())
            try await client.delete(live.path + "/ready")
            let error = await #expect(throws: ZooKeeperError.self) { try await late.leave(timeout: .milliseconds(500)) }
            #expect(error?.code == .deadlineExceeded)
            try await original.leave()
        }
    }

    @Test(
        "The last member to leave deletes the ready node of its own round, but not that of the next round",
        arguments: [false, true])
    func slowLeaver(hasNextRoundOpened: Bool) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            // The partner has the highest name, so the leaver keeps its node until the partner has gone.
            let partner = live.path + "/" + String(repeating: "f", count: 32)
            let (newcomer, ready) = (String(repeating: "0", count: 32), live.path + "/ready")
            try await client.ensurePath(live.path)
            try await client.create(partner, [], mode: .ephemeral)
            let member = try await DoubleBarrier(client, at: live.path, count: 2).enter()
            let hasListed = OneShot<Void>()
            let leaving = startTask {
                try await ClientStep.$observer.withValue({ if $0.hasPrefix("answer") { hasListed.fire(()) } }) {
                    try await member.leave()
                }
            }
            try await hasListed.wait()
            try await client.create(live.path + "/" + newcomer, [], mode: .ephemeral)
            if hasNextRoundOpened {
                try await client.delete(ready)
                try await client.create(ready, [], mode: .persistent)
            }
            try await client.delete(partner)
            try await leaving.value
            let names = try await client.children(of: live.path).names.sorted()
            #expect(names == (hasNextRoundOpened ? [newcomer, "ready"] : [newcomer]))
        }
    }
}

@Suite("A double barrier during a deploy", .virtualOnly)
struct DoubleBarrierDeployTests {
    @Test("Members that repeat their rounds go on while they are replaced one after the other")
    func deploys() async throws {
        try await Live.run { live in
            let rounds = Shared(0)
            func startMember() async throws -> Task<Void, any Error> {
                let client = try await live.connect()
                return startTask {
                    while true {
                        try await DoubleBarrier(client, at: live.path, count: 3).together {
                            try await client.runtime.sleep(for: .milliseconds(client.runtime.random() % 100))
                        }
                        rounds.change { $0 += 1 }
                    }
                }
            }
            let runtime = try await live.connect().runtime
            var members = [try await startMember(), try await startMember(), try await startMember()]
            defer { for member in members { member.cancel() } }
            for _ in 0..<30 {
                try await runtime.sleep(for: .milliseconds(runtime.random() % 100))
                members.removeFirst().cancel()
                members.append(try await startMember())
                let goal = rounds.value + 6
                while rounds.value < goal { try await runtime.sleep(for: .milliseconds(50)) }
            }
        }
    }
}
