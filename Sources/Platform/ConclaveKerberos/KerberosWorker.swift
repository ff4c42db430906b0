import ConclaveCore
import ConclaveIdentity
import ConclaveSystem
import Synchronization

/// Takes the steps of logins one after the other, on a thread that exists while there are any: a loop must not wait for them.
package final class KerberosWorker: Sendable {
    private struct State {
        var jobs = RingBuffer<@Sendable () -> Void>()
        var isRunning = false
    }

    private let limit: Int
    private let state = Mutex(State())

    /// - Parameter limit: how many steps may wait; others fail.
    package init(limit: Int) { self.limit = limit }

    /// `completion` is called once, on any thread.
    package func step(
        _ conversation: KerberosConversation, _ token: [UInt8], _ completion: @escaping @Sendable (KerberosStep) -> Void
    ) {
        let isTaken = state.withLock { state in
            guard state.jobs.count < limit else { return false }
            // Without a thread it is as busy as with too many steps.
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
