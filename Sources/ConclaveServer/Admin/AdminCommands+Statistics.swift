import ConclaveCore
import ConclaveReplica
import ConclaveTree

/// `srvr` and `stat`.
extension AdminCommands {
    /// - Parameter clients: `nil` for `srvr`.
    static func serverStatistics(
        _ machine: ServerMachine, _ facts: AdminFacts, clients: [ConnectionReport]?
    ) -> String {
        var text = "Zookeeper version: \(ServerVersion.text)\n"
        if machine.role == .readOnly { text += "READ-ONLY mode; serving only read-only clients\n" }
        if let clients {
            text += "Clients:\n" + clients.map { briefLine($0) + "\n" }.joined() + "\n"
        }
        let latency = machine.statistics.latency
        text += "Latency min/avg/max: \(latency.minimum)/\(latency.average.json.text)/\(latency.maximum)\n"
        text += "Received: \(machine.statistics.received)\n"
        text += "Sent: \(machine.statistics.sent)\n"
        text += "Connections: \(machine.statistics.connections)\n"
        text += "Outstanding: \(machine.outstandingRequests)\n"
        text += "Zxid: \(machine.tree.lastProcessed)\n"
        text += "Mode: \(machine.role.modeName)\n"
        text += "Node count: \(reportedNodeCount(machine))\n"
        if machine.role == .leader, let sizes = facts.ensemble?.proposalSizes {
            text += "Proposal sizes last/min/max: \(sizes.last)/\(sizes.minimum)/\(sizes.maximum)\n"
        }
        if clients == nil, let history = facts.history { text += "History: \(history)\n" }
        return text
    }

    /// The reference keeps the root under two names and counts both.
    static func reportedNodeCount(_ machine: ServerMachine) -> Int { machine.tree.nodeCount + 1 }
}
