import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// The admission control for one session's puts to one queue, shared by all tasks and queue objects that use that path.
final class QueueProducer: Sendable {
    private struct State {
        var admission = QueueAdmission()
        var waiting: [(untilFinished: Int, signal: OneShot<Void>)] = []
    }

    /// The producers of one session, by path. They outlive queue objects, because a program may create a queue object
    /// for each put.
    final class Table: SessionLocal {
        private let byPath = Mutex<[NodeName: QueueProducer]>([:])

        func producer(at path: String) -> QueueProducer {
            byPath.withLock { byPath in
                if let known = byPath[NodeName(path)] { return known }
                if byPath.count >= RecipeLimits.producers.value {
                    for name in Array(byPath.keys) where isKnownUniquelyReferenced(&byPath[name]) { byPath[name] = nil }
                }
                let new = QueueProducer()
                byPath[NodeName(path)] = new
                return new
            }
        }
    }

    private let state = Mutex(State())

    /// Reserves room for `count` items, or returns `false` if there is none. After success the caller must call
    /// ``finish(_:sequence:)``.
    ///
    /// - Parameters:
    ///   - waitsForPuts: whether to wait for this client's other puts when the result depends on them, instead of
    ///     returning `false`.
    ///   - look: reads the `Stat` of the queue's node and the number of its children that are not items.
    /// - Throws: `sequenceExhausted`, `cancelled`, or the error from reading the `Stat`.
    func admit(
        _ count: Int, limit: Int?, at path: String, waitsForPuts: Bool,
        look: () async throws(ZooKeeperError) -> (queue: Stat?, pins: Int)
    ) async throws(ZooKeeperError) -> Bool {
        while !state.withLock({ $0.admission.admitFromCache(count, limit: limit) }) {
            let counted = state.withLock { $0.admission.finished }
            let (queue, pins) = try await look()
            switch state.withLock({
                $0.admission.admit(count, limit: limit, queue: queue, pins: pins, counted: counted)
            }) {
            case .admitted: return true
            case .full: return false
            case .exhausted: throw ZooKeeperError(.sequenceExhausted, path: path)
            case .uncertain(let finished):
                guard waitsForPuts else { return false }
                // The wait throws only when the task is cancelled.
                guard (try? await signal(whenFinished: finished).wait()) != nil else {
                    throw ZooKeeperError(.cancelled, path: path)
                }
            }
        }
        return true
    }

    /// Records that the put of `count` admitted items has completed, and wakes the puts that were waiting for it.
    func finish(_ count: Int, sequence: Int32?) {
        let due = state.withLock { state in
            state.admission.finish(count, sequence: sequence)
            let finished = state.admission.finished
            defer { state.waiting.removeAll { $0.untilFinished <= finished } }
            return state.waiting.filter { $0.untilFinished <= finished }
        }
        for (_, signal) in due { signal.fire(()) }
    }

    private func signal(whenFinished count: Int) -> OneShot<Void> {
        let signal = OneShot<Void>()
        let isDue = state.withLock { state in
            guard state.admission.finished < count else { return true }
            state.waiting.append((count, signal))
            return false
        }
        if isDue { signal.fire(()) }
        return signal
    }
}
