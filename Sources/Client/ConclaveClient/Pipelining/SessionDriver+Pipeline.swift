import ConclaveCore
import ConclaveSession
import ConclaveSystem
import Synchronization

extension SessionDriver {
    /// Submits consecutive requests to the session machine without writing to the socket. If the machine rejects a
    /// request, that request and all later ones fail.
    func submit(_ requests: [PipelinedRequest]) {
        let now = runtime.sessionNow
        var ids: [RequestID] = []
        ids.reserveCapacity(requests.count)
        let failure = state.withLock { state -> RequestFailure? in
            do throws(RequestFailure) {
                for each in requests {
                    guard let request = each.request else { continue }
                    let id =
                        if each.isSharedExistenceWatch, let interest = each.interest {
                            try state.machine.submitSharedExistenceWatch(interest.watcher, at: interest.path, now: now)
                        } else {
                            try state.machine.submit(request, watching: each.interest, now: now)
                        }
                    state.pipelined[id] = each.call.outcome
                    ids.append(id)
                }
                return nil
            } catch {
                return error
            }
        }
        var rest = ids[...]
        for each in requests where each.request != nil {
            if let id = rest.popFirst() {
                each.call.submitted(as: id, among: ids)
            } else if let failure {
                each.call.outcome.fire(.failed(failure))
            }
        }
    }

    func flush(_ urgency: Pipeline.Urgency) {
        if hasRequestTimeout { runtime.submit { self.resetTimer() } }
        switch urgency {
        case .now: flush()
        case .soon:
            guard !isFlushDue.exchange(true, ordering: .sequentiallyConsistent) else { return }
            runtime.submit {
                self.isFlushDue.store(false, ordering: .sequentiallyConsistent)
                self.flush()
            }
        }
    }

    /// Completes these requests with a cancellation error. Requests that were already sent may still take effect.
    func cancel(_ ids: [RequestID]) {
        let ended = state.withLock { state in
            ids.compactMap { id -> (OneShot<RequestOutcome>, Bool)? in
                guard let wasSent = state.machine.cancel(id) else { return nil }
                return state.pipelined.removeValue(forKey: id).map { ($0, wasSent) }
            }
        }
        for (outcome, wasSent) in ended { outcome.fire(Self.cancellation(wasSent: wasSent)) }
    }
}
