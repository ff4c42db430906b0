import ConclaveClient
import ConclaveCore
import Synchronization

/// The admission control for one session's puts to one queue, shared by all tasks and queue objects that use that path.
final class QueueProducer: Sendable {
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

    let admission = Mutex(QueueAdmission())
}
