/// The faults that the simulator can inject.
///
/// Within one connection, data is never lost, duplicated or reordered: TCP guarantees this, and the protocols rely on
/// it. There is no such guarantee across connections.
package enum FaultKind: UInt8, Sendable, CaseIterable {
    // Network.
    /// Cuts the path from one server to another, in that direction only.
    case cutOneWay
    case cutBothWays
    /// Cuts a server off from all other servers and from all clients.
    case isolate
    /// Cuts a server off from the other servers only. Its clients still reach it.
    case isolateFromServers
    /// A server receives nothing from the other servers, but its own messages get out.
    case deafen
    /// A server's messages reach no other server.
    case mute
    /// Partitions the servers into two random groups.
    case split
    /// Partitions the servers into two groups, except for one server that reaches both.
    case bridge
    /// Each server reaches only its two neighbours.
    case ring
    /// Repeatedly cuts and mends the path between two servers.
    case flap
    case slowPath
    /// Delays all traffic to and from one process.
    case slowProcess
    /// Delays all traffic.
    case slowNetwork
    case resetConnection
    case resetProcess
    case resetEverything
    /// One connection delivers nothing in either direction for a while, and then resumes.
    case stallConnection
    case isolateClient
    case cutClient

    // Processes.
    case kill
    case killAll
    /// Connections stay half open, and data that was not synced may be lost.
    case powerLoss
    case powerLossAll
    /// Suspends a server, as SIGSTOP does.
    case pause
    case pauseMost
    /// Kills a server, and kills it again soon after each of its next starts.
    case restartLoop
    /// Kills a server in the middle of a storage operation.
    case killInStorage
    case powerLossInStorage
    /// A server loses power, and crashes again while it recovers from its disk.
    case crashInRecovery
    case pauseClient
    case killClient

    // Disks.
    case slowDisk
    case stallDisk
    case failDisk
    case fillDisk
    case failReading

    // Damage to the disk of a server that is down. It never hits more servers than the ensemble can spare, because the
    // others must still have what the damaged servers lose.
    case flipBit
    case cutFile
    case loseFile
    case emptyDisk
    /// Replaces a server's data with a copy of another server's data.
    case foreignDisk

    // Clocks.
    case drift
    case wallForward
    case wallBackward

    package static let network: [FaultKind] = [
        .cutOneWay, .cutBothWays, .isolate, .isolateFromServers, .deafen, .mute, .split, .bridge, .ring, .flap,
        .slowPath,
        .slowProcess, .slowNetwork, .resetConnection, .resetProcess, .resetEverything, .stallConnection, .isolateClient,
        .cutClient,
    ]
    package static let processes: [FaultKind] = [
        .kill, .killAll, .powerLoss, .powerLossAll, .pause, .pauseMost, .restartLoop, .killInStorage,
        .powerLossInStorage, .crashInRecovery, .pauseClient, .killClient,
    ]
    package static let disks: [FaultKind] = [.slowDisk, .stallDisk, .failDisk, .fillDisk, .failReading]
    package static let damage: [FaultKind] = [.flipBit, .cutFile, .loseFile, .emptyDisk, .foreignDisk]
    package static let clocks: [FaultKind] = [.drift, .wallForward, .wallBackward]
}

/// How often each kind of fault took effect. A fault that found nothing to break does not count.
package struct FaultCounts: Sendable, Equatable {
    private var counts = [Int](repeating: 0, count: FaultKind.allCases.count)

    package init() {}

    package subscript(kind: FaultKind) -> Int { counts[Int(kind.rawValue)] }

    mutating func add(_ kind: FaultKind) { counts[Int(kind.rawValue)] += 1 }

    package mutating func add(_ other: FaultCounts) {
        for index in counts.indices { counts[index] += other.counts[index] }
    }

    package var total: Int { counts.reduce(0, +) }
    /// The kinds that never happened.
    package var missing: [FaultKind] { FaultKind.allCases.filter { self[$0] == 0 } }
}
