import ConclaveClient
import ConclaveCore
import Synchronization

/// One call's permission to send requests; see ``AdmissionControl``.
final class Admission: Sendable {
    /// What a call asks for.
    struct Request {
        let key: AdmissionGates.Key
        /// The recipe's name in the warning about an overload, or `nil` if give-ups are no reason for a warning.
        let recipe: String?

        init(_ need: AdmissionGates.Need, at path: String, warningAs recipe: String?) {
            (key, self.recipe) = (.init(path: NodeName(path), need: need), recipe)
        }
    }

    private enum Phase {
        case active
        case over
        /// The cleanup counts as pending from the cancellation, although the call starts it only when it notices.
        case abandoned(PendingCleanup)
    }

    private static let warning =
        "many calls have timed out or were cancelled, so this client holds further calls back; see "
        + "docs/reference/RecipeCosts.md#overload"

    private let gates: AdmissionGates
    private let key: AdmissionGates.Key
    private let runtime: any ClientRuntime
    private let call: AdmissionGates.Control.Call
    private let admittedAt: Instant
    private let phase = Mutex(Phase.active)
    /// Whether the call was held back.
    let hasWaited: Bool
    /// Whether the call waits directly behind the holder. If it gives up there, it has met a slow holder. In an
    /// overload, a call gives up while it still believes itself far back, because its predecessors leave faster than it
    /// can learn of it.
    let isBehindHolder = Atomic(false)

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
        _ request: Request, for path: String, of client: ZooKeeperClient, by deadline: Deadline,
        willWait: () -> Void = {}
    ) async throws(ZooKeeperError) {
        guard client.runtime.usesLockShortcuts else { return nil }
        let (gates, runtime, span) = (client.locals[AdmissionGates.self], client.runtime, deadline.span)
        let call = AdmissionGates.Control.Call(start: span?.start ?? runtime.now, deadline: span?.end)
        var hasWaited = false
        let isAdmitted = await gates.enter(call, at: request.key, on: runtime) { isOverloaded in
            hasWaited = true
            willWait()
            guard isOverloaded, let recipe = request.recipe,
                gates.overloadWarnings.take(about: request.key.path, now: runtime.now)
            else { return }
            client.tell(RecipeEvent(.failed, of: recipe, at: path, reason: Self.warning))
        }
        guard isAdmitted else {
            guard let span, !Task.isCancelled else { throw ZooKeeperError(.cancelled, path: path) }
            throw .timeout(at: path, after: (client, span.length))
        }
        (self.gates, key, self.runtime, self.call) = (gates, request.key, runtime, call)
        (self.hasWaited, admittedAt) = (hasWaited, hasWaited ? runtime.now : call.start)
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
            end(as: .abandoned(PendingCleanup(at: key.path, in: gates.cleanups))) { control, now in
                if isBehindHolder.load(ordering: .relaxed) {
                    control.metSlowHolder(admittedAt: admittedAt)
                } else {
                    control.abandoned(call, now: now)
                }
            }
        }
        end(as: .over) { control, now in
            if case .success = result { control.succeeded(now: now) } else { control.ended() }
        }
        return try result.get()
    }

    /// Passes the first end of the call to the control, and ignores a second one.
    private func end(as last: Phase, _ event: (inout AdmissionGates.Control, Instant) -> Void) {
        let wasActive = phase.withLock { phase in
            guard case .active = phase else { return false }
            phase = last
            return true
        }
        if wasActive { gates.change(key, on: runtime, event) }
    }
}
