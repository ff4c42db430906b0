import ConclaveSession
import ConclaveSystem
import Synchronization

extension SessionDriver {
    /// The maximum number of consecutive writes by one sender, which also writes the requests that other tasks add
    /// meanwhile. The event loop then takes over, so that no calling task is delayed for long.
    private static let roundsPerSender = 16

    var ticket: SessionTicket {
        let identity = identity
        return SessionTicket(session: identity.session, password: identity.password)
    }

    /// Writes output until none is left or the event loop must take over. May be called on any thread.
    func send(_ first: consuming SendJob) {
        var job = first
        for _ in 0..<Self.roundsPerSender {
            // Record the session before its first request is sent, so that it is on file before it can own a node.
            sessionFile?.record(ticket) { self.reporter.tell($0) }
            let result = job.connection.send(job.bytes, from: job.offset)
            switch state.withLock({ $0.finished(job, result) }) {
            case .done: return
            case .more(let next): job = next
            case .blocked: return runtime.submit { self.runtime.awaitWritable() }
            }
        }
        let rest = job
        runtime.submit { self.send(rest) }
    }

    /// Sends the pending output, unless another thread is already sending.
    func flush() {
        if let job = state.withLock({ $0.beginSending() }) { send(job) }
    }
}
