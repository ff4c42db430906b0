import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Configuration sets", .virtual)
struct ConfigurationSetTests {
    @Test(
        "A configuration set switches all keys atomically under concurrent publishers, and can be rolled back",
        .alsoOnSockets)
    func several() async throws {
        try await Live.run { live in
            let clients = [try await live.connect(), try await live.connect(), try await live.connect()]
            let sets = clients.map { ConfigurationSet($0, at: live.path + "/set", keeping: 3) }
            #expect(try await sets[0].current() == nil)
            #expect(try await sets[0].versions().isEmpty)
            let reader = startTask {
                var seen = 0
                for try await snapshot in sets[2].updates {
                    let left = try #require(try snapshot.value(of: "left", as: String.self))
                    #expect(try snapshot.value(of: "right") == left)
                    seen += 1
                    if left == "end" { break }
                }
                return seen
            }
            try await withThrowingTaskGroup { group in
                for publisher in 0..<2 {
                    group.addTask {
                        for round in 0..<10 {
                            try await sets[publisher].update { draft in
                                try draft.set("left", to: "\(publisher)-\(round)")
                                try draft.set("right", to: "\(publisher)-\(round)")
                            }
                        }
                    }
                }
                try await group.waitForAll()
            }
            let last = try await sets[0].update { draft in
                #expect(draft.values.count == 2)
                for key in ["left", "right", "more"] { try draft.set(key, to: "end") }
            }
            #expect(last.number == 20 && last.pointerVersion == 21)
            #expect(try await reader.value >= 1)
            for set in sets { await set.waitUntilClean() }
            #expect(try await sets[1].versions() == [20, 19, 18])
            try await sets[1].rollBack(to: 19)
            #expect(try await sets[0].current()?.number == 19)
            await #expect(throws: ZooKeeperError(.noNode, path: live.path + "/set/0000000001")) {
                try await sets[1].rollBack(to: 1)
            }
            let next = try await sets[0].update { $0.remove("left") }
            #expect(next.number == 21)
            #expect(next.values.keys.sorted() == ["right"])
            await #expect(throws: ZooKeeperError(.badArguments, path: live.path + "/set")) {
                try await sets[0].update { try $0.set("a/b", to: "") }
            }
        }
    }

    /// Sets two keys to one text, and another for each publisher.
    private static func switchOver(
        _ set: ConfigurationSet, as publisher: String, to text: String
    ) async throws -> ConfigurationSnapshot {
        try await set.update { draft in for key in ["left", "right", publisher] { try draft.set(key, to: text) } }
    }

    @Test("A set update that another publisher overtakes at any step is retried on top of that publisher's values")
    func overtaken() async throws {
        try await Live.run { live in
            let (client, other) = (try await live.connect(), try await live.connect())
            for step in 1... {
                let path = live.path + "/\(step)"
                let trigger = StepTrigger(at: step) {
                    _ = try? await Self.switchOver(ConfigurationSet(other, at: path), as: "b", to: "b")
                }
                let set = ConfigurationSet(client, at: path)
                let new = try await trigger.observe { try await Self.switchOver(set, as: "a", to: "a") }
                guard trigger.hasFired else { break }
                // The last step is after the answer that publishes.
                let last = try #require(try await set.current())
                #expect(last.values.keys.sorted() == ["a", "b", "left", "right"], "step \(step)")
                #expect(last.values["left"] == last.values["right"], "step \(step)")
                #expect(last == new || last.number == new.number + 1, "step \(step)")
                await set.waitUntilClean()
            }
        }
    }

    @Test("A configuration set switches all keys or none when a reply is lost at any step of an update")
    func lostSwitch() async throws {
        try await Live.run { live in
            let relay = try Relay()
            defer { relay.stop() }
            let observer = ConfigurationSet(try await live.connect(), at: live.path)
            for step in 1... {
                let client = try await live.connect(to: relay.connectString)
                let trigger = StepTrigger(at: step) { relay.loseNextAnswer() }
                do {
                    let new = try await trigger.observe {
                        try await Self.switchOver(ConfigurationSet(client, at: live.path), as: "a", to: "\(step)")
                    }
                    #expect(try await observer.current()?.number == new.number, "step \(step)")
                } catch let error as ZooKeeperError where error.code == .connectionLoss {
                    // Then the outcome is not known here.
                    try await until { (try? await client.sync()) != nil }
                }
                if let now = try await observer.current() {
                    #expect(Set(now.values.values).count == 1 && now.values.count == 3, "step \(step)")
                }
                guard trigger.hasFired else { break }
            }
        }
    }

    @Test("A configuration set never removes its current version, and throws if its pointer names no version")
    func pointers() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let set = ConfigurationSet(client, at: live.path)
            for text in ["a", "b", "c"] { _ = try await Self.switchOver(set, as: text, to: text) }
            try await set.rollBack(to: 0)
            for number in [0, 1, 7] { try await set.remove(number) }
            #expect(try await set.versions() == [2, 0])
            for pointer in ["0000000099", "nonsense"] {
                try await client.setData(at: live.path, to: Array(pointer.utf8))
                await #expect(throws: ZooKeeperError(.dataInconsistency, path: live.path)) { try await set.current() }
            }
        }
    }
}
