import ConclaveClient
import Synchronization
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// Without this mutex, two cleanups of one client at one path can delete another client's node. The simulator found
/// that with seed 309 of the profile `network`, with all recipes.
@Suite("The mutex for cleanups at one path", .virtual)
struct PathMutexTests {
    private final class Owner: Sendable {
        private let state = Mutex((working: 0, most: 0))
        var most: Int { state.withLock { $0.most } }

        func begin() {
            state.withLock { state in
                state.working += 1
                state.most = max(state.most, state.working)
            }
        }

        func end() { state.withLock { $0.working -= 1 } }
    }

    @Test("A path mutex runs one task at a time per path and owner, and is released when a task throws")
    func oneAtATime() async {
        let (turns, owner) = (PathMutex(), Owner())
        await withTaskGroup(of: Void.self) { group in
            for number in 0..<100 {
                group.addTask {
                    try? await turns.run(at: "/a", of: owner) { () async throws(ZooKeeperError) in
                        owner.begin()
                        for _ in 0..<20 { await Task.yield() }
                        owner.end()
                        if number.isMultiple(of: 3) { throw ZooKeeperError(.noNode) }
                    }
                }
            }
        }
        #expect(owner.most == 1)
    }

    @Test("A path mutex does not block other paths or other owners")
    func apart() async throws {
        let (turns, owner) = (PathMutex(), Owner())
        try await turns.run(at: "/a", of: owner) { () async throws(ZooKeeperError) in
            try await turns.run(at: "/b", of: owner) { () async throws(ZooKeeperError) in }
            try await turns.run(at: "/a", of: Owner()) { () async throws(ZooKeeperError) in }
        }
    }
}
