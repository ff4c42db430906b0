import ConclaveCore
import ConclaveReplica
import ConclaveSystem
import Synchronization

/// Holds the shared state of a ``LocalQuorum``'s servers, and lets tasks wait for it to change.
final class LocalQuorumState: Sendable {
    struct State: Sendable {
        /// The servers, sorted by id.
        var members: [LocalMember]
        /// Pairs of servers that are cut off from each other, the lower id first.
        var cuts: Set<Cut> = []
        var isStopped = false
        /// The report of a server that cannot recover its data although it can reach all others. It is cleared when a
        /// server starts or becomes leader.
        var recoveryFailure: ServerEvent?
        /// Grows with every change.
        fileprivate(set) var serial: UInt64 = 0
        /// Fired with the next change.
        fileprivate var changeSignal = OneShot<Void>()
    }

    struct Cut: Hashable, Sendable {
        let low: ServerID
        let high: ServerID

        init(_ one: ServerID, _ other: ServerID) { (low, high) = (min(one, other), max(one, other)) }
    }

    private let state: Mutex<State>

    init(_ members: [LocalMember]) { state = Mutex(State(members: members)) }

    /// A copy of the present state.
    var now: State { state.withLock { $0 } }

    /// Changes the state and wakes all waiting tasks.
    func change<R: Sendable, Failure: Error>(
        _ body: (inout State) throws(Failure) -> R
    ) throws(Failure) -> R {
        let (result, changeSignal) = state.withLock { state -> (Result<R, Failure>, OneShot<Void>) in
            state.serial += 1
            let result = Result { () throws(Failure) in try body(&state) }
            defer { state.changeSignal = OneShot() }
            return (result, state.changeSignal)
        }
        changeSignal.fire(())
        return try result.get()
    }

    /// Records a server's new role. `nil` means that the server has terminated.
    func set(_ role: ServingRole?, of id: ServerID) {
        change { state in
            guard let index = state.index(of: id) else { return }
            state.members[index].role = role
            if role == .leader { (state.members[index].leadsSince, state.recoveryFailure) = (state.serial, nil) }
        }
    }

    func record(_ event: ServerEvent) {
        guard event.kind == .cannotHeal else { return }
        change { state in
            if state.cuts.isEmpty, state.members.allSatisfy(\.isRunning) { state.recoveryFailure = event }
        }
    }

    /// Calls `look` after each change of the state until it returns a value.
    /// - Throws: `.cancelled`, or the error that `look` throws.
    func until<Value: Sendable>(
        _ look: @Sendable (State) throws(ZooKeeperError) -> Value?
    ) async throws(ZooKeeperError) -> Value {
        while true {
            let seen = now
            if let value = try look(seen) { return value }
            do {
                try await seen.changeSignal.wait()
            } catch {
                throw ZooKeeperError(.cancelled)
            }
        }
    }
}

extension LocalQuorumState.State {
    func index(of id: ServerID) -> Int? { members.firstIndex { $0.id == id } }

    /// The leader. If several servers claim the role, this is the one that took it most recently.
    var leader: ServerID? {
        members.filter(\.leads).max { $0.leadsSince < $1.leadsSince }?.id
    }

    /// The ports that a server must not dial.
    func severedPorts(of id: ServerID) -> Set<UInt16> {
        members.reduce(into: []) { ports, other in
            if cuts.contains(LocalQuorumState.Cut(id, other.id)) { ports.formUnion(other.ports.peers) }
        }
    }
}
