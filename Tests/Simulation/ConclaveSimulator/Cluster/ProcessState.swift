import ConclaveCore

/// Why a server ended without being killed.
package enum StopReason: Sendable, Equatable {
    /// A disk operation failed, or the disk holds data that cannot be trusted. Both cases are handled alike.
    case disk(String)
    /// The server asked for a restart, for example because its new role requires one.
    case restart
    case fatal(String)
}

/// The state that the simulator keeps for a process, apart from the server or client itself.
package struct ProcessState: Sendable {
    /// Counts the starts of the process. Events that were scheduled for an earlier incarnation are ignored.
    package var incarnation: UInt32 = 0
    /// Whether the process is running.
    package var isUp = false
    /// Whether the machine has power. If it has, it refuses connections to a port on which no process listens.
    var isMachineUp = true
    package var pausedUntil: Int64 = 0
    /// With ``Physics``: the time until which the process gets hardly any processor time, and the total time for which
    /// it has waited for a processor.
    var starvedUntil: Int64 = 0
    var waitedNanoseconds: Int64 = 0
    var clock = SimulatedClock()
    /// The time of the process's earliest timer event in the queue.
    var timerAt: Int64 = .max
    /// The time until which the storage thread is busy.
    var storageUntil: Int64 = 0
    /// The number of storage operations that have not completed yet.
    var storageOrders = 0
    /// An extra delay, in nanoseconds, that is added to every storage operation.
    var storageDelay: Int64 = 0
    var random = SeededRandom(seed: 0)
    /// Bit n is set if the process listens on the port whose raw value is n.
    var listening: UInt8 = 0
    var sessionFile: [UInt8] = []
    var stopReason: StopReason?
    /// How many more times the process will be killed soon after it starts.
    var crashesToCome = 0
    /// If set, the disk crashes after this many operations at the next start of the process.
    var crashInRecovery: Int?
    var readFailureAtStart: Int?
}
