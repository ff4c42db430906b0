import Recipes

/// The recipes of the soak.
extension SoakRecipe {
    static let all = locks + elections + queues + barriers + values + groups + duties

    private static let locks: [SoakRecipe] = [
        SoakRecipe(name: "lock") { place in
            let lock = DistributedLock(place.client, at: place.path)
            return { try await lock.withLock(timeout: $0.timeout) { _ in } }
        },
        SoakRecipe(name: "lock-per-key") { place in
            {
                try await DistributedLock(place.client, at: "\(place.path)/\($0.number)").withLock(timeout: $0.timeout)
                { _ in }
            }
        },
        SoakRecipe(name: "first-come", stateNodes: 2) { place in
            let lock = DistributedLock(place.client, at: place.path, order: .firstCome)
            return { try await lock.withLock(timeout: $0.timeout) { _ in } }
        },
        SoakRecipe(name: "read-write") { place in
            let lock = ReadWriteLock(place.client, at: place.path)
            return { call in
                try await lock.withReadLock(timeout: call.timeout) { _ in }
                guard call.number.isMultiple(of: 7) else { return }
                try await lock.withUpgradableReadLock(timeout: call.timeout) { try await lock.upgrade($0) }
                try await lock.withWriteLock(timeout: call.timeout) { _ in }
            }
        },
        SoakRecipe(name: "multi-lock") { place in
            let lock = MultiLock(place.client, at: [place.path + "/a", place.path + "/b"])
            return { try await lock.withLock(timeout: $0.timeout) { _ in } }
        },
        SoakRecipe(name: "semaphore") { place in
            let semaphore = DistributedSemaphore(place.client, at: place.path, limit: 3)
            return { try await semaphore.withLease(timeout: $0.timeout) { _ in } }
        },
        SoakRecipe(name: "slots", stateNodes: 2) { place in
            let slots = WorkerSlots(place.client, at: place.path, count: 4)
            return { try await slots.withSlot(timeout: $0.timeout) { _ in } }
        },
    ]

    private static let elections: [SoakRecipe] = [
        SoakRecipe(name: "election") { place in
            let election = MasterElection(place.client, at: place.path)
            return { try await election.whileLeader(timeout: $0.timeout) { _ in } }
        },
        SoakRecipe(name: "singleton") { place in
            { _ in _ = try await MasterElection(place.client, at: place.path).leader() }
        } service: { place in
            try await Singleton(place.client, at: place.path).run { _ = try await $0.lost() }
        },
        SoakRecipe(name: "once", stateNodes: 1) { place in
            { _ = try await Once(place.client, at: "\(place.path)/\($0.number)").run(timeout: $0.timeout) { _ in } }
        }.deletingItsNodes,
    ]

    private static let queues: [SoakRecipe] = [
        SoakRecipe(name: "queue", stateNodes: 6) { place in
            let queue = DistributedQueue<String>(place.client, at: place.path)
            return { call in
                try await queue.put("item", timeout: call.timeout)
                _ = try await queue.take(timeout: call.timeout)
            }
        } tidyUp: { place in
            let queue = DistributedQueue<String>(place.client, at: place.path)
            while try await queue.tryTake() != nil {}
        },
        SoakRecipe(name: "priority-queue", stateNodes: 6) { place in
            let queue = PriorityQueue<String>(place.client, at: place.path, deliveries: nil)
            return { call in
                try await queue.put("item", priority: Int32(call.number % 7), timeout: call.timeout)
                try await queue.receive(timeout: call.timeout).finish()
            }
        } tidyUp: { place in
            let queue = PriorityQueue<String>(place.client, at: place.path)
            while try await queue.tryTake() != nil {}
        },
        SoakRecipe(name: "delay-queue", stateNodes: 7) { place in
            let queue = DelayQueue<String>(place.client, at: place.path, limit: 100, deliveries: nil)
            return { try await queue.put("item", after: .milliseconds(1), timeout: $0.timeout) }
        } service: { place in
            try await DelayQueue<String>(place.client, at: place.path, deliveries: nil).consume { _ in }
        },
    ]

    private static let barriers: [SoakRecipe] = [
        SoakRecipe(name: "double-barrier", stateNodes: 1) { place in
            { call in
                let barrier = DoubleBarrier(place.client, at: "\(place.path)/\(call.number)", count: 2)
                try await twice { try await barrier.together(timeout: call.timeout) {} }
            }
        }.deletingItsNodes,
        SoakRecipe(name: "count-barrier", stateNodes: 2) { place in
            let barrier = CountBarrier(place.client, at: place.path, count: 2)
            return { call in try await twice { _ = try await barrier.pass(timeout: call.timeout) } }
        },
        SoakRecipe(name: "latch-and-gate", stateNodes: 1) { place in
            { call in
                let latch = CountDownLatch(place.client, at: "\(place.path)/latch-\(call.number)", count: 1)
                let gate = Gate(place.client, at: "\(place.path)/gate-\(call.number)")
                try await gate.close()
                async let passed: Void = gate.pass(timeout: call.timeout)
                async let released: Void = latch.wait(timeout: call.timeout)
                _ = try await latch.countDown()
                try await gate.open()
                _ = try await (passed, released)
            }
        }.deletingItsNodes,
    ]

