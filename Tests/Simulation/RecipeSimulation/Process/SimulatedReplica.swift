import ConclaveClient
import ConclaveCore
import ConclaveSimulator

/// The parts of a client that exist only in an embedded run: its session file, and the end of its
/// predecessor's session.
///
/// The record's format and the code that ends a session are the product's. The file and its lock are simulated.
final class SimulatedReplica {
    let localServer: Int
    private let process: ClientProcess
    private var recorded = SessionID.none

    init(_ process: ClientProcess, localServer: Int) {
        (self.process, self.localServer) = (process, localServer)
    }

    /// Starts to end the session in the file. Returns `false` if the file names none.
    func endPredecessor(through access: SessionAccess, on runtimes: ClosingRuntimes) -> Bool {
        guard let record = SessionRecord(process.world.sessionFile), let runtime = runtimes.make() else {
            return false
        }
        Task(executorPreference: process) { await access.end(record.ticket, on: runtime) }
        return true
    }

    /// Writes the client's current session to the file.
    func record(_ client: ZooKeeperClient) {
        guard client.sessionID != .none, client.sessionID != recorded else { return }
        recorded = client.sessionID
        let record = SessionRecord(origin: [UInt8](repeating: 0, count: 32), ticket: client.ticket)
        process.tell { $0.sessionFile = record.bytes }
    }
}
