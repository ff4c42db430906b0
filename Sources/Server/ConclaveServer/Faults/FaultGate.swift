import Synchronization

/// Holds the two threads of one server up, or ends them, from outside: what SIGSTOP and SIGKILL do to a process, and what a disk
/// does that is paused.
///
/// The storage thread passes before each order. The loop's thread passes only when it is told to: a loop that is held up orders
/// nothing, so both are paused then.
final class FaultGate: Sendable {
    private let process = ThreadGate()
    private let disk = ThreadGate()
    private let isFull = Atomic(false)

    /// What a disk that counts as full says when a snapshot is to begin; `nil` for one that does not.
    var shortage: String? { isFull.load(ordering: .relaxed) ? "the disk counts as full" : nil }

    /// Has snapshots find no room.
    func setFull(_ isFull: Bool) { self.isFull.store(isFull, ordering: .relaxed) }

    /// Waits while the process is held up.
    /// - Returns: `false` if the server has been killed: nothing more must be done.
    func pass() -> Bool { process.pass() }

    /// As ``pass()``, for the storage thread, which also waits while the disk stalls.
    func passDisk() -> Bool { disk.pass() && process.pass() }

    /// Holds up a process that runs.
    /// - Returns: whether it ran.
    func shut() -> Bool { process.shut() }

    /// Lets the process go on.
    func open() { process.open() }

    /// Has the disk stall: what it is doing at the moment is the last thing for now.
    func shutDisk() { _ = disk.shut() }

    /// Lets the disk go on.
    func openDisk() { disk.open() }

    /// Nothing passes any more.
    func kill() {
        process.kill()
        disk.kill()
    }

    /// As ``kill()``, but only a process that is held up.
    func killIfShut() { process.killIfShut() }
}
