import ConclaveCore
import ConclaveReplica
import ConclaveSystem

/// Does long reads of the console between the clients' requests. All jobs share one slice of each turn of the loop, so
/// more of them make each other slower, and not the clients.
final class SliceQueue {
    /// Does a little of the work, and returns the answer at the end. It must not keep the tree.
    typealias Step = () throws(HTTPError) -> HTTPResponse?

    private static let slice = Duration.microseconds(500)

    private let context: AdminContext
    private var jobs: [(connection: HTTPConnection, step: Step)] = []

    init(_ context: AdminContext) { self.context = context }

    func answer(_ connection: HTTPConnection, by step: @escaping Step) throws(HTTPError) {
        guard jobs.count < HTTPLimits.searches.value else { throw HTTPError(429, "too many searches run; try again") }
        jobs.append((connection, step))
        if jobs.count == 1 { context.repeating(everyMilliseconds: 0) { [weak self] in self?.work() ?? true } }
    }

    /// - Returns: whether no job is left.
    private func work() -> Bool {
        let end = SystemClock.now().advanced(by: Self.slice)
        repeat {
            let job = jobs.removeFirst()
            guard job.connection.isOpen else { continue }
            do throws(HTTPError) {
                // A tree that is being replaced lacks the ACLs that close a path.
                guard context.server.role != .none else { throw HTTPError(503, "this server has stopped serving") }
                if let response = try job.step() { job.connection.respond(response) } else { jobs.append(job) }
            } catch {
                job.connection.respond(error.response())
            }
        } while !jobs.isEmpty && SystemClock.now() < end
        return jobs.isEmpty
    }
}
