import ConclaveClient
import ConclaveCore
import Synchronization

/// An ephemeral node to which a put or take writes its attempt id, as part of the same transaction.
///
/// After a lost reply, the client reads the mark to learn whether the transaction was applied. A mark therefore serves
/// one transaction at a time.
package struct QueueMark: Hashable, Sendable {
    package let path: String
    package var exists: Bool
    private var uses = 0

    package init(path: String, exists: Bool = false) {
        self.path = path
        self.exists = exists
    }

    /// The mark after a transaction has written it.
    var used: QueueMark {
        var mark = self
        (mark.exists, mark.uses) = (true, uses &+ 1)
        return mark
    }

    /// Returns the operation that stores the attempt's id in the mark.
    ///
    /// - Parameter padding: the number of zero bytes to append to the id; see ``QueuePadding``.
    package func write(_ attempt: AttemptID, padding: Int = 0, acl: [ACL]) -> WriteOperation {
        let data = Array(attempt.text.utf8) + [UInt8](repeating: 0, count: padding)
        return exists
            ? .setData(path, data, version: nil) : .create(path, data, mode: .ephemeral, acl: acl)
    }
}

/// Keeps used marks for the next puts and takes, up to ``RecipeLimits/marks``, and deletes the others.
final class QueueMarkPool: Sendable {
    private let client: ZooKeeperClient
    private let parent: String
    private let id: AttemptID
    private let state = Mutex((free: [QueueMark](), made: 0))

    init(_ client: ZooKeeperClient, below parent: String) {
        self.client = client
        self.parent = parent
        id = AttemptID(drawnBy: client)
    }

    deinit {
        // Delete the marks now, because the session may live much longer and its other queues do not reuse them.
        for mark in state.withLock({ $0.free }) { delete(mark) }
    }

    /// The mark that ``take()`` would return, if its node exists.
    var next: QueueMark? { state.withLock { $0.free.last }.flatMap { $0.exists ? $0 : nil } }

    func take() -> QueueMark {
        state.withLock { state in
            if let mark = state.free.popLast() { return mark }
            state.made += 1
            return QueueMark(path: NodePath.text(of: "\(id.text)-\(state.made)", below: parent))
        }
    }

    func giveBack(_ mark: QueueMark) {
        let isKept = state.withLock { state in
            precondition(state.free.count < state.made, "More marks are given back than were taken.")
            guard state.free.count < RecipeLimits.marks.value else { return false }
            state.free.append(mark)
            return true
        }
        if !isKept { delete(mark) }
    }

    private func delete(_ mark: QueueMark) {
        guard mark.exists else { return }
        client.cleaner.start { client throws(ZooKeeperError) in try await client.deleteIfPresent(mark.path) }
    }
}
