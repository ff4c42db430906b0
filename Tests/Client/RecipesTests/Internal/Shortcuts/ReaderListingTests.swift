import ConclaveClient
import ConclaveCore
import Foundation
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Listings of many readers", .virtual)
struct ReaderListingTests {
    @Test(
        "Readers of two sessions that alternate read at most 1 KiB each, and a writer still waits for all of them",
        .enabled(if: !LiveServer.isForeign))
    func readers() async throws {
        try await Live.run { live in
            let sessions = [try await live.connectCounted(), try await live.connectCounted()]
            defer { for session in sessions { session.relay.stop() } }
            let locks = sessions.map { ReadWriteLock($0.client, at: live.path) }
            var grants: [LockGrant] = []
            for number in 0..<200 { grants.append(try await locks[number % 2].acquireRead()) }
            #expect(sessions.reduce(0) { $0 + $1.relay.answerBytes } / 200 <= 1_024)
            let (other, log) = (try await live.connect(), StepLog())
            let writer = startTask {
                try await log.observe { try await ReadWriteLock(other, at: live.path).acquireWrite() }
            }
            try await log.settle(at: 1, "answer exists", with: other)
            // The newest reader's listing showed only itself. Its release must not tell the writer that it is first.
            await grants.removeLast().release()
            try await log.settle(at: 1, "answer getChildren", with: other)
            try await sessions[0].client.sync()
            #expect(try await locks[0].tryAcquireRead() == nil)
            for grant in grants { await grant.release() }
            #expect(try await writer.value.isHeld)
        }
    }
}
