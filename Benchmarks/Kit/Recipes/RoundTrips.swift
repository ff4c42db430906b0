import Recipes

/// Counts the round trips of single calls, by dividing their time by that of one read. This needs a high latency to the
/// servers.
extension RecipeMeasurement {
    static let roundTrips: [RecipeMeasurement] = [
        trips("acquire", "a free lock") { scene in
            let lock = DistributedLock(scene.first, at: scene.path)
            return { _ in try await scene.trips(of: { try await lock.acquire() }, then: { await $0.release() }) }
        },
        trips("campaign", "an election without rivals") { scene in
            let election = MasterElection(scene.first, at: scene.path)
            return { _ in try await scene.trips(of: { try await election.campaign() }, then: { await $0.resign() }) }
        },
        trips("read-lock", "a free read lock") { scene in
            let lock = ReadWriteLock(scene.first, at: scene.path)
            return { _ in try await scene.trips(of: { try await lock.acquireRead() }, then: { await $0.release() }) }
        },
        trips("new-key", "a lock with a new key below an existing parent") { scene in
            return { round in
                let lock = DistributedLock(scene.first, at: "\(scene.path)/key-\(round)")
                return try await scene.trips(of: { try await lock.acquire() }, then: { await $0.release() })
            }
        },
        trips("next-holder", "from the call of release to the next holder") { scene in
            return { _ in
                let grant = try await DistributedLock(scene.first, at: scene.path).acquire()
                return try await scene.trips(
                    from: { await grant.release() },
                    to: { try await DistributedLock(scene.second, at: scene.path).acquire() },
                    then: { await $0.release() })
            }
        },
        trips("next-leader", "from the call of resign to the next leader") { scene in
            return { _ in
                let term = try await MasterElection(scene.first, at: scene.path).campaign()
                return try await scene.trips(
                    from: { await term.resign() },
                    to: { try await MasterElection(scene.second, at: scene.path).campaign() },
                    then: { await $0.resign() })
            }
        },
        trips("take", "a waiting take, from the put at the server") { scene in
            let (producer, consumer) = scene.queues()
            return { _ in
                try await scene.trips(from: { try await producer.put(item) }, to: { try await consumer.take() })
                    - wayToServer
            }
        },
        trips("receive", "a waiting receive, from the put at the server") { scene in
            let (producer, consumer) = scene.queues()
            return { _ in
                try await scene.trips(
                    from: { try await producer.put(item) }, to: { try await consumer.receive() },
                    then: { try await $0.finish() }) - wayToServer
            }
        },
        trips("first-put", "the first put into a new queue") { scene in
            return { round in
                let queue = DistributedQueue<[UInt8]>(scene.first, at: "\(scene.path)/queue-\(round)")
                return try await scene.trips(of: { try await queue.put(item) })
            }
        },
        trips("count-barrier", "the last member of a count barrier") { scene in
            return { round in
                let path = "\(scene.path)/barrier-\(round)"
                async let first = CountBarrier(scene.first, at: path, count: 2).pass()
                try await scene.settle()
                let trips = try await scene.trips(of: {
                    try await CountBarrier(scene.second, at: path, count: 2).pass()
                })
                _ = try await first
                return trips
            }
        },
        trips("semaphore", "a free lease") { scene in
            let semaphore = DistributedSemaphore(scene.first, at: scene.path, limit: 4)
            return { _ in try await scene.trips(of: { try await semaphore.acquire() }, then: { await $0.release() }) }
        },
        trips("publish", "publishing with a history") { scene in
            let value = SharedConfiguration<String>(
                scene.first, at: scene.path + "/value", options: ConfigurationOptions(historyLimit: 10))
            return { round in try await scene.trips(of: { try await value.publish("\(round)") }) }
        },
    ]

    /// The share of a put's round trip that passes before the server has the request.
    private static let wayToServer = 0.5

    /// Measures the median of three rounds, after one warm-up round. `prepare` returns the function that measures a
    /// round.
    private static func trips(
        _ name: String, _ text: String, prepare: @escaping @Sendable (TripScene) -> (Int) async throws -> Double
    ) -> RecipeMeasurement {
        RecipeMeasurement(name: "trips-\(name)", text: text, unit: .roundTrips) { environment in
            try await environment.withClients(2) { clients in
                let path = environment.folder + "/trips"
                try await clients[0].ensurePath(path)
                let read = try await environment.median(of: 5) { _ in
                    try await ContinuousClock().measure { _ = try await clients[0].exists(path) }
                }
                guard read.value >= 10 else {
                    throw LoadError("counting needs a round trip of 10 ms at least: use Benchmarks/compare-recipes")
                }
                let measure = prepare(
                    TripScene(first: clients[0], second: clients[1], path: path, roundTrip: .milliseconds(read.value)))
                var counts: [Double] = []
                for round in 0...3 { counts.append(try await measure(round)) }
                return RecipeFigure(value: counts.dropFirst().sorted()[1], unit: .roundTrips)
            }
        }
    }
}

/// Two sessions, a node that exists, and the time of one round trip.
private struct TripScene: Sendable {
    let first: ZooKeeperClient
    let second: ZooKeeperClient
    let path: String
    let roundTrip: Duration

    func queues() -> (DistributedQueue<[UInt8]>, DistributedQueue<[UInt8]>) {
        (DistributedQueue(first, at: path + "/queue"), DistributedQueue(second, at: path + "/queue"))
    }

    /// Gives a call that has just begun enough time to make all its requests and start waiting.
    func settle() async throws { try await Task.sleep(for: roundTrip * 24) }

    /// Returns the round trips of a call. The time of `end` is not counted.
    func trips<R>(of call: () async throws -> R, then end: (R) async throws -> Void = { _ in }) async throws -> Double {
        let begin = ContinuousClock.now
        let result = try await call()
        let time = ContinuousClock.now - begin
        try await end(result)
        return time / roundTrip
    }

    /// Round trips from the beginning of one call to the return of another that has waited for it.
    func trips<R: Sendable>(
        from cause: () async throws -> Void, to waiter: @escaping @Sendable () async throws -> R,
        then end: (R) async throws -> Void = { _ in }
    ) async throws -> Double {
        async let woken = (result: waiter(), at: ContinuousClock.now)
        try await settle()
        let begin = ContinuousClock.now
        try await cause()
        let (result, at) = try await woken
        try await end(result)
        return (at - begin) / roundTrip
    }
}
