import ConclaveClient
import ConclaveCore
import Synchronization

/// One call's permission to send requests; see ``AdmissionControl``.
///
/// A call that has been abandoned holds back the session's other calls at its path until this object is deallocated.
/// The task that cleans up after the call therefore keeps the object.
final class Admission: Sendable {
    private enum Phase {
        case active
        case over
        case abandoned
    }

    private let gates: AdmissionGates
    private let key: AdmissionGates.Key
    private let runtime: any ClientRuntime
    private let call: AdmissionGates.Control.Call
    private let admittedAt: Instant
    private let phase = Mutex(Phase.active)
    /// Whether the call was held back.
    let hasWaited: Bool

    /// Waits until the call is admitted, and then the caller must ``run(_:)`` it. Returns `nil` at once if the
    /// shortcuts are switched off.
    ///
    /// Most calls of an overload end here, so this wait comes before the costlier `Deadline.limit`.
    ///
    /// - Parameters:
    ///   - path: the recipe's path, which an error names.
    ///   - willWait: is called if the call is held back.
    /// - Throws: `deadlineExceeded` or `cancelled`, and nothing has been sent then.
    init?(
        to key: AdmissionGates.Key, for path: String, of client: ZooKeeperClient, by deadline: Deadline,
        willWait: () -> Void = {}
    ) async throws(ZooKeeperError) {
        guard client.runtime.usesLockShortcuts else { return nil }
        let (gates, runtime, span) = (client.locals[AdmissionGates.self], client.runtime, deadline.span)
        let call = AdmissionGates.Control.Call(start: span?.start ?? runtime.now, timeout: span?.length)
        var hasWaited = false
        let isAdmitted = await gates.enter(call, at: key, until: span?.end, on: runtime) {
            hasWaited = true
            willWait()
        }
        guard isAdmitted else {
            guard let span, !Task.isCancelled else { throw ZooKeeperError(.cancelled, path: path) }
            throw .timeout(at: path, after: (client, span.length))
        }
        (self.gates, self.key, self.runtime, self.call, admittedAt) = (gates, key, runtime, call, runtime.now)
        self.hasWaited = hasWaited
    }

    deinit {
        if phase.withLock({ $0 }) == .abandoned { gates.change(key, on: runtime) { control, _ in control.cleanedUp() } }
    }

    /// Runs the call's work, and tells the control how it has ended.
    ///
    /// The call counts as abandoned from the moment its task is cancelled, not only when the task notices it. On
    /// saturated processors that can be much later, and `work` may even succeed because its replies have arrived.
    func run<R>(_ work: () async throws(ZooKeeperError) -> R) async throws(ZooKeeperError) -> R {
        let result = await withTaskCancellationHandler { () async -> Result<R, ZooKeeperError> in
            do throws(ZooKeeperError) {
                return .success(try await work())
            } catch {
                return .failure(error)
            }
        } onCancel: {
            end(as: .abandoned) { control, now in control.abandoned(call, now: now) }
        }
        end(as: .over) { control, now in
            guard case .success = result else { return control.ended() }
            control.succeeded(call, admittedAt: admittedAt, now: now)
        }
        return try result.get()
    }

    /// Passes the first end of the call to the control, and ignores a second one.
    private func end(as last: Phase, _ event: (inout AdmissionGates.Control, Instant) -> Void) {
        let wasActive = phase.withLock { phase in
            defer { if phase == .active { phase = last } }
            return phase == .active
        }
        if wasActive { gates.change(key, on: runtime, event) }
    }
}
