import ConclaveCore
import ConclaveIdentity
import ConclaveSystem
import Synchronization

/// Runs the blocking steps of Kerberos logins one at a time, away from the event loop. Its thread exists only while
/// there are steps to run.
package final class KerberosWorker: Sendable {
    private struct State {
        var jobs = RingBuffer<@Sendable () -> Void>()
        var isRunning = false
    }

    private let limit: Int
    private let state = Mutex(State())

    /// - Parameter limit: how many steps may be queued. Further steps complete with `.busy`.
    package init(limit: Int) { self.limit = limit }

    /// Queues the next step of a login. `completion` is called once, on any thread.
    package func step(
        _ conversation: KerberosConversation, _ token: [UInt8], _ completion: @escaping @Sendable (KerberosStep) -> Void
    ) {
        let isTaken = state.withLock { state in
            guard state.jobs.count < limit else { return false }
            // If the thread cannot start, the step completes with `.busy`, as it does when the queue is full.
            if !state.isRunning { state.isRunning = (try? ThreadHandle(name: "conclave-login") { self.work() }) != nil }
            guard state.isRunning else { return false }
            state.jobs.append {
                do throws(SecurityError) { completion(try conversation.step(token)) } catch {
                    completion(GSS.isOutage(error) ? .outage(error.description) : .failed(error.description))
                }
            }
            return true
        }
        if !isTaken { completion(.busy) }
    }

    private func work() { while let job = next() { job() } }

    private func next() -> (@Sendable () -> Void)? {
        state.withLock { state in
            state.isRunning = !state.jobs.isEmpty
            return state.jobs.popFirst()
        }
    }
}
