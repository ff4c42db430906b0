import Synchronization

/// Injects faults into an in-process server by pausing or ending its threads. It imitates SIGSTOP, SIGKILL and a
/// stalled disk.
///
/// The storage threads check the gate before each request. The event loop checks it only when a pause is requested.
final class FaultGate: Sendable {
    private let process = ThreadGate()
    private let disk = ThreadGate()
    private let isFull = Atomic(false)

    /// The reason to postpone a snapshot while a full disk is simulated, and otherwise `nil`.
    var shortage: String? { isFull.load(ordering: .relaxed) ? "the disk counts as full" : nil }

    /// Starts or stops simulating a disk that has no room for snapshots.
    func setFull(_ isFull: Bool) { self.isFull.store(isFull, ordering: .relaxed) }

    /// Blocks while the server is paused.
    /// - Returns: `false` if the server has been killed, in which case the caller must stop.
    func pass() -> Bool { process.pass() }

    /// Like ``pass()``, but also blocks while the disk is stalled. The storage threads call it.
    func passDisk() -> Bool { disk.pass() && process.pass() }

    /// Pauses the server, and returns whether it was running.
    func shut() -> Bool { process.shut() }

    /// Resumes a paused server.
    func open() { process.open() }

    /// Stalls the disk. The request in progress finishes, and later requests wait.
    func shutDisk() { _ = disk.shut() }

    /// Resumes a stalled disk.
    func openDisk() { disk.open() }

    /// Makes all current and future calls of ``pass()`` and ``passDisk()`` return `false`.
    func kill() {
        process.kill()
        disk.kill()
    }

    /// Kills the server only if it is paused.
    func killIfShut() { process.killIfShut() }
}
