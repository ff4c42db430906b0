import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Double barriers", .virtual)
struct DoubleBarrierTests {
    @Test("Ending a double barrier's round increments the version of an empty node, and leaves other data untouched")
    func roundsAreCounted() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            try await client.ensurePath(live.path)
            for (name, text) in [("free", ""), ("used", "kept")] {
                let path = live.path + "/" + name
                _ = try await client.create(path, Array(text.utf8))
                try await DoubleBarrier(client, at: path, count: 1).enter().leave()
                let node = try await client.data(at: path)
                #expect(String(decoding: node.bytes, as: UTF8.self) == text)
                #expect(node.stat.version == (text.isEmpty ? 1 : 0))
            }
        }
    }

    @Test(
        "Members enter and leave a double barrier together, for several rounds at the same path", .alsoOnSockets,
        arguments: [false, true])
    func doubleBarrier(_ breaks: Bool) async throws {
        try await Live.run { live in
            let clients = [try await live.connect(), try await live.connect()]
            let count = 8
            let (arrived, inside) = (Shared(0), Shared(0))
            try await withThrowingTaskGroup(of: Void.self) { group in
                for member in 0..<count {
                    group.addTask {
                        let barrier = DoubleBarrier(
                            clients[member % 2], at: live.path + "/b", count: count, breaks: breaks,
                            identity: "\(member)")
                        for round in 1...5 {
                            arrived.change { $0 += 1 }
                            let place = try await barrier.enter()
                            #expect(arrived.value >= round * count)
                            inside.change { $0 += 1 }
                            try await place.leave()
                            #expect(inside.value >= round * count)
                        }
                    }
                }
                try await group.waitForAll()
            }
            #expect(try await clients[0].childrenIfPresent(of: live.path + "/b") == [])
        }
    }

    @Test("A member that dies breaks a double barrier if breaks is set, and can otherwise be replaced")
    func brokenDoubleBarrier() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            for (number, breaks) in [true, false].enumerated() {
                let path = live.path + "/\(number)"
                let barrier = DoubleBarrier(client, at: path, count: 4, breaks: breaks)
                let waiting = (0..<2).map { _ in startTask { try await barrier.enter() } }
                let dying = try await live.connect()
                let dead = startTask { try await DoubleBarrier(dying, at: path, count: 4, breaks: breaks).enter() }
                try await client.waitForMembers(3, of: path)
                await dying.close()
                await #expect(throws: ZooKeeperError.self) { try await dead.value }
                if breaks {
                    for task in waiting {
                        await #expect(throws: ZooKeeperError(.barrierBroken, path: path)) { try await task.value }
                    }
                    await #expect(throws: ZooKeeperError(.barrierBroken, path: path)) { try await barrier.enter() }
                    try await barrier.reset()
                    await barrier.waitUntilClean()
                } else {
                    let more = (0..<2).map { _ in startTask { try await barrier.enter() } }
                    for task in waiting + more { try await task.value.withdraw() }
                }
                await barrier.waitUntilClean()
            }
        }
    }

    @Test("DoubleBarrier.together runs the bodies once all members are there, and one that throws blocks no other")
    func together() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let barrier = DoubleBarrier(client, at: live.path, count: 3)
            let running = Shared(0)
            let start = { (number: Int) in
                startTask {
                    try await barrier.together {
                        running.change { $0 += 1 }
                        if number == 1 { throw InvalidConfiguration("of no use") }
                    }
                }
            }
            var tasks = [start(0), start(1)]
            try await client.waitForMembers(2, of: live.path)
            #expect(running.value == 0)
            tasks.append(start(2))
            for (number, task) in tasks.enumerated() {
                if number == 1 {
                    await #expect(throws: InvalidConfiguration.self) { try await task.value }
                } else {
                    try await task.value
                }
            }
            #expect(running.value == 3)
        }
    }
}
