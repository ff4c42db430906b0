import ConclaveSystem

/// How many of the process's file descriptors are kept from those who connect.
///
/// A server that cannot open its next log file has to end, and one that cannot reach the others is alone; a client that finds no
/// place goes to another server. So clients leave room for servers and storage, and servers for storage.
struct DescriptorReserve: Equatable {
    /// Logs, snapshots, epochs and what is read for learners need less than ten at a time. With 512 descriptors and more it is 64,
    /// for several servers in one process and whatever else that opens.
    let storage: Int
    /// The same again for connections between servers.
    var storageAndServers: Int { 2 * storage }
    /// How many of the servers' descriptors each of the two HTTP ports may use, so that a server that is full of
    /// clients still answers health checks and metrics. Half of those descriptors remain for the servers.
    var connectionsPerHTTPPort: Int { storage / 4 }

    /// - Parameter limit: how many descriptors the process may have.
    init(limit: Int) { storage = min(64, max(0, limit) / 8) }

    static var current: DescriptorReserve {
        DescriptorReserve(limit: ProcessStatistics.descriptorLimits()?.soft ?? .max)
    }
}
