import ConclaveClient
import Recipes
import TestLanes
import Testing
import VirtualTime

/// What the pages on queues and barriers show, compiled and run.
@Suite("Examples: queues and barriers", .virtual)
struct QueueAndBarrierExamples {
    struct Job: Codable, QueueItem { var order: Int }

    private func run(_ job: Job, fencingToken: FencingToken) async throws {
        if job.order == 4712 { throw CancellationError() }
    }

    private func generateLoad() async throws {}

    @Test("The manual's examples of FIFO, priority and delay queues run")
    func queues() async throws {
        try await Live.withEnsemble { ensemble in
            let jobs = DistributedQueue<Job>(ensemble, at: "/queues/jobs", limit: 10_000)
            try await jobs.put(Job(order: 4711))

            let consumer = startTask {
                try await jobs.consume(concurrency: 8) { delivery in
                    try await run(delivery.item, fencingToken: delivery.token)
                }
            }
            while try await jobs.count() > 0 {}
            consumer.cancel()
            _ = await consumer.result

            try await jobs.put(Job(order: 4713))
            let job = try await jobs.take(timeout: .seconds(60))
            #expect(job.order == 4713)

            try await PriorityQueue<Job>(ensemble, at: "/queues/urgent").put(job, priority: -10)
            try await DelayQueue<Job>(ensemble, at: "/queues/later").put(job, after: .seconds(60))
        }
    }

    @Test("The manual's examples of gates, barriers and latches run")
    func barriers() async throws {
        try await Live.withEnsemble { ensemble in
            let migration = Gate(ensemble, at: "/gates/migration")
            try await migration.close()
            try await migration.open()
            try await migration.pass(timeout: .seconds(60))

            let start = CountBarrier(ensemble, at: "/barriers/start", count: 1)
            let round = try await start.pass()
            #expect(round == 0)

            let load = DoubleBarrier(ensemble, at: "/barriers/load", count: 1)
            try await load.together { try await generateLoad() }

            let loaded = CountDownLatch(ensemble, at: "/latches/loaded", count: 1)
            try await loaded.countDown(as: "shard-7")
            try await loaded.wait()
        }
    }
}
