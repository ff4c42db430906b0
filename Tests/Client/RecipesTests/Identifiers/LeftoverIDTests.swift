import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("The nodes that lost sessions leave behind when they draw ids", .virtual)
struct LeftoverIDTests {
    @Test("A session's first id removes the nodes of unfinished draws, but keeps recorded ids and other children")
    func sweep() async throws {
        try await Live.run { live in
            let (lost, next) = (try await live.connect(), try await live.connect())
            let first = try await SequentialIDs(lost, at: live.path, form: .sequentialNodes(kept: true)).next()
            try await lost.create(live.path + "/_c_other", [])
            let kept = try await live.names(with: lost)
            let leftover = live.path + "/_c_\(AttemptID(drawnBy: lost).text)-id-"
            try await lost.create(leftover, [], mode: .persistentSequential)
            let ids = SequentialIDs(next, at: live.path)
            #expect(try await ids.next() > first)
            await ids.waitUntilClean()
            #expect(Set(try await live.names(with: next)) == Set(kept))
        }
    }
}
