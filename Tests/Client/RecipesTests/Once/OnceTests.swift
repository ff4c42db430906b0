import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Once", .virtual)
struct OnceTests {
    private struct Failure: Error {}

    @Test(
        "Only one of five concurrent callers runs the work, none returns earlier, and a later call takes one request",
        .alsoOnSockets)
    func many() async throws {
        try await Live.run { live in
            let (steps, finish) = (Heard<String>(), OneShot<Void>())
            let client = try await live.connect()
            let calls = (0..<5).map { _ in
                startTask {
                    let hasDone = try await Once(try await live.connect(), at: live.path).run { _ in
                        try await finish.wait()
                        steps.put("done")
                    }
                    steps.put("returned")
                    return hasDone
                }
            }
            try await Live.waitUntil(5, contendAt: Once.runnersPath(live.path), with: client)
            #expect(try await !Once(client, at: live.path).isDone())
            finish.fire(())
            var doers = 0
            for call in calls where try await call.value { doers += 1 }
            #expect(doers == 1 && steps.values == ["done"] + repeatElement("returned", count: 5))

            try await client.sync()
            let counter = StepTrigger(at: .max) {}
            #expect(try await !counter.observe { try await Once(client, at: live.path).run { _ in throw Failure() } })
            #expect(counter.steps == 2, "one request and its answer")
        }
    }

    enum Mishap: CaseIterable { case fails, isCancelled, losesItsSession, losesItsNode }

    @Test(
        "If the work fails, is cancelled or loses its hold, the next caller of Once runs it with a higher token",
        arguments: Mishap.allCases)
    func next(_ mishap: Mishap) async throws {
        try await Live.run { live in
            let (first, second) = (try await live.connect(), try await live.connect())
            let (begun, fails) = (OneShot<LockGrant>(), OneShot<Void>())
            let call = startTask {
                try await Once(first, at: live.path).run { grant in
                    begun.fire(grant)
                    // It returns when it is cancelled, as if the work were done.
                    if (try? await fails.wait()) != nil { throw Failure() }
                }
            }
            let grant = try await begun.wait()
            async let hasDone = Once(second, at: live.path).run { #expect($0.token > grant.token) }
            try await Live.waitUntil(2, contendAt: Once.runnersPath(live.path), with: second)
            switch mishap {
            case .fails: fails.fire(())
            case .isCancelled: call.cancel()
            case .losesItsSession: try await Live.expire(first)
            case .losesItsNode: try await second.delete(grant.path)
            }
            await #expect(throws: (any Error).self) { try await call.value }
            #expect(try await hasDone)
        }
    }

    @Test("A waiting caller of Once returns when the work is recorded, although the runner still holds its lock")
    func stalledRunner() async throws {
        try await Live.run { live in
            let (runner, other) = (Once(try await live.connect(), at: live.path), try await live.connect())
            let grant = try #require(try await runner.turn(timeout: nil))
            async let hasDone = Once(other, at: live.path).run { _ in }
            try await Live.waitUntil(2, contendAt: Once.runnersPath(live.path), with: other)
            try await runner.record(under: grant)
            #expect(try await !hasDone && grant.isHeld)
        }
    }

    @Test("Once throws dataInconsistency if another recipe's parent node is at the path of its completion record")
    func otherUse() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            _ = try? await Once(client, at: Once.donePath(live.path)).run { _ in throw Failure() }
            let error = await #expect(throws: ZooKeeperError.self) {
                try await Once(client, at: live.path).run { _ in }
            }
            #expect(error?.code == .dataInconsistency)
        }
    }

    @Test("Once records its work as done even if the reply to that write is lost")
    func lostAnswer() async throws {
        try await Live.run { live in
            let relay = try Relay()
            defer { relay.stop() }
            let once = Once(try await live.connect(to: relay.connectString), at: live.path)
            #expect(try await once.run { _ in relay.loseNextAnswer() })
            #expect(try await once.isDone())
        }
    }
}
