import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("The loop over sessions", .virtual)
struct SessionLoopTests {
    private struct Mishap: Error {}

    @Test("A session loop gives each run a new session, and closes it before reporting the failure to the backoff")
    func ownSessions() async throws {
        var (clients, failures) = ([ZooKeeperClient](), [SessionLoop.Failure]())
        let runs = try await SessionLoop.own(servers: LiveServer.servers, .init()).run { client -> Int? in
            clients.append(client)
            switch clients.count {
            case 2:
                try await Live.expire(client)
                await Live.poke(client)
            case 3: return nil
            case 5: return 5
            default: break
            }
            throw Mishap()
        } backoff: { failure in
            #expect(clients.last?.state.isOver == true)
            failures.append(failure)
            return .zero
        }
        #expect(Set(clients.map(\.sessionID)).count == runs && clients.last?.state == .closed)
        #expect(failures.map(\.stage) == [.working, .disconnected, .working])
        #expect(failures.map(\.isRepeated) == [false, true, false])
    }

    @Test("withSessions returns a nil result instead of running its body again")
    func optionalResult() async throws {
        var runs = 0
        let result: Int? = try await withSessions(connectedTo: LiveServer.servers) { _ -> Int? in
            runs += 1
            return runs == 1 ? nil : runs
        }
        #expect(result == nil)
    }

    @Test("A singleton that began on a resumed session restarts on a new session")
    func resumed() async throws {
        try await Live.run { live in
            let earlier = try await live.connect()
            var options = ZooKeeperClient.Options()
            options.resume = earlier.ticket
            // As a process that has died: the session stays, and nobody takes it back.
            earlier.runtime.submit { earlier.driver.loopEnded() }
            for await _ in earlier.states {}
            var sessions: [SessionID] = []
            let restarts = RestartPolicy(attempts: 2, firstPause: .zero)
            try await Singleton(connectedTo: LiveServer.servers, options: options, at: live.path, restarts: restarts)
                .run { term in
                    sessions.append(term.hold.client.sessionID)
                    if sessions.count == 1 { throw Mishap() }
                }
            #expect(sessions.map { $0 == earlier.sessionID } == [true, false])
        }
    }

    @Test("withSessions reruns its body on a new session after an expiry, until the body returns or throws")
    func sessions() async throws {
        try await Live.run { live in
            let seen = Shared<Set<SessionID>>([])
            let count = try await withSessions(connectedTo: LiveServer.servers) { client in
                let count = seen.change { sessions in
                    sessions.insert(client.sessionID)
                    return sessions.count
                }
                guard count < 3 else { return count }
                try await Live.expire(client)
                while true { _ = try await client.exists("/") }
            }
            #expect(count == 3)
            await #expect(throws: InvalidConfiguration("wrong")) {
                try await withSessions(connectedTo: LiveServer.servers) { _ in throw InvalidConfiguration("wrong") }
            }
        }
    }
}
