import Foundation
import Recipes
import RecipesTesting
import Testing

/// A service that follows the manual's page on server applications, with consumers for the page's three queues.
struct ExampleService {
    let program: String
    /// The arguments after the connect string.
    var arguments: [String] = []

    static func manual() throws -> String { try text("docs/library/ServerApplications.md") }

    static func source(_ path: String) throws -> String { try text("Sources/Examples/Adapters/Sources/" + path) }

    private static func text(_ path: String) throws -> String {
        try String(contentsOf: URL(filePath: "\(#filePath)/../../../../../\(path)").standardized, encoding: .utf8)
    }

    struct Stop {
        /// The time from the first put to the signal.
        let delay: Duration
        /// The time from the signal to the end of the process.
        let duration: Duration
        /// The number of long jobs that were begun in all.
        let begun: Int
        /// The number of jobs that are left in each queue.
        let left: [Int]
    }

    /// Puts three long jobs into each queue, and sends SIGTERM as soon as each consumer has begun one.
    ///
    /// A short job goes ahead of them, and gives the first consumer a lead of a second. A group that stopped the
    /// consumers one after another would let that consumer begin another job while it waits for the last one.
    func stop(jobSeconds: Int) async throws -> Stop {
        try await withTestEnsemble(servers: 1) { servers in
            let client = try await servers.connect(options: .init(sessionTimeout: .seconds(30)))
            let queues = ["orders", "mails", "exports"].map { DistributedQueue<Int>(client, at: "/jobs/\($0)") }
            let service = try WorkerProcess(program, arguments: [servers.connectString] + arguments)
            _ = try await service.line(with: "bills")
            let start = ContinuousClock.now
            for (queue, short) in zip(queues, [0, 1, 1]) {
                try await queue.put(contentsOf: [short] + Array(repeating: jobSeconds, count: 3))
            }
            for _ in queues + queues { _ = try await service.line(with: "begins a job") }

            let signal = ContinuousClock.now
            let end = try await service.terminate()
            let duration = ContinuousClock.now - signal
            #expect(end.status == 0, "\(end.log)")
            var left: [Int] = []
            for queue in queues {
                let entries = try await queue.list()
                #expect(entries.allSatisfy { $0.deliveries == 0 && $0.consumer == nil })
                left.append(entries.count)
            }
            let begun = end.log.count { $0.contains("begins a job") } - queues.count
            return Stop(delay: signal - start, duration: duration, begun: begun, left: left)
        }
    }

    /// Expects that the service finishes its three running jobs of 4 s, begins no other, and ends within 5 s.
    ///
    /// A stalled machine can only lengthen a stop, so the time is judged by the fastest of up to five. The jobs are
    /// judged in every stop, unless the test itself was so late that a job may have ended before the signal.
    func expectPromptStop() async throws {
        var stops: [Stop] = []
        while stops.count < 5 {
            let stop = try await stop(jobSeconds: 4)
            stops.append(stop)
            guard stop.delay < .seconds(3) else { continue }
            try #require(stop.begun == 3 && stop.left == [2, 2, 2], "\(stop)")
            if stop.duration < .seconds(5) { return print("\(program) stopped in \(stop.duration)") }
        }
        Issue.record("no stop was in time: \(stops)")
    }
}
