import ConclaveCore
import ConclaveReplica
import ConclaveSystem

/// Interleaves the console's long-running reads with client requests. All jobs share one time slice per iteration of
/// the event loop, so additional jobs slow down each other but not the clients.
final class SliceQueue {
    /// Performs a small part of a job, and returns the response once the job is complete. A step must not keep a
    /// reference to the tree.
    typealias Step = () throws(HTTPError) -> HTTPResponse?

    private static let slice = Duration.microseconds(500)

    private let context: AdminContext
    private var jobs: [(connection: HTTPConnection, step: Step)] = []

    init(_ context: AdminContext) { self.context = context }

    func answer(_ connection: HTTPConnection, by step: @escaping Step) throws(HTTPError) {
        guard jobs.count < HTTPLimits.searches.value else { throw HTTPError(429, "too many searches are running") }
        jobs.append((connection, step))
        if jobs.count == 1 { context.repeating(everyMilliseconds: 0) { [weak self] in self?.work() ?? true } }
    }

    /// Runs the jobs round-robin for one time slice. Returns whether all of them have finished.
    private func work() -> Bool {
        let end = SystemClock.now().advanced(by: Self.slice)
        repeat {
            let job = jobs.removeFirst()
            guard job.connection.isOpen else { continue }
            do throws(HTTPError) {
                // A server that is not serving may be replacing its tree, and an incomplete tree may lack the ACLs that
                // hide a path.
                guard context.server.role != .none else { throw HTTPError(503, "this server has stopped serving") }
                if let response = try job.step() { job.connection.respond(response) } else { jobs.append(job) }
            } catch {
                job.connection.respond(error.response())
            }
        } while !jobs.isEmpty && SystemClock.now() < end
        return jobs.isEmpty
    }
}
