import Recipes

// A program's own protocols, for mocks, that name released signatures. A witness must have exactly these.

protocol Locking {
    func tryWithLock<R: Sendable>(_ body: nonisolated(nonsending) @escaping @Sendable (LockGrant) async throws -> R)
        async throws -> R?
}

extension DistributedLock: Locking {}
extension MultiLock: Locking {}

protocol Scheduling {
    func run(_ job: nonisolated(nonsending) @escaping @Sendable (Schedule.Run) async throws -> Void) async throws
}

extension Schedule: Scheduling {}

protocol Reading {
    func acquireRead(timeout: Duration?) async throws -> LockGrant
}

extension ReadWriteLock: Reading {}

/// Knows of the item only what the queue asks of it.
func bytes<Item>(of item: Item, for queue: DistributedQueue<Item>) throws -> [UInt8] { try item.queueBytes() }
