import ConclaveCore
import ConclaveSession
import ConclaveSystem

/// The work that a ``SessionDriver`` collects under its lock and performs after releasing the lock. Only the event loop
/// uses these arrays, and it reuses them to avoid allocations.
final class DeferredWork {
    /// The session machine's actions that have yet to be performed.
    var actions: [SessionAction] = []
    /// The waiting tasks to resume, each with the outcome of its request.
    var resumptions: [(waiter: WaiterTable.Waiter, outcome: RequestOutcome)] = []
    /// The promises of pipelined requests to fulfil, each with its outcome.
    var outcomes: [(cell: OneShot<RequestOutcome>, outcome: RequestOutcome)] = []
    /// The state changes to deliver, each with its observer.
    var states: [(observer: AsyncStream<SessionState>.Continuation, state: SessionState)] = []
    /// The signal to fire if an outage has just begun.
    var outage: OneShot<Void>?
    /// The session events for the warning log; see ``EventReporter/warn(of:foundNoServer:)``.
    var warnings: [(event: ClientEvent, foundNoServer: Bool)] = []
    var events: [(target: WatchTarget, watcher: WatcherID, event: WatchEvent)] = []
    var endings: [(target: WatchTarget, code: ZooKeeperError.Code)] = []
}
