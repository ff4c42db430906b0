/// A fault that a test can inject into an ensemble.
///
/// The ensemble survives each fault. Clients see a delay, and calls whose outcome is unknown.
/// ``TestEnsemble/recover()`` clears all faults.
public enum EnsembleFault: String, CaseIterable, Hashable, Sendable {
    /// The leader's process dies.
    case leaderKilled
    /// The leader's process is paused, as by a long memory stall or a debugger. The other servers elect a new leader
    /// after two seconds.
    case leaderPaused
    /// The leader's disk stalls while its process keeps running. The other servers elect a new leader after two
    /// seconds.
    case leaderDiskStopped
    /// The leader is partitioned from the other servers, but stays connected to its clients.
    case leaderCutOff
    /// A server other than the leader dies. This fault needs more than one server.
    case followerKilled
    /// Every client loses its connection, but keeps its session.
    case connectionsCut
    /// All servers die at once and come back, as after a power failure.
    case everybodyKilled
}
