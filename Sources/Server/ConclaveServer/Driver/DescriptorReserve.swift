import ConclaveSystem

/// The numbers of file descriptors that incoming connections may not use.
///
/// A server that cannot open its next log file must stop, and a server that cannot connect to its peers is isolated,
/// whereas a refused client just tries another server. Clients therefore leave descriptors for peers and storage, and
/// peers leave descriptors for storage.
struct DescriptorReserve: Equatable {
    /// The descriptors reserved for storage, which needs fewer than ten at a time. With a limit of 512 or more the
    /// reserve is 64, which allows for several servers and other code in the same process.
    let storage: Int
    /// The storage reserve plus an equally large reserve for connections between servers.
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
