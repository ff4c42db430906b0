import ConclaveCore
import ConclaveSystem
import ConclaveTransport

/// A background thread that does file I/O and builds long lists for the admin port, one job at a time.
final class AdminWorker {
    private let loop: EventLoop
    private let jobs = BlockingQueue<@Sendable () -> Void>(limit: HTTPLimits.connections.value)
    private var isClosed = false

    init(loop: EventLoop) throws(SystemError) {
        self.loop = loop
        _ = try ThreadHandle(name: "conclave-admin") { [jobs] in
            while case let batch = jobs.receive(), !batch.isEmpty {
                for job in batch { job() }
            }
        }
    }

    deinit { jobs.close() }

    func close() {
        isClosed = true
        jobs.close()
    }

    /// Runs `job` on the worker thread, then calls `done` or `failed` on the event loop. Neither is called if the
    /// server stops first.
    func run<Value: Sendable>(
        _ job: @escaping @Sendable () throws -> Value, failed: @escaping (HTTPError) -> Void,
        then done: @escaping (Value) -> Void
    ) {
        let completion = { [self] (result: Result<Value, any Error>) in
            guard !isClosed else { return }
            do { done(try result.get()) } catch { failed(error as? HTTPError ?? HTTPError(500, "\(error)")) }
        }
        let isTaken = jobs.send { [loop, confined = LoopConfined(completion, on: loop)] in
            let result = Result(catching: job)
            loop.submit { confined.withValue { $0(result) } }
        }
        if !isTaken { completion(.failure(HTTPError(503, "too many commands are queued; try again"))) }
    }
}
