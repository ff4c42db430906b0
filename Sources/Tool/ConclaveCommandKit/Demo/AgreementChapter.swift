import ConclaveClient
import ConclaveSystem
import Recipes
import Synchronization

/// Demonstrates two-phase commit. Two services commit an order although its coordinator dies, and both abort a second
/// order that one of them refuses.
enum AgreementChapter {
    private struct Shortage: Error, CustomStringConvertible {
        var description: String { "not enough left" }
    }

    private final class Service: AgreementParticipant {
        let name: String
        let supply: Mutex<(free: Int, reserved: [String: Int])>
        let story: Story
        /// Fires when the service starts to prepare a change.
        let asked = OneShot<Void>()
        let mayVote = OneShot<Void>()

        init(_ name: String, has amount: Int, _ story: Story) {
            self.name = name
            self.story = story
            supply = Mutex((amount, [:]))
        }

        func prepare(_ change: ProposedChange<String>) async throws {
            asked.fire(())
            try await mayVote.wait()
            let amount = Int(change.value) ?? 0
            try supply.withLock { supply in
                guard supply.free >= amount else { throw Shortage() }
                supply.free -= amount
                supply.reserved[change.id] = amount
            }
            story.tell(name, "has reserved \(amount) and votes yes")
        }

        func commit(_ change: ProposedChange<String>) {
            supply.withLock { $0.reserved[change.id] = nil }
            story.tell(name, "commits \(change.id)")
        }

        func abort(_ change: ProposedChange<String>) {
            supply.withLock { supply in
                let amount = supply.reserved.removeValue(forKey: change.id) ?? 0
                supply.free += amount
            }
            story.tell(name, "aborts \(change.id)")
        }
    }

    static func tell(_ world: DemoWorld, _ story: Story) async throws {
        story.chapter(8, "All or nothing", "two services commit orders atomically, and a coordinator dies")
        let services = [Service("stock", has: 5, story), Service("payment", has: 100, story)]
        let (path, names) = ("/demo/orders", services.map(\.name))
        func left() -> [Int] { services.map { $0.supply.withLock { $0.free } } }
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            for service in services {
                let orders = Agreement<String>(try await world.connect(), at: path)
                group.addTask { try await orders.participate(as: service.name, service) }
            }
            let doomed = try await world.connect()
            story.tell("shop", "proposes order-1: 3 items")
            group.addTask { _ = try await Agreement<String>(doomed, at: path).propose("3", id: "order-1", to: names) }
            for service in services { try await service.asked.wait() }
            story.tell("shop", story.red("dies before either service has voted"))
            try await world.killSession(of: doomed)
            for service in services { service.mayVote.fire(()) }
            let orders = Agreement<String>(try await world.connect(), at: path)
            let first = try await orders.waitUntilCarriedOut("order-1")
            story.check("both services committed without their coordinator", first == .committed && left() == [2, 97])

            story.tell("till", "proposes order-2: 4 items")
            let second = try await orders.propose("4", id: "order-2", to: names)
            try await orders.waitUntilCarriedOut("order-2")
            if case .aborted(let reason) = second { story.tell("till", "reads the decision: \(reason)") }
            story.check("one service voted no, so neither changed its data", second != .committed && left() == [2, 97])
        }
        await world.closeClients()
    }
}
