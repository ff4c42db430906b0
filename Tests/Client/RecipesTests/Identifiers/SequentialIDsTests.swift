import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Sequential ids", .virtual)
struct SequentialIDsTests {
    @Test(
        "Concurrent tasks of several sessions draw distinct ids that increase within each task", .alsoOnSockets,
        arguments: [
            SequentialIDs.Form.sequentialNodes(), .sequentialNodes(kept: true), .blocks(of: 1), .blocks(of: 7),
        ])
    func unique(_ form: SequentialIDs.Form) async throws {
        try await Live.run { live in
            let sources = [
                SequentialIDs(try await live.connect(), at: live.path, form: form),
                SequentialIDs(try await live.connect(), at: live.path, form: form),
            ]
            let numbers = try await withThrowingTaskGroup(of: [Int64].self) { group in
                for task in 0..<8 {
                    group.addTask {
                        var drawn: [Int64] = []
                        for _ in 0..<10 { drawn.append(try await sources[task % 2].next()) }
                        return drawn
                    }
                }
                var all: [[Int64]] = []
                for try await drawn in group { all.append(drawn) }
                return all
            }
            for drawn in numbers { #expect(zip(drawn, drawn.dropFirst()).allSatisfy { $0 < $1 }) }
            #expect(Set(numbers.joined()).count == 80)
            for source in sources { await source.waitUntilClean() }
            let left = try await live.names(with: try await live.connect()).count
            #expect(left == (form == .sequentialNodes(kept: true) ? 80 : 0))
        }
    }

    @Test("Block ids fail instead of repeating when their counter is corrupt, exhausted, deleted or recreated")
    func damaged() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let ids = SequentialIDs(client, at: live.path, form: .blocks(of: 1))
            #expect(try await ids.next() == 0)
            #expect(try await ids.next() == 1)
            try await client.setData(at: live.path, to: [1, 2, 3])
            await #expect(throws: ZooKeeperError(.dataInconsistency, path: live.path)) { try await ids.next() }
            try await client.setData(at: live.path, to: CounterBlock.encode(.max))
            await #expect(throws: ZooKeeperError(.sequenceExhausted, path: live.path)) { try await ids.next() }
            try await client.delete(live.path)
            await #expect(throws: ZooKeeperError(.dataInconsistency, path: live.path)) { try await ids.next() }
            try await client.create(live.path, CounterBlock.encode(0))
            await #expect(throws: ZooKeeperError(.dataInconsistency, path: live.path)) { try await ids.next() }
            let wrong = SequentialIDs(client, at: live.path, form: .blocks(of: 0))
            await #expect(throws: ZooKeeperError(.badArguments, path: live.path)) { try await wrong.next() }
        }
    }

    @Test("A generator whose path was deleted throws instead of repeating an id", arguments: [false, true])
    func deletedPath(isRecreated: Bool) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let ids = SequentialIDs(client, at: live.path)
            for _ in 0..<3 { _ = try await ids.next() }
            await ids.waitUntilClean()
            try await client.deleteSubtree(live.path)
            if isRecreated { _ = try await SequentialIDs(try await live.connect(), at: live.path).next() }
            for _ in 0..<5 {
                await #expect(throws: ZooKeeperError(.dataInconsistency, path: live.path)) { try await ids.next() }
            }
        }
    }

    @Test("Concurrent calls may get their ids in any order, but not the same id, however many ids lie between them")
    func concurrentRepetition() {
        var issued = IssuedIDs()
        let (slow, slower) = (issued.begin(), issued.begin())
        for id in Int64(1)...1_000 {
            let floor = issued.begin()
            _ = issued.accept(id, floor: floor)
            issued.end(floor: floor)
        }
        #expect([issued.accept(0, floor: slow), issued.accept(1, floor: slower)] == [true, false])
    }
}
