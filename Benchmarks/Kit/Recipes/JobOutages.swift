import ConclaveClient
import Foundation
import Recipes
import Synchronization

extension RecipeMeasurement {
    static let jobOutages = [200, 20_000].map { jobs in
        RecipeMeasurement(
            name: "job-outage-\(jobs)",
            text: "\(jobs) jobs of one consumer all fail for the measured time; the time from then until all are done",
            unit: .milliseconds
        ) { try await jobOutage(jobs: jobs, $0) }
    }

    private struct DatabaseIsDown: Error {}

    private final class Tally: Sendable {
        let count = Atomic(0)
    }

    private static func jobOutage(jobs: Int, _ environment: RecipeEnvironment) async throws -> RecipeFigure {
        try await environment.withClients(2, instruments: .silent) { clients in
            let path = environment.folder + "/jobs"
            let (queue, process) = (DistributedQueue<[UInt8]>(clients[0], at: path), ServerProcess(pid: getpid()))
            try await queue.put(contentsOf: Array(repeating: item, count: jobs))
            let before = process.residentBytes()
            let failures = Tally()
            let end = ContinuousClock.now + .seconds(environment.seconds)
            return try await withThrowingTaskGroup { group in
                defer { group.cancelAll() }
                group.addTask {
                    try await DistributedQueue<[UInt8]>(clients[1], at: path).consume(concurrency: 8) { _ in
                        guard ContinuousClock.now < end else { return }
                        failures.count.add(1, ordering: .relaxed)
                        throw DatabaseIsDown()
                    }
                }
                try await Task.sleep(until: end)
                let during = process.residentBytes()
                // The limit ends the measurement if the consumer has failed.
                while try await queue.count() > 0, .now < end + .seconds(600) {
                    try await Task.sleep(for: .milliseconds(50))
                }
                var figure = RecipeFigure(value: (.now - end) / .milliseconds(1), unit: .milliseconds)
                figure.details["failures"] = Double(failures.count.load(ordering: .relaxed))
                figure.details["dead_letters"] = Double(try await queue.deadLetters.count())
                if let before, let during { figure.details["added_bytes"] = Double(during - before) }
                return figure
            }
        }
    }
}
