import ConclaveSystem
import Synchronization

/// A checkpoint at which threads can be paused or told to stop. Passing an open gate costs one atomic load.
final class ThreadGate: Sendable {
    private enum Phase {
        static let open: UInt8 = 0
        static let shut: UInt8 = 1
        static let dead: UInt8 = 2
    }

    private let phase = Atomic<UInt8>(Phase.open)
    /// Threads block on this queue while the gate is shut. Nothing is ever sent; closing the queue wakes them.
    private let barrier = Mutex<BlockingQueue<Never>?>(nil)

    /// Waits while the gate is shut.
    /// - Returns: `false` if the server has been killed: nothing more must be done.
    func pass() -> Bool {
        while true {
            switch phase.load(ordering: .acquiring) {
            case Phase.open: return true
            case Phase.dead: return false
            default: _ = barrier.withLock { $0 }?.receive()
            }
        }
    }

    /// Shuts an open gate.
    /// - Returns: whether it was open.
    func shut() -> Bool {
        barrier.withLock { barrier in
            guard phase.load(ordering: .relaxed) == Phase.open else { return false }
            barrier = BlockingQueue(limit: 1)
            phase.store(Phase.shut, ordering: .releasing)
            return true
        }
    }

    /// Opens a gate that is shut.
    func open() { leave(Phase.open) { $0 == Phase.shut } }

    /// Makes all current and future calls of ``pass()`` return `false`.
    func kill() { leave(Phase.dead) { _ in true } }

    /// Acts like ``kill()`` if the gate is shut, and does nothing otherwise.
    func killIfShut() { leave(Phase.dead) { $0 == Phase.shut } }

    private func leave(_ next: UInt8, if condition: (UInt8) -> Bool) {
        barrier.withLock { barrier in
            guard condition(phase.load(ordering: .relaxed)) else { return }
            phase.store(next, ordering: .releasing)
            barrier?.close()
            barrier = nil
        }
    }
}
