import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Singleton services", .virtual)
struct SingletonTests {
    @Test("A singleton restarts with a higher token after a lost term or an error until it returns")
    func singleton() async throws {
        try await Live.run { live in
            struct Failure: Error {}
            let observer = try await live.connect()
            let runs = Shared(0)
            let terms = Shared<[FencingToken]>([])
            let restarts = RestartPolicy(firstPause: .milliseconds(1), longestPause: .milliseconds(2))
            try await withThrowingTaskGroup { group in
                for number in 0..<3 {
                    let service = Singleton(
                        connectedTo: LiveServer.servers, at: live.path, identity: "\(number)", restarts: restarts)
                    group.addTask {
                        try await service.run { term in
                            let run = runs.change { count in
                                count += 1
                                return count
                            }
                            terms.change { $0.append(term.token) }
                            switch run {
                            case 1, 3:
                                try await observer.delete(term.path)
                                try await OneShot<Void>().wait()
                            case 2: throw Failure()
                            default: return
                            }
                        }
                    }
                }
                try await group.waitForAll()
            }
            #expect(runs.value == 6, "three that were lost or failed, and each process's last")
            #expect(terms.value == terms.value.sorted())
        }
    }

    @Test("A singleton restarts on a new session after an expiry, and resigns when it is cancelled", .alsoOnSockets)
    func singletonSession() async throws {
        try await Live.run { live in
            let sessions = Shared<[ZooKeeperClient]>([])
            let started = Shared<[OneShot<Void>]>([OneShot(), OneShot()])
            let observer = try await live.connect()
            let runs = Shared(0)
            let running = startTask {
                try await Singleton(connectedTo: LiveServer.servers, at: live.path).run { term in
                    let run = runs.change { count in
                        defer { count += 1 }
                        return count
                    }
                    sessions.change { $0.append(term.hold.client) }
                    if run < 2 { started.value[run].fire(()) }
                    try await OneShot<Void>().wait()
                }
            }
            try await started.value[0].wait()
            try await Live.expire(sessions.value[0])
            await Live.poke(sessions.value[0])
            try await started.value[1].wait()
            #expect(sessions.value[0].sessionID != sessions.value[1].sessionID)
            running.cancel()
            try await running.value
            #expect(try await live.names(with: observer).isEmpty)
        }
    }

    @Test("A singleton throws its service's error after the maximum number of consecutive failures")
    func singletonGivesUp() async throws {
        struct Failure: Error {}
        try await Live.run { live in
            let runs = Shared(0)
            let restarts = RestartPolicy(attempts: 3, firstPause: .zero)
            await #expect(throws: Failure.self) {
                try await Singleton(connectedTo: LiveServer.servers, at: live.path, restarts: restarts).run { _ in
                    runs.change { $0 += 1 }
                    throw Failure()
                }
            }
            #expect(runs.value == 3)
        }
    }

    @Test("A restart policy doubles its pause up to the maximum, and gives up after the last attempt")
    func pauses() {
        let policy = RestartPolicy(attempts: 5, firstPause: .seconds(1), longestPause: .seconds(5))
        #expect((1...5).map { policy.pause(after: $0) } == [.seconds(1), .seconds(2), .seconds(4), .seconds(5), nil])
        #expect(RestartPolicy().pause(after: .max) == .seconds(30))
        #expect(RestartPolicy(firstPause: .zero).pause(after: 1_000) == .zero)
    }
}
