import ConclaveCore
import ConclaveSession
import ConclaveSystem

/// What only the loop touches of a driver; kept for its storage.
final class LoopSide {
    /// Taken from the machine, to be performed.
    var actions: [SessionAction] = []
    /// Who is to be resumed with what.
    var resumptions: [(waiter: WaiterTable.Waiter, outcome: RequestOutcome)] = []
    /// The same for the requests of pipelines.
    var outcomes: [(cell: OneShot<RequestOutcome>, outcome: RequestOutcome)] = []
    /// Who is to be told of which state.
    var states: [(observer: AsyncStream<SessionState>.Continuation, state: SessionState)] = []
    /// An outage that has begun, for those who wait for it.
    var outage: OneShot<Void>?
    var events: [(target: WatchTarget, watcher: WatcherID, event: WatchEvent)] = []
    var endings: [(target: WatchTarget, code: ZooKeeperError.Code)] = []
}
