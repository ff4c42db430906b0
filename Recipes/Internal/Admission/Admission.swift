import ConclaveClient
import ConclaveCore
import Synchronization

/// One call's permission to send requests; see ``AdmissionControl``. The permission ends when this object is
/// deallocated, if it has not ended earlier.
final class Admission: Sendable {
    private enum Phase {
        case active
        case succeeded
        case abandoned
    }

    private let gates: AdmissionGates
    private let key: AdmissionGates.Key
    private let runtime: any ClientRuntime
    private let call: AdmissionGates.Control.Call
    private let admittedAt: Instant
    private let phase = Mutex(Phase.active)

    /// Waits until the call is admitted. Returns `nil` if the task is cancelled first, and nothing has been sent then.
    init?(to key: AdmissionGates.Key, of client: ZooKeeperClient, by deadline: Deadline) async {
        let (gates, runtime) = (client.locals[AdmissionGates.self], client.runtime)
        let call = AdmissionGates.Control.Call(
            start: deadline.span?.start ?? runtime.now, timeout: deadline.span?.length)
        guard !Task.isCancelled, await gates.enter(call, at: key, on: runtime) else { return nil }
        (self.gates, self.key, self.runtime, self.call, admittedAt) = (gates, key, runtime, call, runtime.now)
    }

    deinit {
        switch phase.withLock({ $0 }) {
        case .active: gates.change(key, on: runtime) { control, _ in control.ended() }
        case .abandoned: gates.change(key, on: runtime) { control, _ in control.cleanedUp() }
        case .succeeded: break
        }
    }

    /// Runs `work` once it is admitted. If the task is cancelled meanwhile, no other call is admitted until `work` has
    /// returned.
    ///
    /// - Throws: the error of `work`, or `cancelled` if the task is cancelled before its admission.
    static func run<R>(
        _ key: AdmissionGates.Key, of client: ZooKeeperClient, by deadline: Deadline,
        _ work: () async throws(ZooKeeperError) -> R
    ) async throws(ZooKeeperError) -> R {
        guard let admission = await Admission(to: key, of: client, by: deadline) else {
            throw ZooKeeperError(.cancelled, path: key.path.text)
        }
        let result = await withTaskCancellationHandler { () async -> Result<R, ZooKeeperError> in
            do throws(ZooKeeperError) {
                return .success(try await work())
            } catch {
                return .failure(error)
            }
        } onCancel: {
            admission.abandon()
        }
        if case .success = result { admission.succeed() }
        return try result.get()
    }

    /// Makes room for the next call. It has no effect after the call has succeeded or has been abandoned.
    func succeed() {
        end(as: .succeeded) { control, now in control.succeeded(call, admittedAt: admittedAt, now: now) }
    }

    /// Holds back the session's other calls at this path until this object is deallocated. The task that cleans up
    /// after the call therefore keeps the object. It has no effect after the call has succeeded.
    func abandon() { end(as: .abandoned) { control, now in control.abandoned(call, now: now) } }

    private func end(as last: Phase, _ event: (inout AdmissionGates.Control, Instant) -> Void) {
        let wasActive = phase.withLock { phase in
            defer { if phase == .active { phase = last } }
            return phase == .active
        }
        if wasActive { gates.change(key, on: runtime, event) }
    }
}
