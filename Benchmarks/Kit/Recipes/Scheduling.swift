import Foundation
import Recipes

extension RecipeMeasurement {
    static let schedules: [RecipeMeasurement] = [
        RecipeMeasurement(
            name: "schedule", text: "delay from a job's due time until one of three schedulers starts it",
            unit: .milliseconds
        ) { environment in
            try await environment.withClients(3) { clients in
                let timetable = try Timetable(every: .milliseconds(25))
                let (delays, report) = AsyncThrowingStream<Double, any Error>.makeStream()
                return try await withThrowingTaskGroup(of: Void.self) { group in
                    defer { group.cancelAll() }
                    for client in clients {
                        group.addTask {
                            do {
                                try await Schedule(client, at: environment.folder + "/schedule", timetable).run { run in
                                    report.yield(
                                        Date().timeIntervalSince1970 * 1_000 - Double(run.firstDueMilliseconds))
                                }
                            } catch {
                                report.finish(throwing: error)
                            }
                        }
                    }
                    var times: [Double] = []
                    for try await delay in delays.prefix(51) { times.append(delay) }
                    try Task.checkCancellation()
                    return RecipeFigure(value: times.sorted()[times.count / 2], unit: .milliseconds)
                }
            }
        }
    ]
}
