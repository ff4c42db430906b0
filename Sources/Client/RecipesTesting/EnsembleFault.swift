/// A fault of an ensemble, for tests that must pass in spite of it.
///
/// An ensemble survives each of them; a client sees a pause, and calls whose outcome is unknown. ``TestEnsemble/recover()`` ends
/// them all.
public enum EnsembleFault: String, CaseIterable, Hashable, Sendable {
    /// The leader's process dies.
    case leaderKilled
    /// The leader's process is paused, as in a long pause for memory or a debugger; others replace it after two seconds.
    case leaderPaused
    /// The leader's disk stalls, its process does not; others replace it after two seconds.
    case leaderDiskStopped
    /// The leader loses its connections to the other servers, not those to its clients.
    case leaderCutOff
    /// A server that does not lead dies. Needs more than one server.
    case followerKilled
    /// Every client loses its connection. Sessions live on.
    case connectionsCut
    /// All servers die at once and come back, as after a power failure.
    case everybodyKilled
}