    private static let values: [SoakRecipe] = [
        SoakRecipe(name: "counter", stateNodes: 2) { place in
            let counter = SharedCounter(place.client, at: place.path)
            return { _ = try await counter.add(1, timeout: $0.timeout) }
        } service: { place in
            for try await _ in SharedCounter(place.client, at: place.path).updates {}
        },
        SoakRecipe(name: "ids", stateNodes: 2) { place in
            let ids = SequentialIDs(place.client, at: place.path)
            return { _ in _ = try await ids.next() }
        } tidyUp: { place in
            // A session's first id removes the nodes that lost sessions have left.
            _ = try await SequentialIDs(place.client, at: place.path).next()
        },
        SoakRecipe(name: "configuration", stateNodes: 16, hasSessionState: true) { place in
            let shared = SharedConfiguration<String>(place.client, at: place.path, options: .init(historyLimit: 5))
            return { _ = try await shared.publish("\($0.number)") }
        } service: { place in
            try await SharedConfiguration<String>(place.client, at: place.path).follow(as: place.name) { _ in }
        },
        SoakRecipe(name: "caches", stateNodes: 1) { place in
            { call in
                let node = "\(place.path)/\(call.number)"
                let (one, all) = (NodeCache(place.client, at: node), ChildrenCache(place.client, at: place.path))
                try await one.ready(timeout: call.timeout)
                try await all.ready(timeout: call.timeout)
                try await place.client.session.ensurePath(node)
                try await place.client.session.delete(node)
                // The other cache is dropped without being closed, which must free it too.
                await one.close()
            }
        } service: { place in
            let cache = SubtreeCache(place.client, at: place.path)
            for try await _ in cache.changes {}
            await cache.close()
        }.deletingItsNodes,
    ]

    private static let groups: [SoakRecipe] = [
        SoakRecipe(name: "group") { place in
            let group = Group(place.client, at: place.path)
            return { try await group.withMembership(as: "member-\($0.number)", timeout: $0.timeout) { _ in } }
        } service: { place in
            for try await _ in Group(place.client, at: place.path).changes {}
        },
        SoakRecipe(name: "services") { place in
            let services = Services<String>(place.client, at: place.path)
            return { call in
                let instance = ServiceInstance<String>(service: "orders", address: "call-\(call.number)")
                try await services.withRegistration(instance, timeout: call.timeout) { _ in }
            }
        } service: { place in
            let services = Services<String>(place.client, at: place.path)
            try await services.withRegistration(ServiceInstance(service: "orders", address: place.name)) { _ in
                let directory = services.directory(of: "orders")
                for try await _ in directory.updates {}
                await directory.close()
            }
        },
        SoakRecipe(name: "progress", stateNodes: 16) { place in
            let board = ProgressBoard(place.client, at: place.path, keepingFinished: 5)
            // A dashboard remembers up to 1,000 lost workers by name. With unique names, that bounded list would fill
            // during the whole run and look like a leak. The recipe "group" covers unique names.
            return { try await board.withWorker("worker-\($0.number % 257)", timeout: $0.timeout) { $0.advance() } }
        } service: { place in
            for try await _ in ProgressBoard(place.client, at: place.path).summaries {}
        },
    ]

    private struct Willing: AgreementParticipant {
        func prepare(_ change: ProposedChange<String>) {}
        func commit(_ change: ProposedChange<String>) {}
        func abort(_ change: ProposedChange<String>) {}
    }

    private static let duties: [SoakRecipe] = [
        SoakRecipe(name: "partitioner", stateNodes: 4) { place in
            { _ in _ = try await partitioner(place).assignment() }
        } service: { place in
            try await partitioner(place).run { _ = try await $0.grant.lost() }
        },
        SoakRecipe(name: "schedule", stateNodes: 4) { place in
            { _ in _ = try await Schedule.status(place.client, at: place.path) }
        } service: { place in
            try await Schedule(place.client, at: place.path, Timetable(every: .milliseconds(250))).run { _ in }
        },
        SoakRecipe(name: "commands", stateNodes: 100) { place in
            let channel = CommandChannel(place.client, at: place.path, keeping: 10)
            return { _ = try await channel.publish("command", timeout: $0.timeout) }
        } service: { place in
            try await CommandChannel(place.client, at: place.path, keeping: 10).run(as: place.name) { _ in
                CommandOutcome()
            }
        } tidyUp: { place in
            // Publishers prune only now and then, so the samples would differ in their number of commands.
            try await CommandChannel(place.client, at: place.path).prune(keeping: 10)
        },
        SoakRecipe(name: "agreement", stateNodes: 100) { place in
            let agreement = Agreement<String>(place.client, at: place.path, history: 10)
            return { call in
                _ = try await agreement.propose(
                    "change", id: "\(call.number)", to: ["party"],
                    timeout: max(call.timeout ?? .seconds(10), .milliseconds(1)))
            }
        } service: { place in
            try await Agreement<String>(place.client, at: place.path, history: 10).participate(as: "party", Willing())
        } tidyUp: { place in
            // A change is kept for its timeout, which is an hour here, unless the application forgets it.
            let agreement = Agreement<String>(place.client, at: place.path)
            for id in try await place.client.session.children(of: place.path + "/changes").names {
                // The few changes that are still open stay until the next round.
                try? await agreement.forget(id)
            }
        },
    ]

    private static func partitioner(_ place: Place) -> Partitioner {
        Partitioner(
            place.client, at: place.path, member: place.name, shares: ["a", "b", "c", "d"], settle: .milliseconds(10))
    }

    private static func twice(_ body: @escaping @Sendable () async throws -> Void) async throws {
        try await withThrowingDiscardingTaskGroup { group in
            for _ in 0..<2 { group.addTask { try await body() } }
        }
    }

    /// The same recipe for calls that leave persistent nodes by design, which an application has to delete.
    private var deletingItsNodes: SoakRecipe {
        var recipe = self
        recipe.tidyUp = { place in
            let session = place.client.session
            guard try await session.exists(place.path) != nil else { return }
            for name in try await session.children(of: place.path).names {
                try await session.deleteSubtree(place.path + "/" + name)
            }
        }
        return recipe
    }
}
