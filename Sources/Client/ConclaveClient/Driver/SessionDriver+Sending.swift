import ConclaveSession
import ConclaveSystem
import Synchronization

extension SessionDriver {
    /// So many times one sender sends what others have added meanwhile; then the loop goes on, so that nobody is kept
    /// for long.
    private static let roundsPerSender = 16

    var ticket: SessionTicket {
        let identity = identity
        return SessionTicket(session: identity.session, password: identity.password)
    }

    /// Sends until there is nothing left. Any thread.
    func send(_ first: consuming SendJob) {
        var job = first
        for _ in 0..<Self.roundsPerSender {
            // Before the first request of a session leaves, so before it can own a node.
            sessionFile?.record(ticket)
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

    /// Sends what there is, if nobody else does.
    func flush() {
        if let job = state.withLock({ $0.beginSending() }) { send(job) }
    }
}
