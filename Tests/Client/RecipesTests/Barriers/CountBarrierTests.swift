import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Count barriers", .virtual)
struct CountBarrierTests {
    @Test(
        "A count barrier opens in every round when its count is reached, and refuses a different count", .alsoOnSockets,
        arguments: [false, true])
    func countBarrier(_ breaks: Bool) async throws {
        try await Live.run { live in
            let clients = [try await live.connect(), try await live.connect()]
            let path = live.path + "/c/start"
            let came = Shared(0)
            try await withThrowingTaskGroup(of: Void.self) { group in
                for member in 0..<6 {
                    group.addTask {
                        let barrier = CountBarrier(clients[member % 2], at: path, count: 6, breaks: breaks)
                        for round in 1...5 {
                            came.change { $0 += 1 }
                            let passed = try await barrier.pass()
                            #expect(passed == Int32(round - 1))
                            #expect(came.value >= round * 6)
                        }
                        await barrier.waitUntilClean()
                    }
                }
                try await group.waitForAll()
            }
            #expect(try await clients[0].data(at: path).bytes == Array("6".utf8))
            #expect(try await clients[0].children(of: path).names == [])
            await #expect(throws: ZooKeeperError(.badArguments, path: path)) {
                try await CountBarrier(clients[0], at: path, count: 7).pass()
            }
            await #expect(throws: ZooKeeperError(.noNode, path: live.path + "/none")) {
                try await CountBarrier(clients[0], at: live.path + "/none").pass()
            }
        }
    }

    @Test("A cancelled member breaks the current round of a count barrier, but not the next round")
    func brokenCountBarrier() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let barrier = CountBarrier(client, at: live.path, count: 3, breaks: true)
            let waiting = startTask { try await barrier.pass() }
            try await client.waitForMembers(1, of: live.path)
            let leaving = startTask { try await barrier.pass() }
            try await client.waitForMembers(2, of: live.path)
            #expect(try await barrier.waiting() ?? (0, 0) == (2, 3))
            leaving.cancel()
            await #expect(throws: ZooKeeperError(.cancelled, path: live.path)) { try await leaving.value }
            await #expect(throws: ZooKeeperError(.barrierBroken, path: live.path)) { try await waiting.value }
            await barrier.waitUntilClean()
            let next = (0..<3).map { _ in startTask { try await barrier.pass() } }
            for task in next { #expect(try await task.value == 1) }
            #expect(try await client.data(at: live.path).bytes == Array("3\nbroken 0".utf8))
        }
    }
}
