import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

/// Subtrees of all shapes are listed and deleted.
@Suite(.virtual) struct SubtreeTests {
    @Test("A node whose list of children exceeds the request size limit can be listed, watched and deleted")
    func longLists() async throws {
        try await withClient { client, _ in
            let tail = String(repeating: "n", count: 390)
            let names = (10_000..<13_000).map { "\($0)" + tail }
            try await client.create("/many")
            for start in stride(from: 0, to: names.count, by: 1_000) {
                try await client.transaction(names[start..<(start + 1_000)].map { .create("/many/" + $0, []) })
            }
            let (children, change) = try await client.watchChildren(of: "/many")
            #expect(children.names == names)
            #expect(try await client.read([.children("/many"), .data("/many")]).first == .children(names))
            #expect(try await client.descendantCount(of: "/many") == 3_000)
            let progress = SubtreeProgress()
            try await client.deleteSubtree("/many", batch: 1_000, progress: progress)
            #expect(progress.nodes == (3_001, 3_001))
            #expect(try await client.exists("/many") == nil)
            #expect(try await change.fired().path == "/many")
        }
    }

    @Test(
        "deleteSubtree removes exactly the given tree, for random shapes and different batch sizes",
        arguments: effort([1, 2, 4, 7], full: Array(1...8)))
    func randomTrees(_ seed: Int) async throws {
        try await withClient { client, _ in
            var random = SeededRandom(seed: UInt64(seed))
            var paths = ["/r"]
            // Deep ones and wide ones: the next node hangs below one of the last few.
            let reach = [1, 2, 10, 200][seed % 4]
            for number in 0..<200 {
                guard let parent = paths.suffix(reach).randomElement(using: &random) else { return }
                paths.append("\(parent)/\(number)")
            }
            try await client.transaction(paths.map { .create($0, []) })
            try await client.create("/rest")
            let progress = SubtreeProgress()
            try await client.deleteSubtree("/r", batch: [1, 3, 20, 1_000][seed / 2 % 4], progress: progress)
            #expect(progress.nodes == (201, 201))
            #expect(try await client.children(of: "/").names == ["rest"])
        }
    }

    @Test("Several clients can delete the same subtree concurrently, and the subtree is removed")
    func together() async throws {
        try await withClient { client, servers in
            try await client.create("/a")
            try await client.transaction((0..<500).map { .create("/a/\($0)", []) })
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<3 {
                    group.addTask {
                        try await withZooKeeperClient(connectedTo: servers) { other in
                            do {
                                try await other.deleteSubtree("/a", batch: 20)
                            } catch let error as ZooKeeperError {
                                // It was gone before this one looked.
                                #expect(error.code == .noNode)
                            }
                        }
                    }
                }
                try await group.waitForAll()
            }
            #expect(try await client.exists("/a") == nil)
        }
    }

    @Test("A cancelled deleteSubtree throws cancelled, and a second call deletes the remaining nodes")
    func cancelled() async throws {
        try await withClient { client, _ in
            try await client.create("/a")
            try await client.transaction((0..<500).map { .create("/a/\($0)", []) })
            let task = startTask {
                await ClientStep.$observer.withValue(StepCanceller(at: 7).step) {
                    await LostConnectionTests.error { try await client.deleteSubtree("/a", batch: 1) }
                }
            }
            #expect(await task.value?.code == .cancelled)
            try await client.deleteSubtree("/a")
            #expect(try await client.exists("/a") == nil)
        }
    }
}
